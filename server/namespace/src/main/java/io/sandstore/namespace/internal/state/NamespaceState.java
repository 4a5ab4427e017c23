package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Semantics;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.replication.Whereabouts;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The tables and scalars that make up the namespace. Commands, queries and snapshots work on this
 * class; it depends on none of them.
 *
 * <p>Not thread-safe, except for {@link #level}. The state machine's lock guards all access.
 */
public final class NamespaceState {

  public final Blocks blocks;
  public final Extents extents;
  public final Tree tree;
  public final JournalTable journals = new JournalTable();
  public final Locks locks = new Locks();
  public final Sessions sessions = new Sessions(locks::endSession);

  /** Inodes without a directory entry, each with the cluster age in ms at its last use. */
  public final FrozenMap<Long, Long> orphans = new FrozenMap<>(Weights::orphan);

  /** Snapshots and clones, by their top directory. */
  public final FrozenMap<Long, TreeRecord> copies = new FrozenMap<>(Weights::message);

  public final CopyIndex copyIndex = new CopyIndex();
  public final QuotaTable quotas = new QuotaTable();
  public final ScheduleTable schedules = new ScheduleTable();
  public final Accounts accounts = new Accounts();
  public final History history;
  public final DeletedInodes deleted;
  public final LinkedFiles linked;
  public final Xattrs xattrs;
  public final Changes changes = new Changes();
  public ClusterTime time = ClusterTime.UNKNOWN;
  public DateJumps dateJumps = DateJumps.NONE;

  /** The caller of the command that is being applied. */
  public Access caller = Access.unchecked();

  /** The highest feature level that this member supports. */
  public final FeatureLevel known;

  /** The cluster's feature level. Change it only through {@link #setLevel}. */
  public volatile FeatureLevel level;

  /**
   * Creates a namespace that holds only the root directory.
   *
   * @param founded the feature level at the start of the log
   */
  public NamespaceState(
      Tables tables, Whereabouts whereabouts, FeatureLevel known, FeatureLevel founded) {
    this.blocks = new Blocks(tables, whereabouts);
    this.history = new History(tables, blocks, copies::get);
    this.deleted = new DeletedInodes(tables, history, blocks);
    this.linked = history.linked;
    this.tree = new Tree(history.tables);
    this.xattrs = new Xattrs(history.tables, tree);
    this.known = known;
    this.level = founded;
    var generations = new ExtentGenerations(history, () -> semantics().mergesSharedExtents());
    this.extents = new Extents(history.tables, blocks, generations);
    tree.inodes.observe(this::inodeChanged);
    copies.observe(copyIndex::changed);
    blocks.spent.setLevel(founded);
    tree.format();
    tree.setPosix(semantics().isPosix());
  }

  private void inodeChanged(@Nullable Inode before, @Nullable Inode after) {
    quotas.inodeChanged(before, after);
    if (after != null && semantics().notesOwners()) {
      // A restored or copied file may belong to an account of another cluster.
      accounts.noteOwner(after.uid());
      accounts.noteOwner(after.gid());
    }
  }

  /** Returns the rules by which commands apply at the current level. */
  public Semantics semantics() {
    return Semantics.of(level);
  }

  public void advanceTime(Batch batch) {
    ClusterTime before = time;
    time = before.after(batch);
    dateJumps = dateJumps.after(batch, before, time);
  }

  public void setLevel(FeatureLevel newLevel) {
    level = newLevel;
    blocks.spent.setLevel(newLevel);
    tree.setPosix(semantics().isPosix());
  }

  /**
   * Sets the feature level recorded in a snapshot.
   *
   * @throws IOException if this member does not support that level
   */
  public void restoreLevel(int number) throws IOException {
    setLevel(
        FeatureLevel.numbered(number)
            .filter(known::includes)
            .orElseThrow(
                () ->
                    new IOException(
                        "cannot load the snapshot: "
                            + FeatureLevel.tooOld("this node", known.number(), number),
                        new Refused(Errno.EPROTO, Reason.UNKNOWN_LEVEL, number))));
  }

  /** Returns true if the inode has no directory entry and its removal has not started. */
  public boolean isKeptOrphan(long inode) {
    if (!semantics().isPosix()) {
      return orphans.get(inode) != null;
    }
    Inode found = tree.inodes.get(inode);
    return orphans.get(inode) != null && found != null && !found.isGoing();
  }

  /** Returns true if a directory or one of its ancestors has no name. */
  public boolean isInUnnamedTree(long directory) {
    Inode at = tree.inodes.get(directory);
    while (at != null && at.id() != Inode.ROOT) {
      if (orphans.get(at.id()) != null) {
        return true;
      }
      at = tree.inodes.get(at.parent());
    }
    return false;
  }

  public boolean isFileInUnnamedTree(long file) {
    Inode inode = tree.inodes.get(file);
    return inode != null && isInUnnamedTree(inode.parent());
  }

  /** Returns the heap that a copy of an inode takes, without its names. */
  public long copyWeight(Inode inode) {
    long bytes = Weights.inode(inode.id(), inode);
    if (inode.isRegular()) {
      bytes += (long) Weights.EXTENT * extents.extentsOf(inode).size();
    }
    for (var xattr : xattrs.of(inode.id()).entrySet()) {
      bytes += Weights.xattr(xattr.getKey(), xattr.getValue());
    }
    return bytes;
  }

  /** Rejects the change of one inode, or its creation, if that exceeds a quota. */
  public void requireQuota(@Nullable Inode before, Inode after) {
    if (quotas.isEnforced()) {
      new QuotaDemand(quotas).change(before, after).require();
    }
  }

  /** Removes all metadata of a file except its extents. */
  public void remove(long inode) {
    Inode removed = tree.inodes.remove(inode);
    if (removed != null && semantics().revivesInodes()) {
      deleted.recordRemoval(removed);
    }
    xattrs.removeAll(inode);
    linked.forget(inode);
    forgetCopy(inode);
    schedules.removeAll(inode);
    locks.removeFile(inode);
  }

  /** Returns the clone whose start a snapshot is, if it is one. */
  public @Nullable TreeRecord cloneStartedBy(Moment moment) {
    TreeRecord clone = copies.get(moment.directory());
    return clone != null && clone.getStart() == moment.root() ? clone : null;
  }

  /** Deletes a directory's clone record, and the hidden snapshots that only serve promotions. */
  public void forgetCopy(long inode) {
    if (history.moments.newest() != 0) {
      history
          .moments
          .takenOf(inode)
          .filter(moment -> !moment.keepsData())
          .toList()
          .forEach(base -> history.deleteHidden(base.root()));
    }
    TreeRecord copy = copies.remove(inode);
    if (copy != null) {
      history.deleteHidden(copy.getBase());
      history.deleteHidden(copy.getStart());
    }
  }

  /** Returns the estimated heap size of all tables, in bytes. Takes constant time. */
  public long heapBytes() {
    return sum(Table::bytes);
  }

  /** Returns {@link #heapBytes} without what is retained for a snapshot in progress. */
  public long liveBytes() {
    return sum(Table::liveBytes);
  }

  private long sum(ToLongFunction<Table<?, ?>> size) {
    return size.applyAsLong(tree.inodes)
        + size.applyAsLong(tree.dentries)
        + size.applyAsLong(extents.runs)
        + size.applyAsLong(blocks.blocks)
        + size.applyAsLong(sessions.sessions)
        + size.applyAsLong(sessions.outcomes)
        + size.applyAsLong(locks.files)
        + size.applyAsLong(history.moments.all)
        + size.applyAsLong(history.saved.rows)
        + size.applyAsLong(history.saved.index)
        + size.applyAsLong(orphans)
        + size.applyAsLong(copies)
        + size.applyAsLong(tree.unnamed.records)
        + size.applyAsLong(tree.unnamed.copiedFiles)
        + size.applyAsLong(quotas.records)
        + size.applyAsLong(schedules.records)
        + size.applyAsLong(journals.rows)
        + size.applyAsLong(accounts.all)
        + size.applyAsLong(linked.names)
        + size.applyAsLong(blocks.spent.ids)
        + size.applyAsLong(blocks.spent.bitmaps)
        + size.applyAsLong(xattrs.values);
  }
}
