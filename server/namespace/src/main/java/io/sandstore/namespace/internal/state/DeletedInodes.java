package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Tables;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Manages the saved rows of inodes that a restore can revive (decision 106).
 *
 * <p>Clients identify contents by inode number, size and overwrite count, so a file may return only
 * with its final contents. {@link Inode#DELETED} on its last saved inode records that it has them.
 */
public final class DeletedInodes {
  private final Tables live;
  private final History history;
  private final SavedRows saved;
  private final Blocks blocks;

  DeletedInodes(Tables live, History history, Blocks blocks) {
    this.live = live;
    this.history = history;
    this.saved = history.saved;
    this.blocks = blocks;
  }

  private Map.@Nullable Entry<Saved.Key, Object> lastVersion(Saved.Key row) {
    return saved.rows.last(row.in(0), row.in(Long.MAX_VALUE));
  }

  /**
   * Records whether a file that was just removed had the contents of its last saved version. If so,
   * and for a directory, that version also takes the count of revivals, which no snapshot shows.
   */
  void recordRemoval(Inode file) {
    if ((file.isDirectory() && file.revivals() == 0) || history.cover(file.id()).isEmpty()) {
      return;
    }
    var last = lastVersion(Saved.Key.of(file.id(), Saved.Kind.INODE));
    if (last != null && last.getValue() instanceof Inode old && haveSameVersion(old, file)) {
      Inode marked = file.isDirectory() ? old : old.with(Inode.DELETED, true);
      saved.rows.put(last.getKey(), marked.withRevivals(file.revivals()));
    }
  }

  /** Returns the count of revivals with which an inode was deleted. */
  public int revivals(long id) {
    Inode orphan = live.inodes().get(id);
    if (orphan != null) {
      return orphan.revivals();
    }
    var last = lastVersion(Saved.Key.of(id, Saved.Kind.INODE));
    return last != null && last.getValue() instanceof Inode old ? old.revivals() : 0;
  }

  public static boolean haveSameVersion(Inode one, Inode other) {
    return one.hasShapeOf(other) && one.overwrites() == other.overwrites();
  }

  /** Returns true if a snapshot shows the last version of a file that has been removed. */
  public boolean isFinal(long inSnapshot) {
    var only = onlyVersion(inSnapshot);
    return only != null && only.getValue() instanceof Inode old && old.has(Inode.DELETED);
  }

  /** Returns true if a snapshot's inode is saved, and no later snapshot has another version. */
  public boolean isLastSaved(long inSnapshot) {
    return onlyVersion(inSnapshot) != null;
  }

  private Map.@Nullable Entry<Saved.Key, Object> onlyVersion(long inSnapshot) {
    Moment moment = Objects.requireNonNull(history.moments.of(inSnapshot));
    Saved.Key row = Saved.Key.of(inSnapshot - moment.base(), Saved.Kind.INODE);
    var first = saved.first(row.in(moment.number()), Long.MAX_VALUE);
    return first != null && isLast(first.getKey()) ? first : null;
  }

  private boolean isLast(Saved.Key key) {
    return saved.first(key.in(key.snapshot() + 1), Long.MAX_VALUE) == null;
  }

  /**
   * Drops the saved rows that equal those of a revived inode. Snapshots then read the live ones.
   *
   * @param unchanged the inode is a file whose only name is the one that it has in the snapshot
   */
  public void share(long inSnapshot, Keys.Dentry name, boolean unchanged) {
    Moment moment = Objects.requireNonNull(history.moments.of(inSnapshot));
    long id = inSnapshot - moment.base();
    shareEntry(new Saved.Key(name.parent(), Saved.Kind.ENTRY, name.name(), 0, 0), id);
    boolean sharesContents = shareContents(id, moment.number());
    var last = lastVersion(Saved.Key.of(id, Saved.Kind.INODE));
    if (last != null && last.getValue() instanceof Inode old) {
      Inode now = Objects.requireNonNull(live.inodes().get(id)).withRevivals(old.revivals());
      if (unchanged && sharesContents && old.tagged(0, 0).equals(now.tagged(0, 0))) {
        saved.remove(last.getKey());
      } else if (old.has(Inode.DELETED)) {
        saved.rows.put(last.getKey(), old.with(Inode.DELETED, false));
      }
    }
  }

  /** A snapshot omits the entries of inodes that it lacks, so it need not save their absence. */
  private void shareEntry(Saved.Key row, long id) {
    var last = lastVersion(row);
    if (last == null) {
      return;
    }
    if (last.getValue() instanceof Long child) {
      if (child == id) {
        saved.remove(last.getKey());
      }
      return;
    }
    var previous = saved.rows.last(row, last.getKey());
    if (previous != null
        && previous.getValue() instanceof Long named
        && named == id
        && history.cover(id).newest(false) <= previous.getKey().snapshot()) {
      saved.remove(last.getKey());
      saved.remove(previous.getKey());
    }
  }

  /** Returns true if no extent, attribute or link remains saved from a snapshot on. */
  private boolean shareContents(long id, long snapshot) {
    boolean all = true;
    Saved.Key end = Saved.Key.of(id + 1, Saved.Kind.INODE);
    var row = saved.rows.first(Saved.Key.of(id, Saved.Kind.EXTENT), end);
    while (row != null) {
      Saved.Key key = row.getKey();
      if (key.snapshot() >= snapshot) {
        if (!isLast(key) || !row.getValue().equals(liveValue(key))) {
          all = false;
        } else if (saved.remove(key) instanceof Keys.Run run) {
          blocks.release(run.block());
        }
      }
      row = saved.rows.first(key.in(key.snapshot() + 1), end);
    }
    return all;
  }

  private Object liveValue(Saved.Key key) {
    Object value;
    if (key.kind() == Saved.Kind.EXTENT) {
      value = live.extents().get(new Keys.Offset(key.inode(), key.position()));
    } else if (key.kind() == Saved.Kind.XATTR) {
      value = live.xattrs().get(new Keys.Xattr(key.inode(), key.name()));
    } else {
      value = history.linked.names.get(new LinkedFiles.In(key.inode(), key.position()));
    }
    return value == null ? Saved.ABSENT : value;
  }
}
