package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import java.util.function.BooleanSupplier;

/**
 * Finds the snapshots that read a live extent (decision 108). An extent's generation is the newest
 * snapshot that reads a saved version of its row instead, or 0. All later snapshots read the live
 * row, so rows of one generation can be split and joined without saving them.
 */
public final class ExtentGenerations {

  /** The generation of an extent that no snapshot reads. */
  public static final long PRIVATE = Long.MAX_VALUE;

  private final History history;
  private final BooleanSupplier enabled;

  ExtentGenerations(History history, BooleanSupplier enabled) {
    this.history = history;
    this.enabled = enabled;
  }

  /** Returns true if the feature level lets commands split and join the extents of snapshots. */
  public boolean isEnabled() {
    return enabled.getAsBoolean();
  }

  boolean isInSnapshot(long inode) {
    return history.covers(inode);
  }

  /** Returns true if a snapshot's file is a version of a live one, and has no saved extents. */
  boolean readsOnlyLiveRows(long inSnapshot, long live) {
    Moment moment = history.moments.of(inSnapshot);
    if (moment == null || !moment.keepsData() || inSnapshot - moment.base() != live) {
      return false;
    }
    Saved.Key from = Saved.Key.of(live, Saved.Kind.EXTENT);
    return history.inSnapshot(inSnapshot, live) != 0
        && history.saved.rows.first(from, Saved.Key.of(live, Saved.Kind.XATTR)) == null;
  }

  /** Returns the generation of the live row at a position. The row need not exist. */
  public long of(Keys.Offset at) {
    Cover cover = history.cover(at.inode());
    long newest = cover.newest(true);
    if (newest == 0) {
      return PRIVATE;
    }
    var last = history.saved.rows.last(key(at, 0), key(at, Long.MAX_VALUE));
    if (last == null) {
      return 0;
    }
    // The version may belong to a deleted snapshot that is not trimmed yet.
    long savedFor = last.getKey().snapshot();
    return savedFor >= newest ? PRIVATE : history.moments.before(cover, savedFor + 1).newest(true);
  }

  /**
   * Gives a generation to a position that has no live row, so that only later snapshots will read a
   * row there. Returns false, and changes nothing, if the position has a later generation.
   */
  boolean assign(Keys.Offset at, long generation) {
    long present = of(at);
    if (present < generation) {
      history.saved.add(key(at, generation), Saved.ABSENT);
    }
    return present <= generation;
  }

  /**
   * Drops the newest saved versions of a position while they record its absence. They are redundant
   * once the position has no live row.
   */
  void forget(Keys.Offset at) {
    var last = history.saved.rows.last(key(at, 0), key(at, Long.MAX_VALUE));
    while (last != null && Saved.ABSENT.equals(last.getValue())) {
      history.saved.remove(last.getKey());
      last = history.saved.rows.last(key(at, 0), last.getKey());
    }
  }

  private static Saved.Key key(Keys.Offset at, long snapshot) {
    return new Saved.Key(at.inode(), Saved.Kind.EXTENT, "", at.offset(), snapshot);
  }
}
