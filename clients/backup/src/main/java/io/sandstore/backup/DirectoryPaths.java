package io.sandstore.backup;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Finds live directories in a tree copy, which has other inodes. Grants and quotas need this below
 * feature level 11. The two are matched by path, which must be the same before and after the copy.
 */
final class DirectoryPaths {

  private record Directory(long inode, String path) {}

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
    ArrayDeque<Directory> pending = new ArrayDeque<>();
    pending.add(new Directory(top, ""));
    while (!pending.isEmpty() && found.size() < wanted.size()) {
      Directory directory = pending.removeLast();
      if (wanted.contains(directory.inode)) {
        found.put(directory.inode, directory.path);
      }
      Attempts.run(() -> addSubdirectories(directory, pending), Errno.ESTALE, Errno.ENOENT);
    }
    return found;
  }

  private void addSubdirectories(Directory parent, ArrayDeque<Directory> pending)
      throws IOException {
    DirectoryCursor entries = new DirectoryCursor(client.directory(parent.inode)::readdir);
    for (var entry = entries.next(); entry != null; entry = entries.next()) {
      if (entry.stat().isDirectory()) {
        pending.add(new Directory(entry.stat().inode(), parent.path + "/" + entry.name()));
      }
    }
  }
}
