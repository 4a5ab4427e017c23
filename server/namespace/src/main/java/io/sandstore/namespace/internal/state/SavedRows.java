package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Stores saved rows and pins, and keeps their index and each snapshot's totals in step. */
public final class SavedRows {

  public final Table<Saved.Key, Object> rows;
  public final Table<Saved.Indexed, Boolean> index;
  private final Moments moments;

  /**
   * Its snapshot has no index keys up to this one. Not replicated: it only keeps a search on disk
   * from stepping over deleted rows.
   */
  private Saved.@Nullable Indexed lastTrimmed;

  SavedRows(Tables tables, Moments moments) {
    this.rows = tables.saved();
    this.index = tables.savedIndex();
    this.moments = moments;
  }

  void clear() {
    rows.clear();
    index.clear();
    lastTrimmed = null;
  }

  /** Returns the remaining index keys of a deleted snapshot. */
  Map<Saved.Indexed, Boolean> untrimmed(Moment moment) {
    Saved.Indexed from = Saved.Indexed.start(moment.number(), moment.trimmedTo());
    if (lastTrimmed != null && lastTrimmed.key().snapshot() == moment.number()) {
      from = lastTrimmed;
    }
    return index.range(from, Saved.Indexed.start(moment.number() + 1, 0));
  }

  void trimmedTo(Saved.Indexed last) {
    lastTrimmed = last;
  }

  /** Returns the oldest version of a row from the key's snapshot up to another, not included. */
  Map.@Nullable Entry<Saved.Key, Object> first(Saved.Key key, long end) {
    return rows.first(key, key.in(end));
  }

  /** Returns true if the row is saved for the key's snapshot or a later one. */
  boolean has(Saved.Key key) {
    return rows.get(key) != null || first(key, Long.MAX_VALUE) != null;
  }

  /** Adds a row that was read from a checkpoint, which has the totals already. */
  public void load(Saved.Key key, Object value) {
    Saved.Indexed indexed = Saved.Indexed.of(key, value);
    long before = rows.size();
    rows.put(key, value);
    if (rows.size() > before) {
      index.assume(indexed, null);
    }
    index.put(indexed, true);
    if (lastTrimmed != null && lastTrimmed.key().snapshot() == indexed.key().snapshot()) {
      lastTrimmed = null;
    }
  }

  void add(Saved.Key key, Object value) {
    load(key, value);
    count(key, value, 1);
  }

  Object remove(Saved.Key key) {
    Object value = Objects.requireNonNull(rows.remove(key));
    Saved.Indexed indexed = Saved.Indexed.of(key, value);
    index.assume(indexed, true);
    index.remove(indexed);
    count(key, value, -1);
    return value;
  }

  private void count(Saved.Key key, Object value, int sign) {
    long bytes = value instanceof Keys.Run run ? run.length() : 0;
    int files = key.kind() == Saved.Kind.INODE ? 1 : 0;
    if (bytes != 0 || files != 0) {
      moments.all.put(
          key.snapshot(), moments.get(key.snapshot()).holding(sign * bytes, (long) sign * files));
    }
  }
}
