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
public final class Walk {

  /**
   * @param path for people: it may be longer than the cluster takes
   * @param name by which it is reached from {@code parent}
   * @param depth 0 for what was named
   */
  public record Found(String path, SandDirectory parent, String name, FileStat stat, int depth) {}

  interface Visitor {
    void visit(Found found) throws IOException;
  }

  /** How {@link #explore} continues after an entry. */
  public enum Step {
    /** With the entry's contents, if it is a directory. */
    ENTER,
    SKIP,
    STOP
  }

  /** A visitor that steers the walk. */
  public interface Explorer {
    Step visit(Found found) throws IOException;
  }

  /**
   * How {@link #explore} ended.
   *
   * @param unreadable the number of directories that the caller may not list
   */
  public record Coverage(boolean stopped, int unreadable) {}

  private Walk() {}

  /** Visits what is below a directory, parents first, and skips unreadable subdirectories. */
  public static Coverage explore(SandstoreClient client, String path, Explorer explorer)
      throws IOException {
    SandDirectory top = client.openDirectory(path);
    ArrayDeque<Level> levels = new ArrayDeque<>();
    levels.push(Level.inside(client, new Found(path, top, path, top.stat(""), 0)));
    int unreadable = 0;
    while (!levels.isEmpty()) {
      Optional<Found> next = Optional.empty();
      try {
        next = levels.getFirst().next();
      } catch (PosixException e) {
        if (e.errno() != Errno.EACCES || levels.size() == 1) {
          throw e;
        }
        unreadable++;
      }
      if (next.isEmpty()) {
        levels.pop();
        continue;
      }
      Step step = explorer.visit(next.get());
      if (step == Step.STOP) {
        return new Coverage(true, unreadable);
      }
      if (step == Step.ENTER && next.get().stat.isDirectory()) {
        levels.push(Level.inside(client, next.get()));
      }
    }
    return new Coverage(false, unreadable);
  }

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
    static Level inside(SandstoreClient client, Found found) {
      SandDirectory directory = client.directory(found.stat.inode());
      return new Level(found, directory, new DirectoryCursor(directory::readdir), true);
    }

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
