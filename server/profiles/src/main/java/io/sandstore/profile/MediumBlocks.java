package io.sandstore.profile;

import io.sandstore.block.DiskStore;
import io.sandstore.block.MediumBlockStore;
import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.component.BlockCodec;
import io.sandstore.component.BlockMedium;
import io.sandstore.replication.Site;
import java.io.IOException;
import java.util.Optional;

/** {@code blocks = NAME} for a {@link BlockMedium} on the class path. */
final class MediumBlocks extends FileBlocks {

  private final BlockMedium.Provider provider;

  MediumBlocks(BlockMedium.Provider provider) {
    this(provider, ReplicatedBlocks.COPIES, Optional.empty());
  }

  private MediumBlocks(
      BlockMedium.Provider provider, int replicas, Optional<BlockCodec.Provider> codec) {
    super(replicas, codec);
    this.provider = provider;
  }

  @Override
  FileBlocks with(int replicas, Optional<BlockCodec.Provider> codec) {
    return new MediumBlocks(provider, replicas, codec);
  }

  @Override
  public Optional<BlockMedium.Provider> medium() {
    return Optional.of(provider);
  }

  @Override
  public String name() {
    return provider.name();
  }

  @Override
  String layout() {
    return "blocks in medium %s version %d".formatted(name(), provider.formatVersion());
  }

  @Override
  public String promise() {
    return super.promise() + "; " + provider.description();
  }

  @Override
  DiskStore store(Site site, ChosenComponents components) throws IOException {
    Optional<BlockCodec> codec = components.openCodec();
    return new MediumBlockStore(
        site.host(),
        site.disk(),
        site.settings().bytes(ReplicatedBlocks.RESERVE),
        provider.open(site.host(), site.disk(), components.medium().orElseThrow().options()),
        codec);
  }
}
