package io.sandstore.block;

import java.io.IOException;

/**
 * The ids in a store that would have to read its disk to know them. It is off, and takes no memory,
 * until it is loaded. Thread-safe.
 */
final class KeptIds {
  private final BlockIndex ids = new BlockIndex();
  private volatile boolean tracking;

  /** Lists the store. A block that is deleted meanwhile may stay in the set. */
  void load(BlockStore store) throws IOException {
    tracking = true;
    long cursor = 0;
    do {
      BlockStore.Slice slice = store.slice(cursor, Long.MAX_VALUE);
      for (long id : slice.blocks()) {
        if (!store.owesBlocks() || store.has(id)) { // Owed blocks are listed too.
          add(id);
        }
      }
      cursor = slice.next();
    } while (cursor != 0);
  }

  /** Call this after the block is written, so that a concurrent {@link #load} cannot miss it. */
  void add(long id) {
    if (tracking) {
      synchronized (ids) {
        ids.put(id, 1);
      }
    }
  }

  void remove(long id) {
    if (tracking) {
      synchronized (ids) {
        ids.remove(id);
      }
    }
  }

  boolean contains(long id) {
    synchronized (ids) {
      return ids.get(id) != BlockIndex.NONE;
    }
  }

  long bytes() {
    if (!tracking) {
      return 0;
    }
    synchronized (ids) {
      return ids.bytes();
    }
  }
}
