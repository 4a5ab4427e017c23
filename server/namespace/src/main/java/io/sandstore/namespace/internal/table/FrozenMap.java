package io.sandstore.namespace.internal.table;

import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map that can be frozen and read out slice by slice while it goes on changing: what is
 * changed before its slice was read is remembered as it was. Values are immutable. It knows about
 * how much memory it takes.
 *
 * <p>Not thread-safe: reads and {@link #nextSlice} under the owner's read lock by one thread at a
 * time, changes under its write lock.
 */
public final class FrozenMap<K extends Comparable<K>, V> implements HeapTable<K, V> {

  /** A node of a tree with an {@link Optional} in it. */
  private static final int REMEMBERED_BYTES = 48;

  public final TreeMap<K, V> live;
  private final Weight<K, V> weight;
  private final Comparator<? super K> order;
  private final Watchers<K, V> watchers = new Watchers<>();
  private Observer<V> observer = (_, _) -> {};
  private long bytes;
  private boolean frozen;
  private @Nullable K readUpTo;

  /** The last key at the moment of freezing; what is added behind it need not be remembered. */
  private @Nullable K last;

  /** What was changed since, and is not read yet, as it was; empty: it was not there. */
  private final TreeMap<K, Optional<V>> before;

  private long beforeBytes;

  public FrozenMap(Weight<K, V> weight) {
    this(weight, Comparator.naturalOrder());
  }

  public FrozenMap(Weight<K, V> weight, Comparator<? super K> order) {
    this.weight = weight;
    this.order = order;
    // Without a comparator, each comparison is one interface call instead of two.
    this.live = order.equals(Comparator.naturalOrder()) ? new TreeMap<>() : new TreeMap<>(order);
    this.before = new TreeMap<>(order);
  }

  /** The same entries in another order, not frozen whatever this one is. */
  @Override
  public FrozenMap<K, V> ordered(Comparator<? super K> newOrder) {
    FrozenMap<K, V> other = new FrozenMap<>(weight, newOrder);
    Collection<Map.Entry<K, V>> entries = live.entrySet();
    if (!isSorted(live.keySet(), newOrder)) {
      List<Map.Entry<K, V>> sorted = new ArrayList<>(entries);
      sorted.sort(Map.Entry.comparingByKey(newOrder));
      entries = sorted;
    }
    other.load(entries.size(), entries.iterator()::next);
    return other;
  }

  private static <K> boolean isSorted(Collection<K> keys, Comparator<? super K> order) {
    @Nullable K previous = null;
    for (K key : keys) {
      if (previous != null && order.compare(previous, key) >= 0) {
        return false;
      }
      previous = key;
    }
    return true;
  }

  @Override
  public void observe(Observer<V> newObserver) {
    observer = newObserver;
  }

  @Override
  public @Nullable V get(K key) {
    return live.get(key);
  }

  @Override
  public long size() {
    return live.size();
  }

  @Override
  public Map<K, V> range(K from, K to) {
    return live.subMap(from, to);
  }

  @Override
  public Map<K, V> all() {
    return live;
  }

  @Override
  public Map.@Nullable Entry<K, V> first(K from, K to) {
    Map.Entry<K, V> entry = live.ceilingEntry(from);
    return entry != null && order.compare(entry.getKey(), to) < 0 ? entry : null;
  }

  @Override
  public Map.@Nullable Entry<K, V> last(K from, K to) {
    Map.Entry<K, V> entry = live.lowerEntry(to);
    return entry != null && order.compare(entry.getKey(), from) >= 0 ? entry : null;
  }

  @Override
  public Map<K, V> from(K key) {
    return live.tailMap(key, true);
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
    K own = live.floorKey(key);
    return own != null && own.equals(key) ? own : key;
  }

  @Override
  public void put(K key, V value) {
    remember(key);
    V old = live.put(key, value);
    watchers.changed(key, old, value);
    observer.changed(old, value);
    bytes += weight.of(key, value) - (old == null ? 0 : weight.of(key, old));
  }

  @Override
  public @Nullable V remove(K key) {
    remember(key);
    V old = live.remove(key);
    watchers.changed(key, old, null);
    observer.changed(old, null);
    bytes -= old == null ? 0 : weight.of(key, old);
    return old;
  }

  @Override
  public void clear() {
    if (frozen) {
      live.keySet().forEach(this::remember);
    }
    live.clear();
    bytes = 0;
  }

  /**
   * Fills the empty map with entries in the order of their keys, in linear time.
   *
   * @param sorted must have as many entries as {@code size} says; each is used before the next
   */
  public void load(int size, Supplier<? extends Map.Entry<K, V>> sorted) {
    if (size == 0) {
      return;
    }
    Loading rows = new Loading(size, sorted);
    // Given a sorted map with its own comparator, putAll builds a balanced tree without comparing.
    live.putAll(
        new TreeMap<K, V>(live.comparator()) {
          @Override
          public int size() {
            return rows.size();
          }

          @Override
          public Set<Map.Entry<K, V>> entrySet() {
            return rows;
          }
        });
  }

  @Override
  public long bytes() {
    return bytes + beforeBytes;
  }

  @Override
  public long weight(K key, V value) {
    return weight.of(key, value);
  }

  @Override
  public long liveBytes() {
    return bytes;
  }

  private void remember(K key) {
    boolean wasThere = frozen && last != null && order.compare(key, last) <= 0;
    if (wasThere && (readUpTo == null || order.compare(key, readUpTo) > 0)) {
      before.computeIfAbsent(
          key,
          k -> {
            Optional<V> old = Optional.ofNullable(live.get(k));
            beforeBytes += rememberedBytes(k, old);
            return old;
          });
    }
  }

  private long rememberedBytes(K key, Optional<V> old) {
    return REMEMBERED_BYTES + old.map(value -> weight.of(key, value)).orElse(0L);
  }

  /** From now on {@link #nextSlice} reads the state of this moment. */
  @Override
  public void freeze() {
    if (frozen) {
      throw new IllegalStateException("the map is already frozen");
    }
    frozen = true;
    readUpTo = null;
    last = live.isEmpty() ? null : live.lastKey();
  }

  public boolean isFrozen() {
    return frozen;
  }

  /** Forgets the frozen state; also happens by itself when all of it was read. */
  @Override
  public void thaw() {
    frozen = false;
    before.clear();
    beforeBytes = 0;
  }

  /**
   * The next entries of the frozen state, in order; none at the end.
   *
   * @param atMost so many entries are looked at, those that came since included
   */
  @Override
  public List<Map.Entry<K, V>> nextSlice(int atMost) {
    List<Map.Entry<K, V>> slice = new ArrayList<>();
    while (frozen && slice.isEmpty()) {
      readSlice(atMost, slice);
    }
    return slice;
  }

  /** Merges what is there now with what was there before. */
  private void readSlice(int atMost, List<Map.Entry<K, V>> slice) {
    Iterator<Map.Entry<K, V>> rest =
        (readUpTo == null ? live : live.tailMap(readUpTo, false)).entrySet().iterator();
    Map.@Nullable Entry<K, V> now = next(rest);
    for (int looked = 0; looked < atMost; looked++) {
      Map.@Nullable Entry<K, Optional<V>> old = before.firstEntry();
      boolean nowEnded = now == null || (last != null && order.compare(now.getKey(), last) > 0);
      if (last == null || (nowEnded && old == null)) {
        thaw();
        return;
      }
      int which =
          nowEnded || now == null
              ? 1
              : old == null ? -1 : order.compare(now.getKey(), old.getKey());
      if (which >= 0 && old != null) {
        readUpTo = old.getKey();
        old.getValue().ifPresent(value -> slice.add(Map.entry(old.getKey(), value)));
        before.pollFirstEntry();
        beforeBytes -= rememberedBytes(old.getKey(), old.getValue());
      } else if (now != null) {
        readUpTo = now.getKey();
        slice.add(Map.entry(now.getKey(), now.getValue()));
      }
      now = which <= 0 ? next(rest) : now;
    }
  }

  private static <T> @Nullable T next(Iterator<T> iterator) {
    return iterator.hasNext() ? iterator.next() : null;
  }

  /** Weighs entries as they are loaded, and rejects a wrong order, which would corrupt the tree. */
  private final class Loading extends AbstractSet<Map.Entry<K, V>> {
    private final int size;
    private final Supplier<? extends Map.Entry<K, V>> sorted;
    private @Nullable K previous;

    Loading(int size, Supplier<? extends Map.Entry<K, V>> sorted) {
      this.size = size;
      this.sorted = sorted;
    }

    @Override
    public int size() {
      return size;
    }

    @Override
    public Iterator<Map.Entry<K, V>> iterator() {
      return new Iterator<>() {
        @Override
        public boolean hasNext() {
          return true; // putAll stops at the size.
        }

        @Override
        public Map.Entry<K, V> next() {
          Map.Entry<K, V> entry = sorted.get();
          if (previous != null && order.compare(previous, entry.getKey()) >= 0) {
            throw new IllegalArgumentException("entries out of order");
          }
          previous = entry.getKey();
          bytes += weight.of(entry.getKey(), entry.getValue());
          return entry;
        }
      };
    }
  }
}
