package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.Bindings;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeDeletion;
import io.sandstore.namespace.internal.effect.UnsavedData;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Binding;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Ensures that the undo snapshot of a tree has all data that one command removes. If another client
 * has written since, the command takes the snapshot again (decision 124).
 */
public record UndoableDelete(NamespaceState state, SnapshotCommands snapshots) {

  /** Returns true if the removal of a tree would take its snapshot again. */
  public static boolean retakes(NamespaceState state, Location tree, long savedIn) {
    try {
      Inode top = state.tree.find(tree, false, Access.unchecked());
      return snapshotOf(state, top, savedIn) != null
          && new UnsavedData(state, savedIn).isAtOrBelow(top);
    } catch (Refused missing) {
      return false;
    }
  }

  /**
   * Returns the plan of a removal, which the caller must apply.
   *
   * @param savedIn the top of the undo snapshot; 0 if there is none
   * @throws Refused E2BIG if the snapshot lacks data and cannot be taken again
   */
  public TreeDeletion plan(Location tree, long savedIn, Supplier<TreeDeletion> planner) {
    TreeDeletion deletion = planner.get();
    if (savedIn == 0) {
      return deletion;
    }
    Inode top = state.tree.find(tree, false, state.caller);
    if (!new UnsavedData(state, savedIn).isAtOrBelow(top)) {
      return deletion;
    }
    retake(top, savedIn);
    return planner.get(); // The same checks pass again.
  }

  /** The snapshot keeps its name and time, so the way back that the client has printed holds. */
  private void retake(Inode top, long savedIn) {
    TreeRecord old = snapshotOf(state, top, savedIn);
    List<Binding> bindings = new Bindings(state).below(top);
    // No heap is reserved for a larger record.
    if (old == null
        || old.getCreator() != Callers.ids(state.caller).uid()
        || bindings.size() > old.getBindingsCount()) {
      throw new Refused(Errno.E2BIG, Reason.TREE_NOT_SAVED);
    }
    SnapshotDirectories directories = new SnapshotDirectories(state);
    try {
      state.history.requireNumbers(state.tree);
      new SnapshotAllowance(state, directories.isExempt(old)).requireCopyOnWrite(top);
    } catch (Refused refused) {
      throw refused.causing(Reason.UNDO_SNAPSHOT_FAILED);
    }
    directories.delete(old);
    var _ =
        snapshots.apply(
            new SnapshotCommands.Planned(
                old.toBuilder().clearBindings().addAllBindings(bindings).build(),
                state.tree.snapshotsOf(top).orElseGet(() -> directories.draftHidden(top))));
  }

  /** A snapshot of a directory above may hold the only copy of what earlier steps have removed. */
  private static @Nullable TreeRecord snapshotOf(NamespaceState state, Inode top, long savedIn) {
    TreeRecord snapshot = state.copies.get(savedIn);
    return snapshot != null
            && snapshot.getSource() == top.id()
            && snapshot.getPurpose() == SnapshotPurpose.BEFORE_DELETE
            && !SnapshotPurposes.isRelocated(snapshot)
        ? snapshot
        : null;
  }
}
