package io.sandstore.namespace.internal.table;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A sorted table of the namespace, on the heap or on disk. Values are immutable. Reads need the
 * namespace's read lock and changes its write lock.
 *
 * <p>Ranges include their start and exclude their end. They are lazy views, not to be modified. On
 * disk a search steps over deleted rows, so give it the narrowest range.
 */
public interface Table<K extends Comparable<K>, V> {
  /** The heap bytes of a key, its value and the table's own entry. */
  @FunctionalInterface
  interface Weight<K, V> {
    long of(K key, V value);
  }

  /** Sees each put and removal. Null stands for an absent value. */
  interface Observer<V> {
    void changed(@Nullable V before, @Nullable V after);
  }

  @Nullable V get(K key);

  void put(K key, V value);

  @Nullable V remove(K key);

  /**
   * Saves a table on disk the lookup of a row that is about to change.
   *
   * @param value must be the row's current value, or null if it is absent
   */
  default void assume(K key, @Nullable V value) {}

  /** Announces lookups in ascending order in a nonempty range of small rows of one inode. */
  default void readAhead(K from, K to) {}

  long size();

  Map<K, V> range(K from, K to);

  Map<K, V> all();

  /** Returns the live rows from a key on. */
  Map<K, V> from(K key);

  Comparator<? super K> order();

  /** Returns those who see the changes of the live rows, except while a snapshot is loaded. */
  Watchers<K, V> watchers();

  Map.@Nullable Entry<K, V> first(K from, K to);

  Map.@Nullable Entry<K, V> last(K from, K to);

  /** Returns an equal key, if possible the table's own, which costs no further heap. */
  K sharedKey(K key);

  /** Returns the same rows in another order. This table must not be changed afterwards. */
  Table<K, V> ordered(Comparator<? super K> order);

  /**
   * Returns the table that stores the live rows. Changes through it are not saved for snapshots.
   */
  default Table<K, V> stored() {
    return this;
  }

  /** Sets the one observer. It does not see a snapshot being loaded. */
  void observe(Observer<V> observer);

  /** Empties the table before a snapshot is loaded. */
  void clear();

  /** Returns the estimated heap size. */
  long bytes();

  /** Returns {@link #bytes} without what the end of a snapshot frees. */
  long liveBytes();

  /** Returns what a row adds to {@link #liveBytes}. */
  long weight(K key, V value);

  /** Copies the first rows of a range. A stream would count all of them first. */
  static <K, V> List<Map.Entry<K, V>> head(Map<K, V> range, int atMost) {
    List<Map.Entry<K, V>> head = new ArrayList<>();
    for (var rows = range.entrySet().iterator(); head.size() < atMost && rows.hasNext(); ) {
      head.add(Map.Entry.copyOf(rows.next()));
    }
    return head;
  }
}
