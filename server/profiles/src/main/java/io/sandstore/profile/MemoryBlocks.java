package io.sandstore.profile;

import io.sandstore.block.MemoryBlockStore;
import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** {@code blocks = memory}: each block in the memory of each of its holders, under one cap. */
record MemoryBlocks(int replicas) implements BlockKind {

  @Override
  public Optional<BlockKind> withReplicas(int count) {
    return Optional.of(new MemoryBlocks(count));
  }

  @Override
  public String name() {
    return "memory";
  }

  @Override
  public String form() {
    return replicas == ReplicatedBlocks.COPIES
        ? "blocks in memory, three copies by members' slots"
        : "blocks in memory, striped, replicas: " + replicas;
  }

  @Override
  public String promise() {
    String holders =
        switch (replicas) {
          case 1 -> "one member, with checksums: it is lost when that member stops";
          case 2 ->
              "two members (all, if there are fewer), with checksums: it survives the loss of"
                  + " one of them";
          default ->
              "three members (all, if there are fewer), with checksums: it survives the loss"
                  + " of all but one of them";
        };
    return "data acknowledged by fsync or close is in the memory of "
        + holders
        + "; no member exceeds its memory limit for blocks";
  }

  @Override
  public boolean survivesRestart() {
    return false;
  }

  /** One of the holders is enough. */
  @Override
  public int mayLose(int members) {
    return Math.min(replicas, members) - 1;
  }

  @Override
  public Set<Parts.Copies> copies() {
    return Set.of(Parts.Copies.STAR, Parts.Copies.CHAIN);
  }

  @Override
  public List<Settings.Key> keys() {
    return ReplicatedBlocks.KEYS_IN_MEMORY;
  }

  @Override
  public void check(Settings settings) {
    // Each of them is in order with any other.
  }

  @Override
  public BlockPlane blocks(Site site, Parts.Copies copies) {
    long bytes = site.settings().bytes(ReplicatedBlocks.MEMORY);
    return ReplicatedBlocks.inMemory(
        site, new MemoryBlockStore(site.host(), bytes), copies == Parts.Copies.CHAIN, replicas);
  }
}
