package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.checkpoint.PackedPage.Row;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.HeapTable;
import io.sandstore.namespace.internal.table.RangeView;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Watchers;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/**
 * Stores saved rows or their index on the heap in {@link PackedPage}s, so that a deleted file takes
 * less memory than a live one. Reads may run concurrently.
 */
final class PackedTable<K extends Comparable<K>, V> implements HeapTable<K, V> {
  private static final int PAGE_ROWS_MAX = 128;
  private static final int PAGE_ROWS_MIN = 48;
  private static final int CACHED_PAGES = 8;

  /** Converts between the entries of a table and the rows of its pages. */
  interface Codec<K, V> {
    Row pack(K key, V value);

    K key(Saved.Key key);

    V value(Row row);

    /** Estimates the heap bytes of a row. All members must agree, whatever their pages are. */
    long weight(Row row);
  }

  private record Unpacked(PackedPage page, List<Row> rows) {}

  private final Codec<K, V> codec;

  /** By their first key. No page is empty. */
  private final FrozenMap<K, PackedPage> pages = new FrozenMap<>((_, page) -> page.weight);

  /** The pages changed last, oldest first. They stay unpacked, since changes come in runs. */
  private final ArrayDeque<PackedPage> changed = new ArrayDeque<>();

  private final ArrayDeque<Row> frozenRows = new ArrayDeque<>();
  private final Watchers<K, V> watchers = new Watchers<>();
  private Observer<V> observer = (_, _) -> {};
  private long size;

  /** Newest first. Concurrent readers may lose each other's additions. */
  private volatile List<Unpacked> cached = List.of();

  PackedTable(Codec<K, V> codec) {
    this.codec = codec;
  }

  private List<Row> rowsOf(Map.@Nullable Entry<K, PackedPage> page) {
    if (page == null) {
      return List.of();
    }
    List<Row> unpacked = page.getValue().unpacked();
    if (unpacked != null) {
      return unpacked;
    }
    for (Unpacked each : cached) {
      if (each.page.equals(page.getValue())) {
        return each.rows;
      }
    }
    List<Row> rows = page.getValue().unpack();
    cache(page.getValue(), rows);
    return rows;
  }

  private void cache(PackedPage page, List<Row> rows) {
    List<Unpacked> recent = new ArrayList<>(CACHED_PAGES);
    recent.add(new Unpacked(page, rows));
    for (Unpacked each : cached) {
      if (recent.size() < CACHED_PAGES) {
        recent.add(each);
      }
    }
    cached = recent;
  }

  private K keyOf(Row row) {
    return codec.key(row.key());
  }

  private Map.Entry<K, V> entry(Row row) {
    return Map.entry(keyOf(row), codec.value(row));
  }

  /** Returns the page that has a key or would get it, or null if the table is empty. */
  private Map.@Nullable Entry<K, PackedPage> pageFor(K key) {
    Map.Entry<K, PackedPage> page = pages.live.floorEntry(key);
    return page == null ? pages.live.firstEntry() : page;
  }

