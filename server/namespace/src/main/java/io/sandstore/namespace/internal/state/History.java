package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Copy-on-write snapshots (decision 71). Taking one stores a {@link Moment}; a row is saved when it
 * first changes afterwards. A snapshot reads the first saved version from its number on, or else
 * the live row.
 *
 * <p>Saving any row also saves its inode and the directories above that. So an inode without a
 * saved version has not changed, and neither has anything below it.
 */
public final class History {

  public final Moments moments = new Moments();
  public final SavedRows saved;

  /** The tables through which commands and queries work. */
  final Tables tables;

  final LinkedFiles linked;
  private final Table<Long, Inode> inodes;
  private final Blocks blocks;
  private final Covers covers;

  History(Tables live, Blocks blocks, LongFunction<@Nullable TreeRecord> records) {
    this.inodes = live.inodes();
    this.blocks = blocks;
    this.saved = new SavedRows(live, moments);
    var shared = new VersionedTable.Snapshots(moments, saved, this::containing, this::change);
    this.linked =
        new LinkedFiles(
            names -> new VersionedTable<>(names, RowMapping.links(this::exists), shared));
    this.covers = new Covers(inodes, linked, moments, saved);
    this.tables =
        new Tables(
            new VersionedTable<>(inodes, RowMapping.inodes(inodes, records), shared),
            new VersionedTable<>(live.dentries(), RowMapping.entries(inodes, covers), shared),
            new VersionedTable<>(live.extents(), RowMapping.extents(), shared),
            live.blocks(),
            new VersionedTable<>(live.xattrs(), RowMapping.xattrs(), shared),
            live.saved(),
            live.savedIndex());
  }

  public void clear() {
    moments.clear();
    saved.clear();
    covers.snapshotsChanged();
  }

  // --- Taking and deleting ---

  /** Rejects a snapshot for which no inode numbers are left. Leaves room for a command's others. */
  public void requireNumbers(Tree tree) {
    if (Moments.FIRST_INODE + moments.reservedInodes + 4 * tree.nextInode > Moments.INODES_END) {
      throw new Refused(Errno.ENOSPC, Reason.SNAPSHOT_NUMBERS_USED);
    }
  }

  /** Takes a snapshot of a live directory. The parameters are those of {@link Moment}. */
  public Moment take(Tree tree, long directory, long parent, boolean keepsData) {
    long number = tree.nextInode++;
    long base = Moments.FIRST_INODE + moments.reservedInodes;
    moments.reservedInodes += number;
    Moment moment = new Moment(number, base, directory, parent, keepsData, 0, 0, 0);
    moments.add(moment);
    covers.snapshotsChanged();
    return moment;
  }

  /** Records that another {@code .snapshots} directory names a snapshot. */
  public void relocate(long root, long parent) {
    Moment moment = Objects.requireNonNull(moments.of(root));
    moments.all.put(moment.number(), moment.namedIn(parent));
  }

  /** Deletes the snapshot with this top directory, if it exists. {@link #trim} frees its rows. */
  public void delete(long root) {
    Moment moment = moments.of(root);
    if (moment != null) {
      moments.delete(moment);
      covers.snapshotsChanged();
    }
  }

  /** Likewise, unless the snapshot has a name. */
  public void deleteHidden(long root) {
    Moment moment = moments.of(root);
    if (moment != null && moment.parent() == 0) {
      delete(root);
    }
  }

  public boolean needsTrim() {
    return moments.firstDeleted() != null;
  }

  /** Frees rows of deleted snapshots, or hands them to the next older snapshot that needs them. */
  public void trim(int rowsMax) {
    int left = rowsMax;
    for (Moment moment; left > 0 && (moment = moments.firstDeleted()) != null; ) {
      long number = moment.number();
      var page = Table.head(saved.untrimmed(moment), left);
      page.forEach(row -> release(row.getKey().key()));
      if (page.size() < left) {
        moments.forget(moment);
      } else {
        saved.trimmedTo(page.getLast().getKey());
        moments.all.put(number, moments.get(number).trimmed(page.getLast().getKey().key().inode()));
      }
      left -= page.size() + 1;
    }
  }

  private void release(Saved.Key key) {
    if (key.kind().compareTo(Saved.Kind.XATTR) < 0) { // Attributes can be large.
      saved.rows.readAhead(key.in(0), Saved.Key.of(key.inode(), Saved.Kind.XATTR));
    }
    Cover cover = covers.of(key.inode());
    if (key.kind() == Saved.Kind.PIN) {
      covers.keep(key.inode(), cover);
      return;
    }
    Object value = saved.remove(key);
    long older = moments.before(cover, key.snapshot()).newest(key.kind() == Saved.Kind.EXTENT);
    if (older != 0 && saved.first(key.in(older), key.snapshot()) == null) {
      saved.add(key.in(older), value);
    } else if (value instanceof Keys.Run run) {
      blocks.release(run.block());
    } else if (value instanceof Inode inode && inode.isDirectory() && inode.revivals() != 0) {
      keepRevivals(key, inode.revivals());
    }
  }

