package io.sandstore.client.internal.cache;

import io.sandstore.wire.FileType;
import java.util.ArrayDeque;
import java.util.Iterator;

/**
 * Iterates over the cached entries around a name, nearest first: the rest of its directory with all
 * subdirectories, the start of that directory, and then the same for each ancestor. That counts as
 * no use. Valid only within one {@link CacheSession#read}.
 */
public final class Neighbors {
  /** Bounds the time for which the cache is locked. */
  private static final int STEPS_MAX = 8192;

  private final CacheStore store;
  private final long top;
  private final ArrayDeque<Iterator<CachedNames.Target>> pending = new ArrayDeque<>();
  private long directory;
  private int levels;
  private int steps;

  /**
   * @param top the last ancestor to visit
   */
  public Neighbors(CacheStore store, long directory, String name, long top) {
    this.store = store;
    this.top = top;
    this.directory = directory;
    enter(directory, name);
  }

  /** Returns the next entry or ancestor of a type, or 0 at the end. */
  public long next(FileType type) {
    while (steps++ < STEPS_MAX) {
      if (pending.isEmpty()) {
        if (!ascend()) {
          return 0;
        }
        if (type == FileType.DIRECTORY) {
          return directory;
        }
      } else if (pending.getFirst().hasNext()) {
        CachedNames.Target entry = pending.getFirst().next();
        if (entry.type() == FileType.DIRECTORY) {
          enter(entry.inode(), "");
        }
        if (entry.type() == type) {
          return entry.inode();
        }
      } else {
        pending.pop();
      }
    }
    return 0;
  }

  /** Returns true if the iteration has ended at its limit. */
  public boolean isTruncated() {
    return steps > STEPS_MAX;
  }

  private boolean ascend() {
    CacheStore.Scope scope = store.peekScope(directory);
    if (directory == top
        || scope == null
        || scope.parent == 0
        || ++levels > AccessTrail.DEPTH_MAX) {
      return false;
    }
    directory = scope.parent;
    enter(directory, scope.name);
    return true;
  }

  private void enter(long entered, String name) {
    CacheStore.Scope scope = store.peekScope(entered);
    if (scope != null) {
      if (!name.isEmpty()) {
        pending.push(scope.names.before(name));
      }
      pending.push(scope.names.after(name));
    }
  }
}
