package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CachedQueries;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.wire.Location;

/**
 * Remembers the names under which inodes were last used, so that pending and rescued changes can be
 * shown by path. No step depends on them. Thread-safe.
 */
final class RecentPaths {

  private static final int INODES_MAX = 32_768;
  private static final int PATH_CHARS_MAX = 1024;
  private static final long ROOT = 1;

  private final LruMap<Long, Location> names = new LruMap<>(INODES_MAX);

  /** A mounted directory, which no lookup names. */
  private long top = ROOT;

  private String topPath = "";

  // Consecutive changes are mostly in one directory.
  private long lastDirectory;
  private String lastPath = "";

  synchronized void setTop(long inode, String path) {
    top = inode;
    topPath = inode == ROOT ? "" : path;
    lastDirectory = 0;
  }

  synchronized void put(long inode, Location name) {
    if (inode != 0 && name.getBase() != 0 && CachedQueries.isOneName(name.getPath())) {
      var _ = names.get(name.getBase()); // A directory outlasts its files.
      Location previous = names.get(inode).orElse(null);
      names.put(inode, name);
      if (previous == null ? !lastPath.startsWith("/") : !previous.equals(name)) {
        lastDirectory = 0;
      }
    }
  }

  /** Returns a path. It starts with {@code inode-N} instead of the root if a name is unknown. */
  synchronized String of(long inode) {
    Location name = names.get(inode).orElse(null);
    if (name == null) {
      return inode == ROOT ? "/" : walk(inode);
    }
    if (name.getBase() != lastDirectory) {
      lastDirectory = name.getBase();
      lastPath = walk(lastDirectory) + "/";
    }
    return lastPath + name.getPath();
  }

  private String walk(long inode) {
    StringBuilder path = new StringBuilder();
    for (long at = inode; at != top; ) {
      Location name = names.get(at).orElse(null);
      if (name == null || path.length() > PATH_CHARS_MAX) {
        return "inode-" + at + path;
      }
      path.insert(0, name.getPath()).insert(0, '/');
      at = name.getBase();
    }
    return topPath + path;
  }
}
