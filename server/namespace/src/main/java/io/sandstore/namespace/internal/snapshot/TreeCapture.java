package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.TreeRecord;

/** Captures a tree at a point in time, by the method of the cluster's feature level. */
public sealed interface TreeCapture {
  static TreeCapture of(NamespaceState state, Names names) {
    return state.semantics().copiesOnWrite() ? new OnWrite(state, names) : new ByCopy(state, names);
  }

  NamespaceState state();

  Outcome createSnapshot(CreateSnapshot op, long heapBytesMax);

  /** Creates the copy that backups read below level 11. Older clients request it at any level. */
  default Outcome createUnnamedCopy(CopyTree op) {
    return new TreeCopies(state()).copy(op);
  }

  /** A snapshot saves rows when they change. */
  record OnWrite(NamespaceState state, Names names) implements TreeCapture {
    @Override
    public Outcome createSnapshot(CreateSnapshot op, long heapBytesMax) {
      SnapshotCommands snapshots = new SnapshotCommands(state, names);
      return snapshots.apply(snapshots.plan(op, heapBytesMax));
    }
  }

  /** A snapshot is a read-only copy of the tree. */
  record ByCopy(NamespaceState state, Names names) implements TreeCapture {
    @Override
    public Outcome createSnapshot(CreateSnapshot op, long heapBytesMax) {
      SnapshotCommands snapshots = new SnapshotCommands(state, names);
      Inode directory = BoundedWalk.directoryToChange(state, op.getDirectory(), state.caller);
      Inode hidden =
          snapshots.hiddenDirectoryFor(directory, op.getName(), SnapshotCommands.PER_DIRECTORY_MAX);
      TreeSync sync =
          new TreeSync(state, names, CopyRules.PRESERVE, heapBytesMax, state.tree.nextInode + 1);
      TreeRecord snapshot =
          sync.planCopy(directory, hidden, op.getName())
              .mergeFrom(snapshots.described(op, directory).build())
              .build();
      sync.reserve(Weights.message(0L, snapshot));
      new SnapshotAllowance(state).requireCopy(directory, snapshot);
      new SnapshotDirectories(state).addHidden(hidden);
      sync.apply();
      state.copies.put(snapshot.getRoot(), snapshot);
      return Outcomes.attributes(state.tree.inode(snapshot.getRoot()));
    }
  }
}