  /** Returns the number of rows before a key. */
  private int rank(List<Row> rows, K key) {
    int low = 0;
    int high = rows.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (keyOf(rows.get(middle)).compareTo(key) < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  @Override
  public @Nullable V get(K key) {
    List<Row> rows = rowsOf(pages.live.floorEntry(key));
    int at = rank(rows, key);
    return at < rows.size() && keyOf(rows.get(at)).equals(key) ? codec.value(rows.get(at)) : null;
  }

  @Override
  public void put(K key, V value) {
    change(key, get(key), value);
  }

  @Override
  public @Nullable V remove(K key) {
    V old = get(key);
    if (old != null) {
      change(key, old, null);
    }
    return old;
  }

  private void change(K key, @Nullable V old, @Nullable V value) {
    Map.Entry<K, PackedPage> page = pageFor(key);
    List<Row> rows = new ArrayList<>(rowsOf(page));
    long weight = page == null ? 0 : removePage(page);
    int at = rank(rows, key);
    if (old != null) {
      weight -= codec.weight(rows.remove(at));
      size--;
    }
    if (value != null) {
      rows.add(at, codec.pack(key, value));
      weight += codec.weight(rows.get(at));
      size++;
    }
    Map.Entry<K, PackedPage> next =
        rows.size() < PAGE_ROWS_MIN ? pages.live.higherEntry(key) : null;
    if (next != null) {
      rows.addAll(rowsOf(next));
      weight += removePage(next);
    }
    store(rows, weight);
    watchers.changed(key, old, value);
    observer.changed(old, value);
  }

  /** Returns the page's weight. */
  private long removePage(Map.Entry<K, PackedPage> page) {
    pages.remove(page.getKey());
    changed.removeLastOccurrence(page.getValue());
    return page.getValue().weight;
  }

  private void store(List<Row> rows, long weight) {
    if (rows.size() > PAGE_ROWS_MAX) {
      List<Row> lower = rows.subList(0, rows.size() / 2);
      long lowerWeight = lower.stream().mapToLong(codec::weight).sum();
      store(lower, lowerWeight);
      store(rows.subList(lower.size(), rows.size()), weight - lowerWeight);
    } else if (!rows.isEmpty()) {
      PackedPage page = new PackedPage(rows, weight);
      pages.put(keyOf(rows.getFirst()), page);
      changed.addLast(page);
      if (changed.size() > CACHED_PAGES) {
        changed.removeFirst().pack();
      }
    }
  }

  /** Iterates over a range. A null bound stands for that end of the table. */
  private final class Cursor implements Iterator<Map.Entry<K, V>> {
    private final @Nullable K to;
    private List<Row> rows;
    private int at;

    Cursor(@Nullable K from, @Nullable K to) {
      this.to = to;
      this.rows = rowsOf(from == null ? pages.live.firstEntry() : pageFor(from));
      this.at = from == null ? 0 : rank(rows, from);
    }

    @Override
    public boolean hasNext() {
      if (at == rows.size() && at > 0) {
        rows = rowsOf(pages.live.higherEntry(keyOf(rows.getLast())));
        at = 0;
      }
      return at < rows.size() && (to == null || keyOf(rows.get(at)).compareTo(to) < 0);
    }

    @Override
    public Map.Entry<K, V> next() {
      if (!hasNext()) {
        throw new NoSuchElementException();
      }
      return entry(rows.get(at++));
    }
  }

  @Override
  public Map<K, V> range(K from, K to) {
    return new RangeView<>(() -> new Cursor(from, to));
  }

  @Override
  public Map<K, V> all() {
    return new RangeView<>(() -> new Cursor(null, null));
  }

  @Override
  public Map<K, V> from(K key) {
    return new RangeView<>(() -> new Cursor(key, null));
  }

  @Override
  public Map.@Nullable Entry<K, V> first(K from, K to) {
    Cursor cursor = new Cursor(from, to);
    return cursor.hasNext() ? cursor.next() : null;
  }

  @Override
  public Map.@Nullable Entry<K, V> last(K from, K to) {
    List<Row> rows = rowsOf(pages.live.lowerEntry(to));
    int at = rank(rows, to) - 1;
    return at >= 0 && keyOf(rows.get(at)).compareTo(from) >= 0 ? entry(rows.get(at)) : null;
  }

  @Override
  public long size() {
    return size;
  }

  @Override
  public Comparator<? super K> order() {
    return pages.order();
  }

  @Override
  public Watchers<K, V> watchers() {
    return watchers;
  }

  @Override
  public K sharedKey(K key) {
    return key;
  }

  @Override
  public Table<K, V> ordered(Comparator<? super K> order) {
    throw new UnsupportedOperationException("saved rows have only one order");
  }

  @Override
  public void observe(Observer<V> newObserver) {
    observer = newObserver;
  }

  @Override
  public void clear() {
    pages.clear();
    changed.clear();
    cached = List.of();
    size = 0;
  }

  @Override
  public long bytes() {
    return pages.bytes();
  }

  @Override
  public long weight(K key, V value) {
    return codec.weight(codec.pack(key, value));
  }

  @Override
  public long liveBytes() {
    return pages.liveBytes();
  }

  @Override
  public void freeze() {
    pages.freeze();
  }

  @Override
  public List<Map.Entry<K, V>> nextSlice(int atMost) {
    if (frozenRows.isEmpty()) {
      pages.nextSlice(1).forEach(page -> frozenRows.addAll(page.getValue().unpack()));
    }
    List<Map.Entry<K, V>> slice = new ArrayList<>();
    while (slice.size() < atMost && !frozenRows.isEmpty()) {
      slice.add(entry(frozenRows.removeFirst()));
    }
    return slice;
  }

  @Override
  public void thaw() {
    pages.thaw();
    frozenRows.clear();
  }
}
