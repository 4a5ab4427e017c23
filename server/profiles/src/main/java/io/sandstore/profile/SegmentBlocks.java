package io.sandstore.profile;

import io.sandstore.block.BlockStore;
import io.sandstore.block.ConvertingBlockStore;
import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.block.SegmentBlockStore;
import io.sandstore.replication.BlockPlane;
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

  private SegmentBlocks(int replicas) {
    super(replicas);
  }

  @Override
  public Optional<BlockKind> withReplicas(int count) {
    return Optional.of(new SegmentBlocks(count));
  }

  @Override
  public String name() {
    return "segments";
  }

  @Override
  public String form() {
    return "blocks in segments, " + replication();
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
  public BlockPlane blocks(Site site, Parts.Copies copies) throws IOException {
    Settings settings = site.settings();
    SegmentBlockStore segments =
        new SegmentBlockStore(
            site.host(),
            site.disk(),
            settings.bytes(ReplicatedBlocks.RESERVE),
            settings.bytes(SEGMENT));
    BlockStore store =
        site.identity().getConverted() ? ConvertingBlockStore.over(segments) : segments;
    return new ReplicatedBlocks(site, store, replicas());
  }
}
