package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Iterator;
import java.util.Optional;

/**
 * Goes through trees of the cluster, of any depth, in the order of names; links are not followed.
 */
final class Walk {

  private static final int PAGE = 1000;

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
        levels.push(new Level(found, client.directory(found.stat.inode()), enter));
      } else {
        Found done = levels.pop().found;
        if (contentsFirst) {
          visitor.visit(done);
        }
      }
      next = levels.isEmpty() ? Optional.empty() : levels.getFirst().next();
    }
  }

  /** Something on the way down, and one page of what is in it. */
  private static final class Level {
    private final Found found;
    private final SandDirectory directory;
    private Iterator<DirectoryPage.Entry> page = Collections.emptyIterator();
    private String after = "";
    private boolean more;

    Level(Found found, SandDirectory directory, boolean enter) {
      this.found = found;
      this.directory = directory;
      this.more = enter;
    }

    Optional<Found> next() throws IOException {
      if (!page.hasNext() && more) {
        turnPage();
      }
      if (!page.hasNext()) {
        return Optional.empty();
      }
      DirectoryPage.Entry entry = page.next();
      after = entry.name();
      return Optional.of(
          new Found(
              ClusterFiles.join(found.path, after),
              directory,
              after,
              entry.stat(),
              found.depth + 1));
    }

    private void turnPage() throws IOException {
      try {
        DirectoryPage read = directory.readdir(after, PAGE);
        page = read.entries().iterator();
        more = read.more();
      } catch (PosixException e) {
        if (e.errno() != Errno.ESTALE || found.depth == 0) { // else somebody removed it meanwhile
          throw new PosixException(e.errno(), found.path + ": " + e.getMessage());
        }
      }
    }
  }
}
