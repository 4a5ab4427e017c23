package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CheckedDeletion;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.List;

/** Checks and plans one {@code DeleteTree} (decision 97). */
public final class RecursiveDelete {
  private final NamespaceState state;
  private final Access caller;
  private final Tree.Place place;
  private final BoundedWalk.Entry top;
  private final boolean purge;
  private final boolean onlyIfExpendable;

  /** Resolves the top, and throws {@link Refused} unless the caller may remove its name. */
  public RecursiveDelete(NamespaceState state, Access caller, DeleteTree op) {
    this.state = state;
    this.caller = caller;
    this.purge = op.getPurge();
    this.onlyIfExpendable = op.hasSavedIn() && op.getSavedIn() == 0;
    this.place = state.tree.resolve(op.getLocation(), false, caller);
    if (place.isBase()) {
      throw new Refused(Errno.EINVAL, Reason.DIRECTORY_NOT_REMOVABLE);
    }
    Inode inode = place.require();
    caller.requireRemove(place.directory(), inode, place.name());
    if (op.getInode() != 0 && op.getInode() != inode.id()) {
      throw new Refused(Errno.ESTALE, Reason.INODE_CHANGED, op.getInode());
    }
    if (!inode.isDirectory()) {
      throw place.notADirectory();
    }
    if (state.isInUnnamedTree(inode.id())) {
      throw new Refused(Errno.ESTALE, Reason.DIRECTORY_UNNAMED);
    }
    this.top = new BoundedWalk.Entry(place.key(), inode);
  }

  public Inode top() {
    return top.inode();
  }

  /** Throws {@link Refused} if anything in the tree prevents its removal. Changes nothing. */
  public CheckedDeletion check() {
    LargeTrees trees = new LargeTrees(state);
    trees.requireRemovable(top, caller, false);
    SnapshotDirectories snapshots = new SnapshotDirectories(state);
    int count = 0;
    long ttlMs = 0;
    for (BoundedWalk.Entry directory : trees.directoriesWithRecords(top)) {
      List<TreeRecord> all = snapshots.of(directory.inode(), "").toList();
      all.stream()
          .filter(snapshot -> !snapshots.givesWay(snapshot))
          .forEach(snapshot -> requireDisposable(directory, snapshot));
      for (TreeRecord snapshot : all) {
        if (!snapshots.givesWay(snapshot)) {
          snapshots.requireDelete(caller, directory.inode(), snapshot);
        }
        count++;
        if (SnapshotPurposes.isForUndelete(snapshot)) {
          ttlMs = Math.max(ttlMs, Math.max(1, snapshot.getExpiresAgeMs() - state.time.ageMs()));
        }
      }
    }
    return CheckedDeletion.newBuilder()
        .setSnapshots(count)
        .setScheduledTtlMs(ttlMs)
        .setExpendable(state.semantics().keepsUndo() && isExpendable())
        .build();
  }

  /** A snapshot of a cache would hold the space that eviction is meant to free. */
  private boolean isExpendable() {
    return BoundedWalk.count(state.tree, top.inode(), 0) == 0
        || new CacheRules(state).inDirectory(top.inode().id()).evictable();
  }

  private void requireDisposable(BoundedWalk.Entry directory, TreeRecord snapshot) {
    if (!SnapshotPurposes.isDisposable(snapshot)) {
      String path =
          new DirectoryPaths(state.tree, caller)
              .of(directory.inode().id(), snapshot.getSourcePath());
      throw SnapshotPurposes.of(snapshot) == SnapshotPurpose.BACKUP
          ? new Refused(Errno.ENOTEMPTY, Reason.DELETE_BACKUP_RUNNING, snapshot.getName(), path)
          : new Refused(Errno.ENOTEMPTY, Reason.DELETE_NAMED_SNAPSHOT, path, snapshot.getName());
    }
  }

  public TreeDeletion plan(Names names) {
    if (onlyIfExpendable && !isExpendable()) {
      throw new Refused(Errno.EEXIST, Reason.TREE_NOT_EXPENDABLE, place.name());
    }
    var _ = check();
    TreeDeletion deletion = TreeDeletion.unchecked(state, names).purging(purge);
    deletion.add(place.directory(), top);
    if (deletion.isDeferred() && BoundedWalk.mayCountTowardOuterQuota(state, top.inode())) {
      throw new Refused(Errno.E2BIG, Reason.DELETE_UNDER_QUOTA, place.name());
    }
    return deletion;
  }
}
