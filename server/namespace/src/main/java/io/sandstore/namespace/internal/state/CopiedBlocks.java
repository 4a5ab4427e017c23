package io.sandstore.namespace.internal.state;

import java.util.Arrays;

/**
 * A fixed-size filter for the blocks in which several extents may refer to the same bytes. It has
 * false positives only. Each slot stores the highest of its block IDs, so old copies never make a
 * new block a positive.
 *
 * <p>It is local to this process, and must not affect a command's result. The namespace's lock
 * guards it.
 */
public final class CopiedBlocks {
  private static final int SLOTS = 4093;

  private final long[] highest = new long[SLOTS];
  private final long[] changedAt = new long[SLOTS];
  private long version;

  /** Lower IDs were allocated before the checkpoint that this process loaded. */
  private long knownFrom = Long.MAX_VALUE;

  /** Records that another extent now refers to bytes of a block that are in use. */
  public void add(long block) {
    int slot = slot(block);
    highest[slot] = Math.max(highest[slot], block);
    changedAt[slot] = ++version;
  }

  public boolean mayContain(long block) {
    return block < knownFrom || block <= highest[slot(block)];
  }

  /** Returns a number for {@link #mayHaveAddedSince}. */
  public long version() {
    return version;
  }

  public boolean mayHaveAddedSince(long block, long earlierVersion) {
    return changedAt[slot(block)] > earlierVersion;
  }

  void allocated(long block) {
    knownFrom = Math.min(knownFrom, block);
  }

  /** Makes all existing blocks positives. */
  void invalidate() {
    knownFrom = Long.MAX_VALUE;
    Arrays.fill(changedAt, ++version);
  }

  private static int slot(long block) {
    return Math.floorMod(block, SLOTS);
  }
}
