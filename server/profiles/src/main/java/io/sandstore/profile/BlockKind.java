package io.sandstore.profile;

import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.component.BlockCodec;
import io.sandstore.component.BlockMedium;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** A way to keep the bytes of files: what {@code blocks = NAME} in a profile chooses. */
public interface BlockKind {

  /** By which profiles choose it. */
  String name();

  /** What data and messages depend on, in words that change when they do. */
  String form();

  /** What it promises of files' bytes, in a sentence for people. */
  String promise();

  /** True if what it acknowledged is there again when its process comes back. */
  boolean survivesRestart();

  /**
   * How many of so many members may be lost at once without a byte that was acknowledged. Three
   * replicas on disks set no limit: they come back with them.
   */
  default int mayLose(int members) {
    return members;
  }

  /** Returns the number of members that store each block. */
  default int replicas() {
    return ReplicatedBlocks.COPIES;
  }

  /** Returns this kind with so many replicas, or empty if it does not support that number. */
  default Optional<BlockKind> withReplicas(int count) {
    return count == replicas() ? Optional.of(this) : Optional.empty();
  }

  /** Returns the provider of its medium; empty for a built-in store. */
  default Optional<BlockMedium.Provider> medium() {
    return Optional.empty();
  }

  /** Returns the provider of its codec; empty if it has none. */
  default Optional<BlockCodec.Provider> codec() {
    return Optional.empty();
  }

  /** Returns this kind with a codec, or empty if it supports none. */
  default Optional<BlockKind> withCodec(BlockCodec.Provider codec) {
    return Optional.empty();
  }

  /** How it can make a block's copies. */
  Set<Parts.Copies> copies();

  /** What an operator can tell it. */
  List<Settings.Key> keys();

  /**
   * Refuses settings that are in order by themselves but not together.
   *
   * @throws IllegalArgumentException with a line that says what to set
   */
  void check(Settings settings);

  /** Opens what keeps a node's blocks. Nothing runs yet. */
  BlockPlane blocks(Site site, Parts.Copies copies) throws IOException;

  /** Like {@link #blocks(Site, Parts.Copies)}, with the options of its medium and codec. */
  default BlockPlane blocks(Site site, Parts.Copies copies, ChosenComponents components)
      throws IOException {
    return blocks(site, copies);
  }
}
