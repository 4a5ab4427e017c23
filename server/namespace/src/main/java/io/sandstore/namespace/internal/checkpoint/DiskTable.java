package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.RangeView;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Watchers;
import io.sandstore.replication.SortedStore;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A table in a {@link SortedStore}. Changes stay on the heap until a snapshot commits them, so
 * applying a command never writes to the disk. A read looks at three layers: recent changes,
 * changes that are being committed, and the store.
 */
public final class DiskTable<K extends Comparable<K>, V> implements Table<K, V> {

  private static final int OPTIONAL_BYTES = 16;

  // The rows of the first read from the store. Starting a read costs as much as about 30 rows.
  private static final int SEARCH_ROWS = 2;
  private static final int RANGE_ROWS = 32;

  /** No budget counts the row caches, so they halve with the heap, from 32,768 rows at 256 MiB. */
  private static final int LOADED_SET_BITS =
      Math.clamp(
          Long.numberOfTrailingZeros(Long.highestOneBit(Runtime.getRuntime().maxMemory() >> 15)),
          10,
          13);

  private final StoredPages<K, V> store;
  private final RowFormat<K, V> format;
  private final Weight<K, V> weight;
  private final Comparator<? super K> order;
  private final @Nullable NewKeyFilter<K> filter;

  /** The last keys that were read or written, since a command uses each several times. */
  private final RowCache<K, V> lastUsed;

  /** Single rows that were read from the store. New files and walks do not evict them. */
  private final RowCache<K, V> loaded;

  /** An empty value marks a deleted row. */
  private TreeMap<K, Optional<V>> recent;

  private TreeMap<K, Optional<V>> frozen;
  private long recentBytes;
  private long frozenBytes;

  /** No frozen or stored key is higher, so new inodes and blocks need no lookup. */
  private K oldKeysEnd;

  private long size;
  private final Watchers<K, V> watchers = new Watchers<>();
  private Observer<V> observer = (_, _) -> {};

  DiskTable(
      StoredPages<K, V> store,
      RowFormat<K, V> format,
      Weight<K, V> weight,
      Comparator<? super K> order,
      @Nullable NewKeyFilter<K> filter) {
    this.store = store;
    this.format = format;
    this.weight = weight;
    this.order = order;
    this.filter = filter;
    this.lastUsed = new RowCache<>(weight, 10, 1);
    this.loaded = new RowCache<>(weight, LOADED_SET_BITS, 4);
    this.recent = newLayer();
    this.frozen = newLayer();
    this.oldKeysEnd = format.lowest();
  }

  private TreeMap<K, Optional<V>> newLayer() {
    return order.equals(Comparator.naturalOrder()) ? new TreeMap<>() : new TreeMap<>(order);
  }

  @Override
  public @Nullable V get(K key) {
    if (filter != null && filter.excludes(key)) {
      return null;
    }
    RowCache.Row<K, V> cached = lastUsed.find(key);
    if (cached == null && !isNew(key)) {
      cached = loaded.find(key);
    }
    if (cached != null) {
      return cached.value();
    }
    Optional<V> changed = recent.get(key);
    V value = changed == null ? oldValue(key) : changed.orElse(null);
    if (changed == null && value != null && !store.hasPageOf(key)) {
      loaded.add(key, value);
    } else {
      lastUsed.add(key, value);
    }
    return value;
  }

  @Override
  public void assume(K key, @Nullable V value) {
    lastUsed.add(key, value);
  }

  @Override
  public void readAhead(K from, K to) {
    if (!isNew(from)) {
      store.readAhead(from, to);
    }
  }

  private @Nullable V oldValue(K key) {
    if (isNew(key)) {
      return null;
    }
    Optional<V> changed = frozen.get(key);
    if (changed != null) {
      return changed.orElse(null);
    }
    return store.get(key);
  }

  private boolean isNew(K key) {
    return order.compare(key, oldKeysEnd) > 0;
  }

  private void changed(K key, @Nullable V old, @Nullable V value) {
    lastUsed.add(key, value);
    if (old != null && !isNew(key)) {
      loaded.update(key, value);
    }
    watchers.changed(key, old, value);
    observer.changed(old, value);
  }

  @Override
  public void put(K key, V value) {
    V old = isNew(key) ? null : get(key);
    Optional<V> replaced = recent.put(key, Optional.of(value));
    if (replaced != null) {
      old = replaced.orElse(null);
    }
    recentBytes +=
        weight.of(key, value)
            - (replaced == null || old == null ? -OPTIONAL_BYTES : weight.of(key, old));
    size += old == null ? 1 : 0;
    if (filter != null && old == null) {
      filter.add(key);
    }
    changed(key, old, value);
  }

  @Override
  public @Nullable V remove(K key) {
    V old = get(key);
    if (old == null) {
      return null;
    }
    // A row that was never stored needs no tombstone, which would cause compactions.
    if (isNew(key) || (recent.containsKey(key) && oldValue(key) == null)) {
      recent.remove(key);
      recentBytes -= weight.of(key, old) + OPTIONAL_BYTES;
    } else if (recent.put(key, Optional.empty()) == null) {
      recentBytes += weight.of(key, old);
    }
    size--;
    changed(key, old, null);
    return old;
  }

  @Override
  public long size() {
    return size;
  }

