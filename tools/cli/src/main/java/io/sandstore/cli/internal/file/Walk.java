package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Optional;

/**
 * Goes through trees of the cluster, of any depth, in the order of names; links are not followed.
 */
final class Walk {

  /**
   * @param path for people: it may be longer than the cluster takes
   * @param name by which it is reached from {@code parent}
   * @param depth 0 for what was named
   */
  record Found(String path, SandDirectory parent, String name, FileStat stat, int depth) {}

  interface Visitor {
    void visit(Found found) throws IOException;
  }

  private Walk() {}

  /**
   * Visits a path and what is below it.
   *
   * @param path absolute
   * @param maxDepth how many levels below it
   * @param contentsFirst directories after what is in them, which may go while they are visited
   */
  static void below(
      SandstoreClient client, String path, int maxDepth, boolean contentsFirst, Visitor visitor)
      throws IOException {
    ArrayDeque<Level> levels = new ArrayDeque<>();
    FileStat top = client.lstat(path);
    // An absolute path leads to the same place from wherever.
    Optional<Found> next =
        Optional.of(new Found(path, client.directory(top.inode()), path, top, 0));
    while (next.isPresent() || !levels.isEmpty()) {
      if (next.isPresent()) {
        Found found = next.get();
        if (!contentsFirst) {
          visitor.visit(found);
        }
        boolean enter =
            found.stat.isDirectory() && found.depth < maxDepth && !System.out.checkError();
        SandDirectory directory = client.directory(found.stat.inode());
        levels.push(new Level(found, directory, new DirectoryCursor(directory::readdir), enter));
      } else {
        Found done = levels.pop().found;
        if (contentsFirst) {
          visitor.visit(done);
        }
      }
      next = levels.isEmpty() ? Optional.empty() : levels.getFirst().next();
    }
  }

  /** An entry on the way down, and the position in it if it is entered. */
  private record Level(
      Found found, SandDirectory directory, DirectoryCursor entries, boolean enter) {
    Optional<Found> next() throws IOException {
      try {
        return enter ? Optional.ofNullable(entries.next()).map(this::child) : Optional.empty();
      } catch (PosixException e) {
        if (e.errno() != Errno.ESTALE || found.depth == 0) {
          throw new PosixException(e.errno(), found.path + ": " + e.getMessage());
        }
        return Optional.empty(); // It was removed during the walk.
      }
    }

    private Found child(DirectoryPage.Entry entry) {
      String path = ClusterFiles.join(found.path, entry.name());
      return new Found(path, directory, entry.name(), entry.stat(), found.depth + 1);
    }
  }
}
