package io.sandstore.mcp;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** Walks a tree depth first in name order, without following links. Resumable; not thread-safe. */
final class TreeWalker {
  private static final int PAGE = 256;

  /** A file or directory. The path is relative to the top, whose own path is "". */
  record Entry(String path, FileStat stat) {}

  private record Level(String path, DirectoryCursor entries) {}

  private final SandstoreClient client;
  private final String top;
  private final Deque<Level> levels = new ArrayDeque<>();
  private Optional<Entry> first;
  private int skipped;

  /** Starts at a relative path, or after it if it no longer exists. */
  TreeWalker(Cluster cluster, String top, String start) throws IOException {
    this.client = cluster.client();
    this.top = top;
    String at = "";
    for (String name : Cluster.names(start)) {
      enter(at, name);
      at = Cluster.child(at, name);
    }
    first = cluster.find(Cluster.child(top, start)).map(found -> new Entry(start, found.stat()));
  }

  Optional<Entry> next() throws IOException {
    Optional<Entry> next = first.isPresent() ? first : advance();
    first = Optional.empty();
    next.filter(entry -> entry.stat().isDirectory()).ifPresent(entry -> enter(entry.path(), ""));
    return next;
  }

  /** Returns the number of directories that could not be listed. */
  int skipped() {
    return skipped;
  }

  private Optional<Entry> advance() throws IOException {
    while (!levels.isEmpty()) {
      Level level = levels.getLast();
      try {
        DirectoryPage.Entry entry = level.entries.next();
        if (entry != null) {
          return Optional.of(new Entry(Cluster.child(level.path, entry.name()), entry.stat()));
        }
      } catch (PosixException e) {
        if (level.path.isEmpty() || !isUnreadable(e)) {
          throw e;
        }
        skipped++;
      }
      levels.removeLast();
    }
    return Optional.empty();
  }

  private void enter(String path, String from) {
    DirectoryCursor.Pages pages =
        (after, _) ->
            client.readdir(Cluster.child(top, path), after.isEmpty() ? from : after, PAGE);
    levels.addLast(new Level(path, new DirectoryCursor(pages)));
  }

  /** Returns true for an error that concerns one entry and not the whole walk. */
  static boolean isUnreadable(PosixException failure) {
    return switch (failure.errno()) {
      case EACCES, ENOENT, ENOTDIR, EISDIR, ENAMETOOLONG -> true;
      default -> false;
    };
  }
}
