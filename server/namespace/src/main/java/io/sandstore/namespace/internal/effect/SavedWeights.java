package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.TreeRecord;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Bounds the heap that snapshots take for the changes of one command. Each method returns 0 outside
 * all snapshots, and counts an inode and its ancestors once.
 */
public final class SavedWeights {

  /** A link or a rename changes up to three rows of a file's directories. */
  private static final long LINK_ROWS_BYTES = 3 * (Weights.SAVED_ROW + 24);

  /** A saved inode and its pin. */
  private static final long INODE_BYTES = Weights.SAVED_ROW + 96 + Weights.pin(Cover.NONE) + 40;

  private final NamespaceState state;
  private final Set<Long> counted = new HashSet<>();
  private final Set<Long> charged = new HashSet<>();
  private final Set<Long> ignored = new HashSet<>();
  private boolean snapshotExpected;

  public SavedWeights(NamespaceState state) {
    this.state = state;
  }

  /** Says that the command removes a directory, and first deletes the snapshots that go with it. */
  public void ignoreSnapshotsOf(long directory, Access caller, boolean purge) {
    TreeRecord clone = state.copies.get(directory);
    long start = clone == null ? 0 : clone.getStart();
    SnapshotDirectories snapshots = new SnapshotDirectories(state);
    Predicate<Moment> deleted =
        moment -> {
          TreeRecord named = state.copies.get(moment.root());
          return named == null
              ? moment.root() == start // The hidden snapshots of other clones stay.
              : named.getSource() == directory
                  && !snapshots.outlivesDirectory(named, caller, purge);
        };
    if (state.history.moments.takenOf(directory).allMatch(deleted)) {
      ignored.add(directory);
    }
  }

  /** Says that the command takes a snapshot of everything that it changes. */
  public void expectSnapshot() {
    snapshotExpected = true;
  }

  boolean isSaved(long inode) {
    return snapshotExpected
        || state.history.cover(inode).spans().stream()
            .anyMatch(span -> !ignored.contains(Math.abs(span.series())));
  }

  /** Covers an inode, its pin, its directories and its extended attributes, but no extents. */
  public long ofInode(long inode) {
    if (!isSaved(inode)) {
      return 0;
    }
    long bytes = state.linked.of(inode).isEmpty() ? 0 : LINK_ROWS_BYTES;
    if (charged.add(inode)) {
      bytes += state.history.bytesToChange(inode, counted) + (snapshotExpected ? INODE_BYTES : 0);
      for (Map.Entry<Keys.Xattr, ByteString> xattr : state.xattrs.of(inode).entrySet()) {
        bytes += Weights.SAVED_ROW + Weights.xattr(xattr.getKey(), xattr.getValue());
      }
    }
    return bytes;
  }

  /** As {@link #ofInode}, for a file that may get another name. */
  public long ofLink(long inode) {
    return isSaved(inode) ? ofInode(inode) + LINK_ROWS_BYTES : 0;
  }

  /** Covers a directory and one name in it. */
  public long ofEntry(long directory, String name) {
    return isSaved(directory)
        ? ofInode(directory) + Weights.SAVED_ROW + Weights.dentry(new Keys.Dentry(0, name), 0L)
        : 0;
  }
}
