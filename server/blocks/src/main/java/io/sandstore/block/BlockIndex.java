package io.sandstore.block;

import java.util.Arrays;

/**
 * Numbers by the ids of blocks, 16 bytes a slot, of which a quarter is free at least: a million
 * blocks take 32 MiB. One table a shard, so that none is large when it grows. Not thread-safe.
 */
final class BlockIndex {

  static final int SHARDS = 256;

  /** What no id has. */
  static final long NONE = 0;

  private static final int SLOTS_MIN = 8;

  /** Pairs of an id and its number. */
  private final long[][] tables = new long[SHARDS][2 * SLOTS_MIN];

  private final int[] counts = new int[SHARDS];

  /** Is told of an id and its number. */
  @FunctionalInterface
  interface Each {
    void see(long id, long number);
  }

  private static int shard(long id) {
    return (int) id & SHARDS - 1;
  }

  private static int slot(long[] table, long id) {
    return (int) (((id >>> 8) * 0x9E3779B97F4A7C15L) >>> 32) & (table.length / 2 - 1);
  }

  /** Where an id is in its table, or would be. */
  private static int find(long[] table, long id) {
    int slot = slot(table, id);
    while (table[2 * slot + 1] != NONE && table[2 * slot] != id) {
      slot = slot + 1 & table.length / 2 - 1;
    }
    return slot;
  }

  long count() {
    return Arrays.stream(counts).asLongStream().sum();
  }

  long get(long id) {
    long[] table = tables[shard(id)];
    return table[2 * find(table, id) + 1];
  }

  /**
   * Notes a number, any but {@link #NONE}.
   *
   * @return the one before
   */
  long put(long id, long number) {
    int shard = shard(id);
    if (4 * (counts[shard] + 1) > 3 * tables[shard].length / 2) {
      grow(shard);
    }
    long[] table = tables[shard];
    int slot = find(table, id);
    long before = table[2 * slot + 1];
    table[2 * slot] = id;
    table[2 * slot + 1] = number;
    counts[shard] += before == NONE ? 1 : 0;
    return before;
  }

  private void grow(int shard) {
    long[] old = tables[shard];
    long[] grown = new long[2 * old.length];
    for (int at = 0; at < old.length; at += 2) {
      if (old[at + 1] != NONE) {
        int slot = find(grown, old[at]);
        grown[2 * slot] = old[at];
        grown[2 * slot + 1] = old[at + 1];
      }
    }
    tables[shard] = grown;
  }

  /** Forgets an id; its number, or {@link #NONE}. */
  long remove(long id) {
    long[] table = tables[shard(id)];
    int mask = table.length / 2 - 1;
    int hole = find(table, id);
    long removed = table[2 * hole + 1];
    if (removed == NONE) {
      return NONE;
    }
    for (int slot = hole + 1 & mask; table[2 * slot + 1] != NONE; slot = slot + 1 & mask) {
      // Who would not be found behind a hole moves into it.
      int home = slot(table, table[2 * slot]);
      if ((slot - home & mask) >= (slot - hole & mask)) {
        table[2 * hole] = table[2 * slot];
        table[2 * hole + 1] = table[2 * slot + 1];
        hole = slot;
      }
    }
    table[2 * hole] = 0;
    table[2 * hole + 1] = NONE;
    counts[shard(id)]--;
    return removed;
  }

  /** Goes over the ids whose lowest byte this is. */
  void forEach(int shard, Each each) {
    long[] table = tables[shard];
    for (int at = 0; at < table.length; at += 2) {
      if (table[at + 1] != NONE) {
        each.see(table[at], table[at + 1]);
      }
    }
  }
}