  @Override
  public Map<K, V> range(K from, K to) {
    return new RangeView<>(() -> rows(from, to, false, RANGE_ROWS));
  }

  @Override
  public Map<K, V> all() {
    return range(format.lowest(), format.highest());
  }

  @Override
  public Map.@Nullable Entry<K, V> first(K from, K to) {
    return firstOf(rows(from, to, false, SEARCH_ROWS));
  }

  @Override
  public Map.@Nullable Entry<K, V> last(K from, K to) {
    return firstOf(rows(from, to, true, SEARCH_ROWS));
  }

  private static <T> @Nullable T firstOf(Iterator<T> rows) {
    return rows.hasNext() ? rows.next() : null;
  }

  /** Most ranges have no changes on the heap, and need no merge. */
  private Iterator<Map.Entry<K, V>> rows(K from, K to, boolean backward, int firstRows) {
    if (size == 0 || order.compare(from, to) >= 0) {
      return Collections.emptyIterator();
    }
    Iterator<Map.Entry<K, V>> stored =
        isNew(from) ? Collections.emptyIterator() : store.scan(from, to, backward, firstRows);
    if (!hasAny(recent, from, to) && !hasAny(frozen, from, to)) {
      return stored;
    }
    List<MergedRows.Layer<K, V>> layers = new ArrayList<>(3);
    layers.add(layer(recent, from, to, backward));
    layers.add(layer(frozen, from, to, backward));
    layers.add(new MergedRows.Stored<>(stored));
    return new MergedRows<>(layers, backward ? order.reversed() : order);
  }

  private boolean hasAny(TreeMap<K, Optional<V>> changes, K from, K to) {
    K first = changes.ceilingKey(from);
    return first != null && order.compare(first, to) < 0;
  }

  /** Looks up each row separately, because callers replace values while they iterate. */
  private MergedRows.Layer<K, V> layer(
      TreeMap<K, Optional<V>> changes, K from, K to, boolean backward) {
    NavigableMap<K, Optional<V>> range = changes.subMap(from, true, to, false);
    NavigableMap<K, Optional<V>> view = backward ? range.descendingMap() : range;
    return previous -> previous == null ? view.firstEntry() : view.higherEntry(previous);
  }

  @Override
  public Map<K, V> from(K key) {
    return range(key, format.highest());
  }

  @Override
  public Comparator<? super K> order() {
    return order;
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
  public Table<K, V> ordered(Comparator<? super K> newOrder) {
    if (!newOrder.equals(order)) {
      throw new IllegalStateException("a table on disk has a fixed order");
    }
    return this;
  }

  @Override
  public void observe(Observer<V> newObserver) {
    observer = newObserver;
  }

  /** Also hides the stored rows, until {@link #attach}. */
  @Override
  public void clear() {
    lastUsed.clear();
    loaded.clear();
    store.clear();
    recent = newLayer();
    recentBytes = 0;
    frozen = newLayer();
    frozenBytes = 0;
    startAfter(format.lowest());
    size = 0;
  }

  private void startAfter(K lastStored) {
    oldKeysEnd = lastStored;
    if (filter != null) {
      filter.restartAfter(lastStored);
    }
  }

  /** Makes the store's rows the contents of this table. */
  void attach(long rows) {
    clear();
    size = rows;
    var last = firstOf(store.scan(format.lowest(), format.highest(), true, 1));
    if (last != null) {
      startAfter(last.getKey());
    }
  }

  /**
   * Returns all changes that the store lacks. They can be read without a lock until the next call.
   */
  Stream<SortedStore.Row> freeze() {
    if (!recent.isEmpty() && isNew(recent.lastKey())) {
      oldKeysEnd = recent.lastKey();
    }
    if (frozen.isEmpty()) {
      frozen = recent;
    } else {
      recent.forEach(this::mergeIntoFrozen); // The last commit failed.
    }
    frozenBytes += recentBytes;
    recent = newLayer();
    recentBytes = 0;
    Packed.Out scratch = new Packed.Out();
    return frozen.entrySet().stream()
        .map(
            row ->
                new SortedStore.Row(
                    format.encodeKey(row.getKey()), format.encodeValue(row.getValue(), scratch)));
  }

  private void mergeIntoFrozen(K key, Optional<V> value) {
    Optional<V> replaced = frozen.put(key, value);
    if (replaced != null && replaced.isPresent()) {
      frozenBytes -= weight.of(key, replaced.get()) + OPTIONAL_BYTES;
    }
  }

  /** Removes and returns the changes of a table that has no stored rows. */
  List<SortedStore.Row> drain() {
    if (recent.isEmpty()) {
      return List.of();
    }
    List<SortedStore.Row> rows = freeze().toList();
    clear();
    return rows;
  }

  /** Returns the first byte of this table's keys. */
  byte prefix() {
    return (byte) format.table();
  }

  /** Forgets the frozen changes, once the store has them. */
  void dropFrozen() {
    store.invalidate(frozen.keySet());
    frozen = newLayer();
    frozenBytes = 0;
  }

  long recentBytes() {
    return recentBytes;
  }

  @Override
  public long bytes() {
    return recentBytes + frozenBytes;
  }

  @Override
  public long weight(K key, V value) {
    return 0;
  }

  @Override
  public long liveBytes() {
    return 0;
  }
}
