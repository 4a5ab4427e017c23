package io.sandstore.profile;

import io.sandstore.block.ConvertingBlockStore;
import io.sandstore.block.DiskStore;
import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.block.SegmentBlockStore;
import io.sandstore.component.BlockCodec;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * {@code blocks = segments}: many blocks in few large files on the disk of each of their holders.
 */
final class SegmentBlocks extends FileBlocks {

  private static final Settings.Key SEGMENT =
      new Settings.Key(
          "SANDSTORE_BLOCK_SEGMENT_MB",
          256,
          8,
          1024,
          Settings.Unit.MEGABYTES,
          "size of one block segment file; smaller on a disk that cannot hold sixteen");

  SegmentBlocks() {}

  private SegmentBlocks(int replicas, Optional<BlockCodec.Provider> codec) {
    super(replicas, codec);
  }

  @Override
  FileBlocks with(int replicas, Optional<BlockCodec.Provider> codec) {
    return new SegmentBlocks(replicas, codec);
  }

  @Override
  public String name() {
    return "segments";
  }

  @Override
  String layout() {
    return "blocks in segments";
  }

  @Override
  public String promise() {
    return super.promise()
        + "; many blocks share a write, an fsync and a file,"
        + " which keeps write amplification on flash low";
  }

  @Override
  public List<Settings.Key> keys() {
    return List.of(
        ReplicatedBlocks.RESERVE,
        SEGMENT,
        ReplicatedBlocks.SCRUB,
        ReplicatedBlocks.SCRUB_PERIOD,
        ReplicatedBlocks.COLLECT,
        ReplicatedBlocks.REBALANCE);
  }

  @Override
  DiskStore store(Site site, ChosenComponents components) throws IOException {
    Settings settings = site.settings();
    SegmentBlockStore segments =
        new SegmentBlockStore(
            site.host(),
            site.disk(),
            settings.bytes(ReplicatedBlocks.RESERVE),
            settings.bytes(SEGMENT),
            components.openCodec());
    return site.identity().getConverted() ? ConvertingBlockStore.over(segments) : segments;
  }
}
