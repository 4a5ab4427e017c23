package io.sandstore.backup.internal.write;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Finds live directories in a tree copy, which has other inodes. Grants and quotas need this below
 * feature level 11. The two are matched by path, which must be the same before and after the copy.
 */
final class DirectoryPaths {

  private final SandstoreClient client;
  private final long top;
  private final Map<Long, String> paths;

  /** Call this before the tree is copied. */
  DirectoryPaths(SandstoreClient client, long top, Set<Long> wanted) throws IOException {
    this.client = client;
    this.top = top;
    this.paths = findPaths(wanted);
  }

  /**
   * Maps each wanted directory that is in the tree, and has not moved, to its inode in the copy.
   */
  Map<Long, Long> inCopy(long root, Consumer<String> warnings) throws IOException {
    Map<Long, String> now = paths.isEmpty() ? paths : findPaths(paths.keySet());
    Map<Long, Long> copies = new HashMap<>();
    for (Map.Entry<Long, String> directory : paths.entrySet()) {
      if (!directory.getValue().equals(now.get(directory.getKey()))) {
        warnings.accept(
            "%s moved during the snapshot, so its grants and quota are not in the backup"
                .formatted("." + directory.getValue()));
        continue;
      }
      long inode = root;
      for (String name : directory.getValue().split("/")) {
        inode = name.isEmpty() ? inode : client.directory(inode).lstat(name).inode();
      }
      copies.put(directory.getKey(), inode);
    }
    return copies;
  }

  private Map<Long, String> findPaths(Set<Long> wanted) throws IOException {
    Map<Long, String> found = new HashMap<>();
    if (!wanted.isEmpty()) {
      TreeWalk walk = new TreeWalk(client.parts(), ".", client.inode(top).stat());
      TreeEntry entry;
      while (found.size() < wanted.size() && (entry = walk.next()) != null) {
        if (wanted.contains(entry.stat().inode())) {
          found.put(entry.stat().inode(), entry.depth() == 0 ? "" : entry.below("/"));
        }
      }
    }
    return found;
  }
}