  /** Any version of a deleted directory can be revived, and the last one must have its count. */
  private void keepRevivals(Saved.Key released, int count) {
    var previous = saved.rows.last(released.in(0), released);
    if (previous != null && previous.getValue() instanceof Inode old && old.revivals() != count) {
      saved.rows.put(previous.getKey(), old.withRevivals(count));
    }
  }

  // --- Saving ---

  private void change(Saved.Key row, @Nullable Object old, @Nullable Object value, Runnable apply) {
    Cover cover = covers.of(row.inode());
    if (!cover.isEmpty()) {
      saveInodes(row.inode());
      long newest = cover.newest(row.kind() == Saved.Kind.EXTENT);
      if (row.kind() != Saved.Kind.INODE && newest != 0) {
        save(row.in(newest), old, value == null);
      }
    }
    apply.run();
    if (row.kind() == Saved.Kind.LINK || (row.kind() == Saved.Kind.INODE && moves(old, value))) {
      covers.keep(row.inode(), cover);
    }
  }

  private static boolean moves(@Nullable Object old, @Nullable Object value) {
    return !(old instanceof Inode before && value instanceof Inode after)
        || before.parent() != after.parent()
        || (before.links() == 0) != (after.links() == 0);
  }

  private void save(Saved.Key key, @Nullable Object old, boolean removing) {
    Object present = saved.rows.get(key);
    if (present == null && saved.first(key, Long.MAX_VALUE) == null) {
      saved.add(key, Objects.requireNonNullElse(old, Saved.ABSENT));
      if (old instanceof Keys.Run run) {
        blocks.reference(run.block());
      }
    } else if (removing
        && Saved.ABSENT.equals(present)
        && saved.first(key.in(key.snapshot() + 1), Long.MAX_VALUE) == null) {
      saved.remove(key); // Or every temporary name would leave a row.
    }
  }

  /** Saves an inode and its ancestors, up to those that are saved already. */
  private void saveInodes(long id) {
    ArrayDeque<Long> pending = new ArrayDeque<>(List.of(id));
    while (!pending.isEmpty()) {
      long next = pending.pop();
      Saved.Key key = unsavedKey(next);
      if (key != null) {
        Inode inode = inodes.get(next);
        saved.add(key, inode == null ? Saved.ABSENT : inode);
        pending.addAll(covers.directories(inode));
      }
    }
  }

  private Saved.@Nullable Key unsavedKey(long id) {
    Saved.Key key = Saved.Key.of(id, Saved.Kind.INODE).in(covers.of(id).newest(false));
    return key.snapshot() == 0 || saved.has(key) ? null : key;
  }

  /**
   * Returns the heap that a change of an inode takes for saved inodes and for its pin.
   *
   * @param counted the inodes that the same command has paid for; updated
   */
  public long bytesToChange(long id, Set<Long> counted) {
    long bytes = Weights.pin(covers.of(id));
    ArrayDeque<Long> pending = new ArrayDeque<>(List.of(id));
    while (!pending.isEmpty()) {
      long next = pending.pop();
      Saved.Key key = counted.add(next) ? unsavedKey(next) : null;
      if (key != null) {
        Inode inode = inodes.get(next);
        bytes += Weights.saved(key, inode == null ? Saved.ABSENT : inode) + Weights.INDEXED;
        pending.addAll(covers.directories(inode));
      }
    }
    return bytes;
  }

  // --- Reading ---

  public SavedExtents savedExtents() {
    return new SavedExtents(moments, saved);
  }

  public Cover cover(long inode) {
    return covers.of(inode);
  }

  /** Returns true if a snapshot keeps the data of a live inode, so removing it frees nothing. */
  public boolean covers(long inode) {
    return covers.of(inode).newest(true) != 0;
  }

  /** Returns true if a live inode is still as it is in a snapshot that keeps its data. */
  public boolean isShared(long inode) {
    long newest = covers.of(inode).newest(true);
    return newest != 0 && isUnchanged(inode, newest, Long.MAX_VALUE);
  }

  /** Returns the snapshot that has an inode under this number. */
  private @Nullable Moment containing(long id) {
    Moment moment = moments.of(id);
    return moment != null && contains(moment, id - moment.base()) ? moment : null;
  }

