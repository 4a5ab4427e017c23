package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.RangeView;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Watchers;
import io.sandstore.wire.Errno;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A live table with its snapshots. A change first saves the row for the snapshots that contain it,
 * so no command can forget that. Keys with a snapshot's inode numbers read that snapshot; {@link
 * #all} and {@link #size} cover the live rows only.
 */
final class VersionedTable<K extends Comparable<K>, V> implements Table<K, V> {

  /** Applies the change of a live row, and keeps every snapshot as it was. */
  interface Changes {
    void apply(Saved.Key row, @Nullable Object old, @Nullable Object value, Runnable change);
  }

  /**
   * What all such tables share.
   *
   * @param containing finds the snapshot that has an inode under a number
   */
  record Snapshots(
      Moments moments,
      SavedRows saved,
      LongFunction<@Nullable Moment> containing,
      Changes changes) {}

  private final Table<K, V> live;
  private final RowMapping<K, V> mapping;
  private final Snapshots snapshots;

  VersionedTable(Table<K, V> live, RowMapping<K, V> mapping, Snapshots snapshots) {
    this.live = live;
    this.mapping = mapping;
    this.snapshots = snapshots;
  }

  @Override
  public void put(K key, V value) {
    if (needsSaving(key)) {
      change(key, live.get(key), value, () -> live.put(key, value));
    } else {
      live.put(key, value);
    }
  }

  @Override
  public @Nullable V remove(K key) {
    if (!needsSaving(key)) {
      return live.remove(key);
    }
    V old = live.get(key);
    if (old != null) {
      change(key, old, null, () -> live.remove(key));
    }
    return old;
  }

  private boolean needsSaving(K key) {
    if (isSnapshot(key)) {
      throw new Refused(Errno.EROFS, Reason.SNAPSHOT_READ_ONLY);
    }
    return mapping.inode(key) < snapshots.moments.newest();
  }

  private void change(K key, @Nullable V old, @Nullable V value, Runnable apply) {
    if (mapping.isInvisible(key, old, value)) {
      apply.run();
    } else {
      snapshots.changes.apply(mapping.saved(key, 0), old, value, apply);
    }
  }

  private boolean isSnapshot(K key) {
    return mapping.inode(key) >= Moments.FIRST_INODE;
  }

  /** Returns the snapshot that a key reads, if it contains the key's inode. */
  private @Nullable Moment moment(K key) {
    Moment moment = snapshots.containing.apply(mapping.inode(key));
    return moment != null && (moment.keepsData() || mapping.kind != Saved.Kind.EXTENT)
        ? moment
        : null;
  }

  @Override
  public @Nullable V get(K key) {
    if (!isSnapshot(key)) {
      return live.get(key);
    }
    Moment moment = moment(key);
    return moment == null ? null : read(moment, mapping.saved(key, moment.base()));
  }

  private @Nullable V read(Moment moment, Saved.Key row) {
    var saved = snapshots.saved.first(row.in(moment.number()), Long.MAX_VALUE);
    Object value = saved == null ? live.get(mapping.live(row)) : saved.getValue();
    return shown(moment, row, value, saved == null);
  }

  private @Nullable V shown(Moment moment, Saved.Key row, @Nullable Object value, boolean isLive) {
    return value == null || Saved.ABSENT.equals(value) || mapping.omits(moment, value, isLive)
        ? null
        : mapping.shown(moment, row, mapping.type.cast(value));
  }

  /** A range in a snapshot must stay within the rows of one inode. */
  @Override
  public Map<K, V> range(K from, K to) {
    if (!isSnapshot(from)) {
      return live.range(from, to);
    }
    Moment moment = moment(from);
    if (moment == null) {
      return Map.of();
    }
    Saved.Key start = mapping.saved(from, moment.base());
    Saved.Key end = end(moment, start, to);
    return start.compareRow(end) >= 0
        ? Map.of()
        : new RangeView<>(() -> new Rows(moment, start, end, to));
  }

  /** The next inode has rows of other kinds before those of this table. */
  private Saved.Key end(Moment moment, Saved.Key start, K to) {
    Saved.Key end = mapping.saved(to, moment.base());
    return end.inode() <= start.inode()
        ? end
        : new Saved.Key(start.inode(), Saved.Kind.values()[mapping.kind.ordinal() + 1], "", 0, 0);
  }

  @Override
  public Map.@Nullable Entry<K, V> first(K from, K to) {
    if (!isSnapshot(from)) {
      return live.first(from, to);
    }
    Iterator<Map.Entry<K, V>> rows = range(from, to).entrySet().iterator();
    return rows.hasNext() ? rows.next() : null;
  }

