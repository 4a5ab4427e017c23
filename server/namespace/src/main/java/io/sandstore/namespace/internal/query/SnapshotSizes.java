package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.TreeRecord;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts the bytes and files of copy-on-write snapshots when they are first listed. A tree that is
 * too large to walk in one request has 0 of both. Thread-safe.
 */
public final class SnapshotSizes {

  private static final int CACHED_MAX = 4096;

  /** The time tells apart the snapshots of two clusters that one node has served. */
  private record Key(long root, long createdMs) {}

  private static final class Size {
    long bytes;
    long files = 1;
  }

  private final Map<Key, Size> known = new ConcurrentHashMap<>();

  /** Sets the size in a snapshot's record, and returns the number of entries that this walked. */
  long fillIn(NamespaceState state, TreeRecord.Builder snapshot) {
    if (snapshot.getInodes() == 0) {
      return 0;
    }
    Key key = new Key(snapshot.getRoot(), snapshot.getCreatedMs());
    Size size = known.get(key);
    long walked = 0;
    if (size == null) {
      size = measure(state, state.tree.inode(snapshot.getRoot()));
      walked = size.files == 0 ? state.tree.walkLimit : size.files;
      if (known.size() >= CACHED_MAX) {
        known.clear();
      }
      known.put(key, size);
    }
    snapshot.setBytes(size.bytes).setFiles(size.files);
    return walked;
  }

  private static Size measure(NamespaceState state, Inode top) {
    Size size = new Size();
    Set<Long> linked = new HashSet<>();
    try {
      new BoundedWalk(state.tree, Access.unchecked())
          .forEach(
              top,
              (_, entry) -> {
                Inode inode = entry.inode();
                size.files++;
                if (inode.isRegular() && (inode.links() == 1 || linked.add(inode.id()))) {
                  size.bytes = Usage.saturate(size.bytes + inode.size());
                }
              });
    } catch (Refused tooLarge) {
      size.bytes = 0;
      size.files = 0;
    }
    return size;
  }
}
