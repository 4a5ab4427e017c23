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

  static Refused nameTaken() {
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

  /**
   * The owner of a directory cannot destroy the snapshot that an admin took to undo its changes.
   */
  void requireDelete(Access caller, Inode directory, TreeRecord snapshot) {
    if (!caller.owns(directory)) {
      caller.requireAdd(directory);
    }
    if (snapshot.getPurpose() == SnapshotPurpose.BACKUP_BASE
        && mayRemove(caller, directory)
        && of(directory, "")
            .noneMatch(other -> SnapshotPurposes.of(other) == SnapshotPurpose.BACKUP)) {
      return; // The repository has its contents, and no backup is comparing with it.
    }
    boolean byOwner = caller.owns(directory) && snapshot.getCreator() != 0;
    if (!caller.isRoot() && !byOwner && Callers.ids(caller).uid() != snapshot.getCreator()) {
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
  void delete(TreeRecord snapshot) {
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
    if (tree.isEmpty(tree.inode(hidden))) {
      tree.dentries.remove(new Keys.Dentry(snapshot.getSource(), Tree.SNAPSHOTS));
      state.remove(hidden);
      tree.directories--;
    }
  }

  /** A clone that was copied in steps needs its source's version once the snapshot is gone. */
  private void storeVersionInClones(Inode snapshot) {
    List<TreeRecord> clones =
        state.copies.live.values().stream()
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
