package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Saves a directory and restores it in one command, so that no write falls between the two. The
 * plan of a restore depends on all snapshots, so this one is taken first, and deleted on a refusal.
 */
public record UndoableRestore(NamespaceState state, SnapshotCommands snapshots) {

  public Outcome apply(RestoreSnapshot op, long heapBytesMax) {
    Location replaced = op.getSaveAs().isEmpty() ? null : replaced(op);
    if (replaced == null) {
      return snapshots.restore(op, heapBytesMax);
    }
    CreateSnapshot request =
        CreateSnapshot.newBuilder()
            .setDirectory(replaced)
            .setName(op.getSaveAs())
            .setPurpose(SnapshotPurpose.BEFORE_RESTORE)
            .setTtlMs(SnapshotPurposes.UNDO_LIFETIME.toMillis())
            .build();
    SnapshotCommands.Planned planned;
    try {
      planned = snapshots.plan(request, heapBytesMax);
    } catch (Refused refused) {
      throw refused.causing(Reason.UNDO_SNAPSHOT_FAILED);
    }
    Outcome saved = snapshots.apply(planned);
    try {
      Outcome outcome = snapshots.restore(op, heapBytesMax - planned.heapBytes());
      if (!outcome.getPostponed()) {
        return outcome.toBuilder().mergeFrom(saved).build();
      }
      delete(saved);
      return outcome;
    } catch (Refused refused) {
      delete(saved);
      throw refused;
    }
  }

  /** Returns null if the restore only adds a removed directory, or has no such snapshot. */
  private @Nullable Location replaced(RestoreSnapshot op) {
    Inode at = SnapshotCommands.directoryToRestore(state, op, state.caller);
    TreeRecord snapshot = new SnapshotDirectories(state).find(at, op.getName()).orElse(null);
    if (snapshot == null || !SnapshotPurposes.isRelocated(snapshot)) {
      return snapshot == null ? null : op.getDirectory();
    }
    for (String name : RestorePart.names(snapshot.getRemovedPath())) {
      at = state.tree.visibleChild(at, name);
      if (at == null || !at.isDirectory()) {
        return null;
      }
    }
    return Location.newBuilder().setBase(at.id()).build();
  }

  private void delete(Outcome saved) {
    TreeRecord snapshot = state.copies.get(saved.getAttributes().getInode());
    new SnapshotDirectories(state).delete(Objects.requireNonNull(snapshot));
  }
}
