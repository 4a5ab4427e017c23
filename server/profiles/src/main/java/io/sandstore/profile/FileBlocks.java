package io.sandstore.profile;

import io.sandstore.block.FileBlockStore;
import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code blocks = files}: each block a file on the disk of each of its holders. */
class FileBlocks implements BlockKind {

  private final int replicas;

  FileBlocks() {
    this(ReplicatedBlocks.COPIES);
  }

  FileBlocks(int replicas) {
    this.replicas = replicas;
  }

  @Override
  public int replicas() {
    return replicas;
  }

  @Override
  public Optional<BlockKind> withReplicas(int count) {
    return Optional.of(new FileBlocks(count));
  }

  @Override
  public int mayLose(int members) {
    return replicas == ReplicatedBlocks.COPIES ? members : replicas - 1;
  }

  /** Returns the part of {@link #form} that describes replication. */
  final String replication() {
    return List.of("one copy", "two copies", "three copies").get(replicas - 1)
        + " by members' slots";
  }

  @Override
  public String name() {
    return "files";
  }

  @Override
  public String form() {
    return "blocks in files of their own, " + replication();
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
  public BlockPlane blocks(Site site, Parts.Copies copies) throws IOException {
    long reserve = site.settings().bytes(ReplicatedBlocks.RESERVE);
    return new ReplicatedBlocks(
        site, new FileBlockStore(site.host(), site.disk(), reserve), replicas);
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
