package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.SpaceHolder;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * Measures what deleting some snapshots and trees would free, within a limit of rows to read. A
 * block counts if all its references go. Compaction may free parts of other blocks later.
 *
 * <p>Needs the namespace's read lock. Not thread-safe.
 */
public final class Reclaimable {
  private final NamespaceState state;
  private final History history;
  private final Map<Long, Integer> releasedReferences = new HashMap<>();
  private final Map<Long, Integer> removedLinks = new HashMap<>();
  private final Set<Long> visitedDirectories = new HashSet<>();
  private int rowsLeft;
  private long heldBytes;
  private long freedBytes;
  private long metadataBytes;

  public Reclaimable(NamespaceState state, int rowsMax) {
    this.state = state;
    this.history = state.history;
    this.rowsLeft = rowsMax;
  }

  /** Adds a copy-on-write snapshot, if it exists, without the rows that an older one inherits. */
  public void addSnapshot(long root) {
    Moment moment = history.moments.of(root);
    if (moment == null) {
      return;
    }
    long number = moment.number();
    heldBytes += moment.heldBytes();
    metadataBytes += Weights.MOMENT;
    var rows =
        history.saved.index.range(
            Saved.Indexed.start(number, 0), Saved.Indexed.start(number + 1, 0));
    for (Saved.Indexed row : rows.keySet()) {
      if (!takeRow()) {
        return;
      }
      Saved.Key key = row.key();
      boolean pin = key.kind() == Saved.Kind.PIN;
      Saved.Key stored = pin ? Saved.Key.of(key.inode(), Saved.Kind.PIN) : key;
      Object value = history.saved.rows.get(stored);
      if (value != null && (pin ? olderSnapshot(key) == 0 : !isInherited(key))) {
        metadataBytes +=
            history.saved.rows.weight(stored, value) + history.saved.index.weight(row, true);
        if (value instanceof Keys.Run run) {
          release(run);
        }
      }
    }
  }

  private long olderSnapshot(Saved.Key key) {
    return history
        .moments
        .before(history.cover(key.inode()), key.snapshot())
        .newest(key.kind() == Saved.Kind.EXTENT);
  }

  private boolean isInherited(Saved.Key key) {
    long older = olderSnapshot(key);
    return older != 0 && history.saved.first(key.in(older), key.snapshot()) == null;
  }

  /** Adds the directories among some inodes that match a condition. Each inode counts as a row. */
  public void addDirectories(Iterable<Long> inodes, LongPredicate wanted) {
    for (long id : inodes) {
      if (!takeRow()) {
        return;
      }
      Inode inode = wanted.test(id) ? state.tree.inodes.get(id) : null;
      if (inode != null && inode.isDirectory()) {
        addTree(id);
      }
    }
  }

  /** Adds a live file or tree. The files in it that a snapshot contains free nothing. */
  public void addTree(long top) {
    ArrayDeque<Long> directories = new ArrayDeque<>();
    addName(top, 0, directories);
    while (!directories.isEmpty() && isComplete()) {
      for (var entry : state.tree.entries(directories.pop()).entrySet()) {
        long nameBytes = state.tree.dentries.weight(entry.getKey(), entry.getValue());
        addName(entry.getValue(), nameBytes, directories);
        if (!isComplete()) {
          return;
        }
      }
    }
  }

  private void addName(long id, long nameBytes, ArrayDeque<Long> directories) {
    Inode inode = takeRow() && id < Moments.FIRST_INODE ? state.tree.inodes.get(id) : null;
    if (inode == null || (inode.isDirectory() && !visitedDirectories.add(id))) {
      return;
    }
    if (inode.isDirectory()) {
      directories.push(id);
    } else if (inode.links() > 1 && removedLinks.merge(id, 1, Integer::sum) != inode.links()) {
      return;
    }
    boolean freed = !history.covers(id);
    long bytes = nameBytes + state.tree.inodes.weight(id, inode);
    for (var xattr : state.xattrs.of(id).entrySet()) {
      rowsLeft--;
      bytes += state.xattrs.values.weight(xattr.getKey(), xattr.getValue());
    }
    for (var extent : state.extents.of(id).entrySet()) {
      if (!takeRow()) {
        break;
      }
      Keys.Run run = extent.getValue();
      heldBytes += run.length();
      bytes += state.extents.runs.weight(extent.getKey(), run);
      if (freed) {
        release(run);
      }
    }
    metadataBytes += freed ? bytes : 0;
  }

  private void release(Keys.Run run) {
    Keys.Block block = state.blocks.require(run.block());
    if (releasedReferences.merge(run.block(), 1, Integer::sum) == block.references()) {
      freedBytes += block.length();
      metadataBytes += state.blocks.blocks.weight(run.block(), block);
    }
  }

  private boolean takeRow() {
    rowsLeft--;
    return isComplete();
  }

  /** Returns false once the limit of rows has cut the measurement short. */
  public boolean isComplete() {
    return rowsLeft >= 0;
  }

  /** Completes a holder, whose held bytes are an estimate and whose metadata is its own record. */
  public SpaceHolder fillIn(SpaceHolder.Builder holder) {
    return holder
        .setHeldBytes(isComplete() ? heldBytes : Math.max(heldBytes, holder.getHeldBytes()))
        .setFreedBytes(freedBytes)
        .setMetadataBytes(holder.getMetadataBytes() + metadataBytes)
        .setComplete(isComplete())
        .build();
  }
}
