package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.replication.SortedStore;
import io.sandstore.replication.SortedStore.Row;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Reads one table from a store, and caches whole pages of neighboring inodes where reads cluster. A
 * walk over a tree searches several tables for each file, and mostly finds nothing; a page answers
 * those searches without the store. Scattered reads load only sparse pages.
 *
 * <p>Readers may call it concurrently. {@link #clear} needs exclusive access.
 */
final class StoredPages {
  private static final int ROWS_MAX = 192;
  private static final int BYTES_MAX = 12 << 10;
  private static final int SLOT_BITS = 6;

  // Costs, in rows that a scan returns. A page is loaded once its reads cost as much as that.
  private static final int GET_COST = 16;
  private static final int SCAN_COST = 48;

  /** So few further rows are worth reading with any scan. */
  private static final int FREE_ROWS = 24;

  /**
   * @param spent the cost of the reads from the store; negative if the page is too large to keep
   * @param rows null unless loaded
   */
  private record Page(long number, int spent, @Nullable List<Row> rows) {}

  private final SortedStore store;
  private final RowFormat<?, ?> format;
  private final int pageBits;
  private final AtomicReferenceArray<@Nullable Page> slots =
      new AtomicReferenceArray<>(1 << SLOT_BITS);

  /** A moving average of the rows per page. A lost update is harmless. */
  private int usualRows;

  /**
   * @param pageBits a page has the keys whose numbers differ only in so many low bits
   */
  StoredPages(SortedStore store, RowFormat<?, ?> format, int pageBits) {
    this.store = store;
    this.format = format;
    this.pageBits = pageBits;
  }

  byte @Nullable [] get(byte[] key) {
    List<Row> rows = page(RowFormat.number(key) >> pageBits, GET_COST);
    if (rows == null) {
      return store.get(key);
    }
    int at = position(rows, key);
    return at < rows.size() && Arrays.equals(rows.get(at).key(), key) ? rows.get(at).value() : null;
  }

  /** As {@link SortedStore#scan} and {@link SortedStore#scanBackward}. */
  List<Row> scan(byte[] from, byte[] to, int limit, boolean backward) {
    long number = RowFormat.number(from) >> pageBits;
    List<Row> rows = endsIn(number, to) ? page(number, SCAN_COST) : null;
    if (rows == null) {
      return backward ? store.scanBackward(from, to, limit) : store.scan(from, to, limit);
    }
    List<Row> range = rows.subList(position(rows, from), position(rows, to));
    return (backward ? range.reversed() : range).subList(0, Math.min(limit, range.size()));
  }

  /** The end of a range is exclusive, and often the start of the next number. */
  private boolean endsIn(long page, byte[] to) {
    long last = RowFormat.number(to) - (RowFormat.hasSuffix(to) ? 0 : 1);
    return last >> pageBits == page;
  }

  private @Nullable List<Row> page(long number, int cost) {
    int slot = (int) ((number * 0x9E3779B97F4A7C15L) >>> (Long.SIZE - SLOT_BITS));
    Page page = slots.getAcquire(slot);
    if (page == null || page.number != number) {
      page = new Page(number, 0, null);
    } else if (page.rows != null || page.spent < 0) {
      return page.rows;
    }
    int spent = page.spent + cost;
    page = spent + FREE_ROWS < SCAN_COST + usualRows ? new Page(number, spent, null) : load(number);
    slots.setRelease(slot, page);
    return page.rows;
  }

  private Page load(long number) {
    if (number == Long.MAX_VALUE >> pageBits) {
      return new Page(number, -1, null); // No key follows it.
    }
    List<Row> rows =
        store.scan(
            format.start(number << pageBits), format.start((number + 1) << pageBits), ROWS_MAX + 1);
    usualRows += (rows.size() - usualRows) / 4;
    long bytes = 0;
    for (Row row : rows) {
      bytes += row.key().length + row.value().length;
    }
    boolean fits = rows.size() <= ROWS_MAX && bytes <= BYTES_MAX;
    return fits ? new Page(number, 0, rows) : new Page(number, -1, null);
  }

  /** Returns the index of the first row that is not before a key. */
  private static int position(List<Row> rows, byte[] key) {
    int low = 0;
    int high = rows.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (Arrays.compareUnsigned(rows.get(middle).key(), key) < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** Forgets all pages, because the store has changed. */
  void clear() {
    for (int slot = 0; slot < slots.length(); slot++) {
      slots.setRelease(slot, null);
    }
  }
}