  private boolean contains(Moment moment, long inode) {
    return covers.of(inode).contains(moment.series(), moment.number());
  }

  private boolean exists(long id) {
    return containing(id) != null;
  }

  /** Returns the live number of an inode in a copy-on-write snapshot, and any other as it is. */
  public long original(long id) {
    Moment moment = moments.of(id);
    return moment == null ? id : id - moment.base();
  }

  /** Returns the number of a live or saved inode in the snapshot with this root, or 0. */
  public long inSnapshot(long root, long id) {
    Moment moment = moments.of(root);
    return moment != null && contains(moment, original(id)) ? moment.base() + original(id) : 0;
  }

  /** Returns true if nothing in a directory has changed since a snapshot of it. */
  public boolean isUnchangedSince(TreeRecord snapshot) {
    return areSame(snapshot.getRoot(), snapshot.getSource());
  }

  /**
   * Returns true if two existing inodes, live or in snapshots, are one inode with no change at or
   * below it in between. It then has the same names in both, too.
   */
  public boolean areSame(long one, long other) {
    Moment first = moments.of(Math.min(one, other));
    Moment second = moments.of(Math.max(one, other));
    if (second == null || original(one) != original(other)) {
      return false;
    }
    return first == null
        ? isUnchanged(original(one), second.number(), Long.MAX_VALUE)
        : isUnchanged(original(one), first.number(), second.number());
  }

  /**
   * Returns a test for the inodes that a snapshot's directory, or its live version, has entries
   * for: true if the inode is in the snapshot and unchanged. It usually takes one lookup.
   */
  public LongPredicate unchangedEntries(long directory) {
    Moment moment = Objects.requireNonNull(moments.of(directory));
    return id -> {
      long inode = id < Moments.FIRST_INODE ? id : id - moment.base();
      Saved.Key from = Saved.Key.of(inode, Saved.Kind.INODE).in(moment.number());
      var versionOrPin = saved.rows.first(from, Saved.Key.of(inode, Saved.Kind.ENTRY));
      return inode < moment.number()
          && (versionOrPin == null
              || (versionOrPin.getKey().kind() == Saved.Kind.PIN && contains(moment, inode)));
    };
  }

  /**
   * Returns a test for the names of a live directory that is true only if nothing at or below the
   * name has changed since that directory's own version in a snapshot. It reads no inodes.
   */
  public Predicate<String> unchangedNames(Tree tree, @Nullable Inode saved, @Nullable Inode live) {
    if (saved == null
        || live == null
        || saved.id() == live.id()
        || original(saved.id()) != live.id()) {
      return _ -> false;
    }
    LongPredicate unchanged = unchangedEntries(saved.id());
    return name -> {
      Long id = tree.dentries.get(new Keys.Dentry(live.id(), name));
      return id != null && !name.equals(Tree.SNAPSHOTS) && unchanged.test(id);
    };
  }

  /**
   * Returns the names that a snapshot's directory has and its live version lacks, in order. It
   * reads only names that have changed, and stops at a number of results.
   */
  public List<String> removedNames(Tree tree, long directory, int atMost) {
    long id = original(directory);
    List<String> names = new ArrayList<>();
    var rows =
        saved.rows.range(Saved.Key.of(id, Saved.Kind.ENTRY), Saved.Key.of(id, Saved.Kind.EXTENT));
    String previous = "";
    for (Saved.Key row : rows.keySet()) {
      if (names.size() == atMost) {
        break;
      }
      if (!row.name().equals(previous)
          && tree.dentries.get(new Keys.Dentry(id, row.name())) == null
          && tree.dentries.get(new Keys.Dentry(directory, row.name())) != null) {
        names.add(row.name());
      }
      previous = row.name();
    }
    return names;
  }

  private boolean isUnchanged(long inode, long from, long to) {
    return saved.first(Saved.Key.of(inode, Saved.Kind.INODE).in(from), to) == null;
  }

  /**
   * Returns the next name that a directory has or, in a snapshot, may have. Unlike a listing, this
   * does not step over the names that were added since.
   */
  public @Nullable String nameAfter(Tree tree, long directory, String after) {
    long id = original(directory);
    var present = tree.entryAfter(new Keys.Dentry(id, after));
    String name = present == null ? null : present.getKey().name();
    var old =
        id == directory
            ? null
            : saved.rows.first(
                new Saved.Key(id, Saved.Kind.ENTRY, after, 1, 0),
                Saved.Key.of(id, Saved.Kind.EXTENT));
    return old != null && (name == null || Keys.compareBytes(old.getKey().name(), name) < 0)
        ? old.getKey().name()
        : name;
  }
}
