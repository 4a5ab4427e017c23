package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds and deletes the snapshots in a directory's hidden {@code .snapshots}. */
public final class SnapshotDirectories {
  private final NamespaceState state;
  private final Tree tree;

  public SnapshotDirectories(NamespaceState state) {
    this.state = state;
    this.tree = state.tree;
  }

  static Refused inTheWay(String directory) {
    return new Refused(Errno.ENOTEMPTY, Reason.HAS_SNAPSHOTS, directory);
  }

  public static Refused nameTaken() {
    return new Refused(Errno.EEXIST, Reason.SNAPSHOTS_NAME_TAKEN);
  }

  /** Returns the snapshots whose names sort after the given one. */
  public Stream<TreeRecord> of(Inode directory, String after) {
    return tree.snapshotsOf(directory).stream()
        .flatMap(hidden -> tree.entriesAfter(new Keys.Dentry(hidden.id(), after)).values().stream())
        .map(root -> Objects.requireNonNull(state.copies.get(root)));
  }

  public Optional<TreeRecord> find(Inode directory, String name) {
    return tree.snapshotsOf(directory)
        .map(hidden -> tree.dentries.get(new Keys.Dentry(hidden.id(), name)))
        .map(state.copies::get);
  }

  /** Returns true if a snapshot never prevents the removal of the directory that holds it. */
  boolean givesWay(TreeRecord snapshot) {
    if (!state.semantics().keepsUndo()) {
      return SnapshotPurposes.yields(snapshot);
    }
    return snapshot.getInodes() != 0
        && (SnapshotPurposes.isUndo(snapshot)
            || SnapshotPurposes.isRelocated(snapshot)
            || (snapshot.getScheduled() && state.schedules.of(snapshot.getSource()).isEmpty()));
  }

  /** Returns true if a snapshot counts toward no limit of other snapshots. */
  public boolean isExempt(TreeRecord snapshot) {
    return state.semantics().keepsUndo()
        ? SnapshotPurposes.isUndo(snapshot)
        : SnapshotPurposes.yields(snapshot);
  }

  /**
   * Returns true if the removal of its directory relocates a snapshot, and false if it deletes it.
   *
   * @param purge the caller wants the automatic snapshots deleted
   */
  public boolean outlivesDirectory(TreeRecord snapshot, Access caller, boolean purge) {
    if (!state.semantics().keepsUndo()
        || snapshot.getInodes() == 0
        || snapshot.getPurpose() == SnapshotPurpose.BACKUP_BASE) {
      return false;
    }
    return !purge
        || !SnapshotPurposes.isDisposable(snapshot)
        || !isDeletableBy(caller, tree.inode(snapshot.getSource()), snapshot);
  }

  private static boolean isDeletableBy(Access caller, Inode directory, TreeRecord snapshot) {
    return caller.isRoot()
        || (caller.owns(directory) && snapshot.getCreator() != 0)
        || Callers.ids(caller).uid() == snapshot.getCreator();
  }

  /** Returns a hidden directory with the next inode number, without storing it. */
  public Inode draftHidden(Inode directory) {
    Inode.Draft draft = new Inode.Draft(FileType.DIRECTORY, 0555, 0, 0);
    return Inode.create(tree.nextInode, draft, directory.id(), state.time.dateMs())
        .tagged(Inode.SNAPSHOT, 0);
  }

  /** Stores a hidden directory, unless it exists. */
  public void addHidden(Inode hidden) {
    if (tree.inodes.get(hidden.id()) == null) {
      tree.inodes.put(hidden.id(), hidden);
      tree.link(new Keys.Dentry(hidden.parent(), Tree.SNAPSHOTS), hidden.id());
      tree.directories++;
    }
  }

  /**
   * The owner of a directory cannot destroy the snapshot that an admin took to undo its changes.
   */
  public void requireDelete(Access caller, Inode directory, TreeRecord snapshot) {
    if (!caller.owns(directory)) {
      caller.requireAdd(directory);
    }
    if (snapshot.getPurpose() == SnapshotPurpose.BACKUP_BASE
        && mayRemove(caller, directory)
        && of(directory, "")
            .noneMatch(other -> SnapshotPurposes.of(other) == SnapshotPurpose.BACKUP)) {
      return; // The repository has its contents, and no backup is comparing with it.
    }
    if (!isDeletableBy(caller, directory, snapshot)) {
      throw new Refused(Errno.EPERM, Reason.SNAPSHOT_NOT_OWNED, snapshot.getName());
    }
  }

  private boolean mayRemove(Access caller, Inode directory) {
    Inode parent = tree.inode(directory.parent());
    return directory.id() != Inode.ROOT
        && (caller.owns(parent)
            || (caller.may(parent, Access.WRITE | Access.EXECUTE)
                && ((parent.mode() & Access.STICKY) == 0 || caller.owns(directory))));
  }

  /** Removes the name. The contents are freed later, in bounded steps. */
  public void delete(TreeRecord snapshot) {
    long nowMs = state.time.dateMs();
    Inode root = tree.inode(snapshot.getRoot());
    long hidden = root.parent();
    tree.dentries.remove(new Keys.Dentry(hidden, snapshot.getName()));
    tree.touch(hidden, -1, nowMs);
    if (snapshot.getInodes() != 0) {
      storeVersionInClones(root);
      state.history.delete(root.id());
    } else {
      tree.inodes.put(root.id(), root.movedTo(Inode.ROOT, nowMs).withLinks(0, nowMs));
      state.orphans.put(root.id(), 0L);
    }
    state.copies.remove(root.id());
    removeIfEmpty(hidden, snapshot.getSource());
  }

  void removeIfEmpty(long hidden, long directory) {
    if (tree.isEmpty(tree.inode(hidden))) {
      tree.dentries.remove(new Keys.Dentry(directory, Tree.SNAPSHOTS));
      state.remove(hidden);
      tree.directories--;
    }
  }

  /** A clone that was copied in steps needs its source's version once the snapshot is gone. */
  private void storeVersionInClones(Inode snapshot) {
    List<TreeRecord> clones =
        state.copyIndex.clones().stream()
            .filter(
                copy -> copy.getBase() == snapshot.id() && copy.getFiles() - 1 <= tree.walkLimit)
            .toList();
    if (!clones.isEmpty()) {
      ByteString version = TreeVersion.of(state, snapshot, Access.unchecked());
      for (TreeRecord clone : clones) {
        state.copies.put(
            clone.getRoot(), clone.toBuilder().clearBase().setSourceVersion(version).build());
      }
    }
  }
}
