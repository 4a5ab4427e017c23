package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.table.Table;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.SortedStore.Row;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads one table from a store, and caches decoded pages of neighboring inodes where reads cluster.
 * A walk over a tree searches several tables for each file, and mostly finds nothing; a page
 * answers those searches without the store. Scattered reads load only sparse pages.
 *
 * <p>Readers may call it concurrently. {@link #clear} needs exclusive access.
 */
final class StoredPages<K extends Comparable<K>, V> {
  private static final int ROWS_MAX = 192;
  private static final int PAGE_BYTES_MAX = 48 << 10;
  private static final int WINDOWS = 64;
  private static final int WINDOW_ROWS = 32;

  /** Visiting more keys would hold the namespace's lock for milliseconds. */
  private static final int INVALIDATED_KEYS_MAX = 16_384;

  /** The heap for one table's pages, which no budget counts. */
  private static final long BYTES_MAX = Math.min(Runtime.getRuntime().maxMemory() / 128, 16 << 20);

  private static final int SLOT_BITS =
      Long.numberOfTrailingZeros(Long.highestOneBit(BYTES_MAX >> 9));

  // Costs, in rows that a scan returns. A page is loaded once its reads cost as much as that.
  private static final int GET_COST = 16;
  private static final int SCAN_COST = 48;

  /** So few further rows are worth reading with any scan. */
  private static final int FREE_ROWS = 24;

  // One scan of a walk reads small pages with about so many rows in all.
  private static final int AHEAD_ROWS = 64;
  private static final int AHEAD_PAGES_MAX = 16;

  /**
   * Divides a table into pages.
   *
   * @param number returns the number that a key's encoding starts with
   * @param bits a page has the keys whose numbers differ only in so many low bits
   */
  record Paging<K>(ToLongFunction<K> number, int bits) {
    long pageOf(K key) {
      return number.applyAsLong(key) >> bits;
    }
  }

  /**
   * @param spent the cost of the reads from the store; negative if the page is too large to keep
   * @param rows null unless loaded
   */
  private record Page<K, V>(
      long number, int spent, @Nullable List<Map.Entry<K, V>> rows, long bytes) {}

  /** All stored rows from a key up to the last of them. */
  private record Window<K, V>(K from, List<Map.Entry<K, V>> rows) {}

  /** All stored rows of a range. */
  private record Range<K, V>(K from, K to, List<Map.Entry<K, V>> rows) {}

  private final SortedStore store;
  private final RowFormat<K, V> format;
  private final Table.Weight<K, V> weight;
  private final Comparator<? super K> order;
  private final Paging<K> paging;
  private final AtomicReferenceArray<@Nullable Page<K, V>> slots =
      new AtomicReferenceArray<>(1 << SLOT_BITS);
  private final AtomicReferenceArray<@Nullable Window<K, V>> windows =
      new AtomicReferenceArray<>(WINDOWS);
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicInteger nextVictim = new AtomicInteger();

  /** A moving average of the rows per page. A lost update is harmless. */
  private int usualRows;

  /** The page that a sequential walk reads next. A lost update is harmless. */
  private volatile long expectedPage = Long.MIN_VALUE;

  /** The result of the last {@link #readAhead}. */
  private volatile @Nullable Range<K, V> announced;

  StoredPages(
      SortedStore store,
      RowFormat<K, V> format,
      Table.Weight<K, V> weight,
      Comparator<? super K> order,
      Paging<K> paging) {
    this.store = store;
    this.format = format;
    this.weight = weight;
    this.order = order;
    this.paging = paging;
  }

  @Nullable V get(K key) {
    List<Map.Entry<K, V>> rows = rowsAround(key);
    if (rows == null) {
      byte[] stored = store.get(format.encodeKey(key));
      return stored == null ? null : format.decodeValue(key, stored);
    }
    int at = position(rows, key);
    return at < rows.size() && order.compare(rows.get(at).getKey(), key) == 0
        ? rows.get(at).getValue()
        : null;
  }

  private @Nullable List<Map.Entry<K, V>> rowsAround(K key) {
    Range<K, V> range = announcedWith(key);
    if (range != null) {
      return range.rows;
    }
    Window<K, V> window = windowWith(key);
    return window == null ? page(paging.pageOf(key), GET_COST) : window.rows;
  }

  /** Loads the first rows of a range within one page, unless its start is cached. */
  void readAhead(K from, K to) {
    if (announcedWith(from) == null && page(paging.pageOf(from), SCAN_COST) == null) {
      List<Row> stored = store.scan(format.encodeKey(from), format.encodeKey(to), AHEAD_ROWS);
      List<Map.Entry<K, V>> rows = stored.stream().map(format::decode).toList();
      announced = new Range<>(from, rows.size() < AHEAD_ROWS ? to : rows.getLast().getKey(), rows);
    }
  }

  private @Nullable Range<K, V> announcedWith(K key) {
    Range<K, V> range = announced;
    return range != null && order.compare(range.from, key) <= 0 && order.compare(key, range.to) < 0
        ? range
        : null;
  }

  /**
   * Returns the rows of a range that is not empty.
   *
   * @param firstRows how many to read from the store at first, if no page has the range
   */
  Iterator<Map.Entry<K, V>> scan(K from, K to, boolean backward, int firstRows) {
    Range<K, V> range = announcedWith(from);
    if (range != null && order.compare(to, range.to) <= 0) {
      return slice(range.rows, from, to, backward);
    }
    long number = paging.pageOf(from);
    boolean inPage = endsIn(number, to);
    // A listing would read the page of its directory anyway.
    boolean lists = inPage && paging.bits == 0 && !backward;
    List<Map.Entry<K, V>> rows = inPage ? page(number, SCAN_COST + (lists ? ROWS_MAX : 0)) : null;
    if (rows == null) {
      return lists
          ? scanAhead(number, from, to)
          : new StoredRows<>(store, format, from, to, backward, firstRows);
    }
    return slice(rows, from, to, backward);
  }

  private Iterator<Map.Entry<K, V>> slice(
      List<Map.Entry<K, V>> rows, K from, K to, boolean backward) {
    int start = position(rows, from);
    if (start == rows.size() || order.compare(rows.get(start).getKey(), to) >= 0) {
      return Collections.emptyIterator();
    }
    List<Map.Entry<K, V>> range = rows.subList(start, position(rows, to));
    return (backward ? range.reversed() : range).iterator();
  }

  /** Serves the scans of a directory that is too large for a page, which often go name by name. */
  private Iterator<Map.Entry<K, V>> scanAhead(long number, K from, K to) {
    Window<K, V> window = windowWith(from);
    if (window == null) {
      List<Row> stored = store.scan(format.encodeKey(from), format.encodeKey(to), WINDOW_ROWS);
      window = new Window<>(from, stored.stream().map(format::decode).toList());
      if (stored.size() < WINDOW_ROWS) {
        return window.rows.iterator();
      }
      windows.setRelease(slot(number) % WINDOWS, window);
    }
    int end = position(window.rows, to);
    List<Map.Entry<K, V>> known = window.rows.subList(position(window.rows, from), end);
    return end < window.rows.size()
        ? known.iterator()
        : StoredRows.following(known, store, format, to);
  }

  private @Nullable Window<K, V> windowWith(K key) {
    Window<K, V> window = windows.getAcquire(slot(paging.pageOf(key)) % WINDOWS);
    return window != null
            && order.compare(window.from, key) <= 0
            && order.compare(key, window.rows.getLast().getKey()) <= 0
        ? window
        : null;
  }

  boolean hasPageOf(K key) {
    return isLoaded(paging.pageOf(key));
  }

  private boolean isLoaded(long number) {
    Page<K, V> page = slots.getAcquire(slot(number));
    return page != null && page.number == number && page.rows != null;
  }

  private static int slot(long page) {
    return (int) ((page * 0x9E3779B97F4A7C15L) >>> (Long.SIZE - SLOT_BITS));
  }

  /** The end of a range is exclusive, and often the start of the next page. */
  private boolean endsIn(long page, K to) {
    return paging.pageOf(to) == page || Arrays.equals(format.encodeKey(to), start(page + 1));
  }

  private byte[] start(long page) {
    return format.start(page << paging.bits);
  }

  private @Nullable List<Map.Entry<K, V>> page(long number, int cost) {
    int slot = slot(number);
    Page<K, V> page = slots.getAcquire(slot);
    int spent = cost;
    if (page != null && page.number == number) {
      if (page.rows != null || page.spent < 0) {
        return page.rows;
      }
      spent += page.spent;
    }
    if (spent + FREE_ROWS < SCAN_COST + usualRows && number != expectedPage) {
      replace(slot, new Page<>(number, spent, null, 0));
      return null;
    }
    List<Page<K, V>> loaded = load(number, pagesToLoad(number));
    loaded.forEach(this::cache);
    return loaded.getFirst().rows;
  }

  /** Reads ahead only after a loaded page, and stops at the next one. */
  private int pagesToLoad(long number) {
    boolean walks = isLoaded(number - 1) || isLoaded(number - 2);
    int most = walks ? Math.min(AHEAD_PAGES_MAX, AHEAD_ROWS / Math.max(1, usualRows)) : 1;
    int count = 1;
    while (count < most && !isLoaded(number + count)) {
      count++;
    }
    return count;
  }

  private void cache(Page<K, V> page) {
    for (int i = 0; i < slots.length() && bytes.get() + page.bytes > BYTES_MAX; i++) {
      replace(nextVictim.getAndIncrement() & (slots.length() - 1), null);
    }
    if (page.rows != null && paging.bits > 0) {
      expectedPage = page.number + 1;
    }
    replace(slot(page.number), page);
  }

  private void replace(int slot, @Nullable Page<K, V> page) {
    Page<K, V> old = slots.getAndSet(slot, page);
    bytes.addAndGet((page == null ? 0 : page.bytes) - (old == null ? 0 : old.bytes));
  }

  /** Reads up to {@code count} consecutive pages with one scan. Returns at least the first. */
  private List<Page<K, V>> load(long first, int count) {
    if (first > (Long.MAX_VALUE >> paging.bits) - count) {
      return List.of(new Page<>(first, -1, null, 0)); // No key follows them.
    }
    List<Row> stored = store.scan(start(first), start(first + count), ROWS_MAX + 1);
    List<Page<K, V>> pages = new ArrayList<>(count);
    int end = 0;
    for (long number = first; number < first + count && end <= ROWS_MAX; number++) {
      int start = end;
      while (end < stored.size()
          && (RowFormat.number(stored.get(end).key()) >> paging.bits) == number) {
        end++;
      }
      // The page that reaches the scan's limit may be incomplete. Alone, it is too large.
      if (end <= ROWS_MAX || start == 0) {
        pages.add(decode(number, stored.subList(start, end)));
      }
    }
    return pages;
  }

  private Page<K, V> decode(long number, List<Row> stored) {
    Page<K, V> uncached = new Page<>(number, -1, null, 0);
    usualRows += (stored.size() - usualRows) / 4;
    if (stored.size() > ROWS_MAX) {
      return uncached;
    }
    List<Map.Entry<K, V>> rows = new ArrayList<>(stored.size());
    long size = 0;
    for (Row row : stored) {
      Map.Entry<K, V> decoded = format.decode(row);
      rows.add(decoded);
      size += weight.of(decoded.getKey(), decoded.getValue());
      if (size > PAGE_BYTES_MAX) {
        return uncached;
      }
    }
    return new Page<>(number, 0, rows, size);
  }

  /** Returns the index of the first row that is not before a key. */
  private int position(List<Map.Entry<K, V>> rows, K key) {
    int low = 0;
    int high = rows.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (order.compare(rows.get(middle).getKey(), key) < 0) {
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
      slots.setPlain(slot, null);
    }
    bytes.set(0);
    clearRanges();
  }

  /** Forgets the pages of keys that have changed in the store. Needs exclusive access. */
  void invalidate(Set<K> keys) {
    if (keys.size() > INVALIDATED_KEYS_MAX) {
      clear();
      return;
    }
    for (K key : keys) {
      int slot = slot(paging.pageOf(key));
      if (slots.getPlain(slot) != null) {
        replace(slot, null);
      }
    }
    clearRanges();
  }

  private void clearRanges() {
    for (int slot = 0; slot < WINDOWS; slot++) {
      windows.setPlain(slot, null);
    }
    announced = null;
  }
}
