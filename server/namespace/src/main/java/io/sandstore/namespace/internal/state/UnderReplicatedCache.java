package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.replication.Catalog;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/**
 * Some or all ids of the under-replicated blocks, local to this process. While it has fewer than
 * there are, readers page through the blocks table and refill it. Thread-safe, because readers
 * share the namespace's lock.
 */
final class UnderReplicatedCache {
  static final int BLOCKS_MAX = 1 << 16;

  /** Rows read for one page. */
  static final int SCAN_ROWS = 1024;

  private final TreeMap<Long, Long> whereById = new TreeMap<>();
  private final Table<Long, Keys.Block> table;
  private final LongPredicate isComplete;

  UnderReplicatedCache(Table<Long, Keys.Block> table, LongPredicate isComplete) {
    this.table = table;
    this.isComplete = isComplete;
  }

  synchronized void add(long id, long where) {
    if (whereById.size() < BLOCKS_MAX) {
      whereById.put(id, where);
    }
  }

  synchronized void remove(long id) {
    whereById.remove(id);
  }

  /** Removes the blocks that a change of members has completed. */
  synchronized void removeComplete() {
    whereById.values().removeIf(isComplete::test);
  }

  synchronized void clear() {
    whereById.clear();
  }

  /**
   * @param total the number of under-replicated blocks in the table
   */
  synchronized Catalog.Page page(long after, int atMost, long total) {
    List<Long> ids = new ArrayList<>();
    if (whereById.size() == total) {
      Table.head(whereById.tailMap(after, false), atMost).forEach(row -> ids.add(row.getKey()));
      return new Catalog.Page(ids, ids.size() < atMost ? 0 : ids.getLast());
    }
    int read = 0;
    for (Map.Entry<Long, Keys.Block> row : table.range(after + 1, Long.MAX_VALUE).entrySet()) {
      if (!isComplete.test(row.getValue().where())) {
        add(row.getKey(), row.getValue().where());
        ids.add(row.getKey());
      }
      if (++read == SCAN_ROWS || ids.size() == atMost) {
        return new Catalog.Page(ids, row.getKey());
      }
    }
    return new Catalog.Page(ids, 0);
  }
}
