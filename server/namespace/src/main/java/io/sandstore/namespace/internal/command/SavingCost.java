package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.OrphanReaper;
import io.sandstore.namespace.internal.effect.SavedWeights;
import io.sandstore.namespace.internal.effect.TreeReaper;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.snapshot.UndoableDelete;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.DiscardClone;
import io.sandstore.wire.ReapOrphans;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Estimates the heap that a command takes for the rows that snapshots keep. It is 0 for a command
 * outside all snapshots, so such files can be deleted on a full heap.
 */
public final class SavingCost {

  /** What a saved extent or attribute takes more than a live one. */
  private static final long EXTENT_BYTES = Weights.SAVED_ROW + 24 - Weights.EXTENT;

  /** What the inode and orphan entry of a reaped file free. */
  private static final long REAPED_FILE_BYTES = 208;

  /** The pin of an inode that enters a snapshot's directory from outside. */
  private static final long ARRIVAL_BYTES = 256;

  /** The growth of the record of a snapshot that outlives its directory. */
  private static final long RELOCATION_BYTES = 1024;

  private SavingCost() {}

  public static long heapBytes(NamespaceState state, Command command) {
    Operation<?> operation = Operations.of(command);
    // A command with a heap limit counts saved rows within that limit.
    if (state.history.moments.newest() == 0
        || operation.heapLimit().isPresent()
        || command.hasDeleteSnapshot()
        || command.hasCompact()) {
      return 0;
    }
    if (command.hasReapOrphans()) {
      return ofReaping(state, command.getReapOrphans());
    }
    Touched touched = operation.touched(state);
    Set<Long> changed = new HashSet<>(touched.inodes());
    if (command.hasMerge()) {
      changed.add(command.getMerge().getInode());
    }
    SavedWeights saving = new SavedWeights(state);
    boolean purge = command.getDiscardClone().getPurge() || command.getDeleteTree().getPurge();
    if (command.hasDiscardClone() || command.hasDeleteTree()) {
      Access caller = callerOf(state, command);
      changed.stream()
          .filter(id -> isDiscarded(state, id, touched, purge))
          .forEach(id -> saving.ignoreSnapshotsOf(id, caller, purge));
      if (retakesSnapshot(state, command)) {
        saving.expectSnapshot();
      }
    }
    long bytes = 0;
    for (long inode : changed) {
      if (inode < Moments.FIRST_INODE) {
        bytes += saving.ofLink(inode);
      } else if (state.semantics().keepsUndo() && !purge && state.copies.get(inode) != null) {
        bytes += RELOCATION_BYTES;
      }
    }
    if (bytes == 0) {
      return 0;
    }
    // Each row that a command adds may leave a saved "absent", and each cut extent a copy.
    return bytes
        + ARRIVAL_BYTES * changed.size()
        + 2 * operation.cost().heapBytes()
        + (Weights.SAVED_ROW + 600) * touched.changed().size()
        + 160L * command.getMerge().getPiecesCount()
        + AffectedRows.heapBytes(state, true, command, operation.affectedRows(true), () -> {});
  }

  private static boolean retakesSnapshot(NamespaceState state, Command command) {
    DeleteTree delete = command.getDeleteTree();
    DiscardClone discard = command.getDiscardClone();
    return command.hasDeleteTree()
        ? UndoableDelete.retakes(state, delete.getLocation(), delete.getSavedIn())
        : UndoableDelete.retakes(state, discard.getWorkspace(), discard.getSavedIn());
  }

  private static Access callerOf(NamespaceState state, Command command) {
    try {
      return Callers.identify(state, command.hasCredentials(), command.getCredentials());
    } catch (Refused unknown) {
      return Access.unchecked(); // The command is refused as well.
    }
  }

  private static boolean isDiscarded(
      NamespaceState state, long id, Touched touched, boolean purge) {
    return (purge || state.copies.get(id) != null)
        && touched.changed().contains(new Touched.Name(id, ""));
  }

  private static long ofReaping(NamespaceState state, ReapOrphans op) {
    if (op.getSnapshots()) {
      return 0;
    }
    long bytes = 0;
    int left = OrphanReaper.workMax(op);
    for (Map.Entry<Long, Long> orphan : state.orphans.live.entrySet()) {
      if (left <= 0) {
        break;
      }
      long id = orphan.getKey();
      if (orphan.getValue() >= op.getUnusedSinceMs()
          || state.tree.unnamed.records.get(id) != null) {
        continue;
      }
      left--;
      if (state.history.cover(id).isEmpty()) {
        continue;
      }
      Inode inode = state.tree.inodes.get(id);

      int extents = state.history.covers(id) ? Table.head(state.extents.of(id), left).size() : 0;
      left -= extents;
      long saved =
          EXTENT_BYTES * (extents + state.xattrs.of(id).size())
              + Weights.SAVED_ROW * state.linked.of(id).size();
      bytes += Math.max(0, saved - (inode == null ? 0 : REAPED_FILE_BYTES));
    }
    // Deleted trees get only the work that the orphans leave.
    return bytes + (left > 0 ? new TreeReaper(state).savedBytes(op.getUnusedSinceMs()) : 0);
  }
}
