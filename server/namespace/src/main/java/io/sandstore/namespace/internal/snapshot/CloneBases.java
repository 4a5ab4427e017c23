package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.TreeRecord;

/**
 * Records the states against which a promotion finds the changes of a clone and of its source. They
 * are hidden snapshots that end with the clone's record. Only the clone's start can keep data.
 */
public record CloneBases(NamespaceState state) {

  /** The heap that both take when they are created. */
  public static final long HEAP_BYTES = 2 * Weights.MOMENT;

  /** Rejects a clone in a directory if the caller's snapshots and clones hold too much there. */
  public void requireRoom(Inode directory) {
    state.history.requireNumbers(state.tree);
    new SnapshotAllowance(state).requireCopyOnWrite(directory);
  }

  /**
   * Returns {@code TreeRecord.base} for a copy that starts now and gets no source version. If the
   * copy fails, pass it to {@code History.deleteHidden}.
   */
  public long takeBase(Inode source) {
    if (!source.has(Inode.READ_ONLY)) {
      return state.history.take(state.tree, source.id(), 0, false).root();
    }
    return state.copies.get(source.id()) == null ? 0 : source.id(); // Only a named snapshot.
  }

  /** Returns the record to store for a clone that is complete and has its name. */
  public TreeRecord finish(TreeRecord clone, CloneTree request) {
    long start = state.history.take(state.tree, clone.getRoot(), 0, request.getKeepBase()).root();
    return clone.toBuilder().setStart(start).build();
  }
}
