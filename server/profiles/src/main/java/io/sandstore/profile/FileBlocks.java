package io.sandstore.profile;

import io.sandstore.block.DiskSet;
import io.sandstore.block.DiskStore;
import io.sandstore.block.FileBlockStore;
import io.sandstore.block.Placer;
import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.component.BlockCodec;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code blocks = files}: each block a file on the disk of each of its holders. */
class FileBlocks implements BlockKind {

  private final int replicas;
  private final Optional<BlockCodec.Provider> codec;

  FileBlocks() {
    this(ReplicatedBlocks.COPIES, Optional.empty());
  }

  FileBlocks(int replicas, Optional<BlockCodec.Provider> codec) {
    this.replicas = replicas;
    this.codec = codec;
  }

  /** Returns the same kind of store with other replicas and another codec. */
  FileBlocks with(int replicas, Optional<BlockCodec.Provider> codec) {
    return new FileBlocks(replicas, codec);
  }

  @Override
  public final Optional<BlockCodec.Provider> codec() {
    return codec;
  }

  @Override
  public final Optional<BlockKind> withCodec(BlockCodec.Provider other) {
    return Optional.of(with(replicas, Optional.of(other)));
  }

  @Override
  public int replicas() {
    return replicas;
  }

  @Override
  public final Optional<BlockKind> withReplicas(int count) {
    return Optional.of(with(count, codec));
  }

  @Override
  public int mayLose(int members) {
    return replicas == ReplicatedBlocks.COPIES ? members : replicas - 1;
  }

  @Override
  public String name() {
    return "files";
  }

  /** Returns the part of {@link #form} that describes the store. */
  String layout() {
    return "blocks in files of their own";
  }

  @Override
  public final String form() {
    return "%s, %s by members' slots%s"
        .formatted(
            layout(),
            List.of("one copy", "two copies", "three copies").get(replicas - 1),
            codec
                .map(with -> ", codec %s version %d".formatted(with.name(), with.formatVersion()))
                .orElse(""));
  }

  @Override
  public String promise() {
    return "data acknowledged by fsync or close is fsynced with checksums on "
        + switch (replicas) {
          case 1 ->
              "one member: it survives restarts, power loss and drains, is unavailable while that"
                  + " member is down, and is lost if its disk fails or corrupts it";
          case 2 ->
              "two members: it survives the loss of any one disk, and of another after"
                  + " re-replication; a corrupt copy is repaired from the other replica";
          default ->
              "three members normally, and on at least two: it survives the loss of any one disk,"
                  + " and of another after re-replication; a corrupt copy is repaired from another"
                  + " replica";
        };
  }

  @Override
  public boolean survivesRestart() {
    return true;
  }

  @Override
  public Set<Parts.Copies> copies() {
    return Set.of(Parts.Copies.STAR);
  }

  @Override
  public List<Settings.Key> keys() {
    return ReplicatedBlocks.KEYS;
  }

  @Override
  public void check(Settings settings) {
    // Each of them is in order with any other.
  }

  @Override
  public final BlockPlane blocks(Site site, Parts.Copies copies) throws IOException {
    return blocks(site, copies, ChosenComponents.of(this, Map.of()));
  }

  @Override
  public final BlockPlane blocks(Site site, Parts.Copies copies, ChosenComponents components)
      throws IOException {
    DiskStore.Opener opener =
        (host, disk) ->
            store(
                new Site(
                    host, disk, site.identity(), site.settings(), site.traffic(), site.views()),
                components);
    Placer placer = components.openPlacer(site.host());
    DiskSet disks = new DiskSet(site.host(), site.disk(), opener, placer);
    return new ReplicatedBlocks(site, disks, replicas, placer);
  }

  /** Opens the store on one disk. */
  DiskStore store(Site site, ChosenComponents components) throws IOException {
    long reserve = site.settings().bytes(ReplicatedBlocks.RESERVE);
    return new FileBlockStore(site.host(), site.disk(), reserve, components.openCodec());
  }

  @Override
  public final boolean equals(@Nullable Object other) {
    return other instanceof FileBlocks kind && kind.form().equals(form());
  }

  @Override
  public final int hashCode() {
    return form().hashCode();
  }
}