  @Override
  public Map.@Nullable Entry<K, V> last(K from, K to) {
    if (!isSnapshot(from)) {
      return live.last(from, to);
    }
    Moment moment = moment(from);
    if (moment == null) {
      return null;
    }
    Saved.Key start = mapping.saved(from, moment.base());
    Saved.Key end = end(moment, start, to);
    K liveEnd = mapping.live(mapping.saved(to, moment.base()));
    while (true) {
      var present = live.last(mapping.live(start), liveEnd);
      var saved = snapshots.saved.rows.last(start, end);
      Saved.Key row = present == null ? null : mapping.saved(present.getKey(), 0);
      if (saved != null && (row == null || saved.getKey().compareRow(row) > 0)) {
        row = saved.getKey().in(0);
      }
      if (row == null) {
        return null;
      }
      V value = read(moment, row);
      if (value != null) {
        return Map.entry(mapping.key(row, moment.base()), value);
      }
      end = row;
      liveEnd = mapping.live(row);
    }
  }

  /** Merges the live rows of a range with the saved ones. */
  private final class Rows implements Iterator<Map.Entry<K, V>> {
    private final Moment moment;
    private final Iterator<Map.Entry<K, V>> liveRows;
    private final Iterator<Map.Entry<Saved.Key, Object>> savedRows;
    private Map.@Nullable Entry<K, V> present;
    private Map.@Nullable Entry<Saved.Key, Object> saved;
    private Map.@Nullable Entry<K, V> next;

    Rows(Moment moment, Saved.Key start, Saved.Key end, K to) {
      this.moment = moment;
      K liveEnd = mapping.live(mapping.saved(to, moment.base()));
      liveRows = live.range(mapping.live(start), liveEnd).entrySet().iterator();
      savedRows = snapshots.saved.rows.range(start, end).entrySet().iterator();
      present = take(liveRows);
      saved = take(savedRows);
    }

    @Override
    public boolean hasNext() {
      while (next == null) {
        Saved.Key row = present == null ? null : mapping.saved(present.getKey(), 0);
        if (saved != null && (row == null || saved.getKey().compareRow(row) < 0)) {
          row = saved.getKey();
        }
        if (row == null) {
          return false;
        }
        V value = takeValue(row);
        next = value == null ? null : Map.entry(mapping.key(row, moment.base()), value);
      }
      return true;
    }

    /** Passes all versions of a row, and returns the one that the snapshot sees. */
    private @Nullable V takeValue(Saved.Key row) {
      Object value = null;
      for (; saved != null && saved.getKey().compareRow(row) == 0; saved = take(savedRows)) {
        if (value == null && saved.getKey().snapshot() >= moment.number()) {
          value = saved.getValue();
        }
      }
      boolean isLive = value == null;
      if (present != null && mapping.saved(present.getKey(), 0).compareRow(row) == 0) {
        value = value == null ? present.getValue() : value;
        present = take(liveRows);
      }
      return shown(moment, row, value, isLive);
    }

    @Override
    public Map.Entry<K, V> next() {
      Map.Entry<K, V> row = hasNext() ? next : null;
      if (row == null) {
        throw new NoSuchElementException();
      }
      next = null;
      return row;
    }
  }

  private static <T> @Nullable T take(Iterator<T> rows) {
    return rows.hasNext() ? rows.next() : null;
  }

  @Override
  public Table<K, V> stored() {
    return live;
  }

  @Override
  public long size() {
    return live.size();
  }

  @Override
  public Map<K, V> all() {
    return live.all();
  }

  @Override
  public Map<K, V> from(K key) {
    return live.from(key);
  }

  @Override
  public Comparator<? super K> order() {
    return live.order();
  }

  @Override
  public Watchers<K, V> watchers() {
    return live.watchers();
  }

  @Override
  public K sharedKey(K key) {
    return live.sharedKey(key);
  }

  @Override
  public Table<K, V> ordered(Comparator<? super K> order) {
    return new VersionedTable<>(live.ordered(order), mapping, snapshots);
  }

  @Override
  public void observe(Observer<V> observer) {
    live.observe(observer);
  }

  @Override
  public void clear() {
    live.clear();
  }

  @Override
  public long bytes() {
    return live.bytes();
  }

  @Override
  public long weight(K key, V value) {
    return live.weight(key, value);
  }

  @Override
  public long liveBytes() {
    return live.liveBytes();
  }
}
