package io.sandstore.mount.internal.nfs;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;

/**
 * Resolves "..", which the cluster's paths do not allow. It remembers where it saw each directory,
 * and searches from the root after a restart or a move by another client. Thread-safe.
 */
final class Parents {

  private static final int DIRECTORIES_MAX = 1 << 15;

  /** The most pages of listings that one search reads. */
  private static final int SEARCH_PAGES_MAX = 1000;

  private final Export export;
  private final Names names;
  private final LruMap<Long, Names.Entry> entries = new LruMap<>(DIRECTORIES_MAX);

  Parents(Export export, Names names) {
    this.export = export;
    this.names = names;
  }

  /** Records that an entry names a file, if that is a directory. */
  void seen(Names.Entry entry, FileStat file) {
    if (file.isDirectory()) {
      entries.put(file.inode(), entry);
    }
  }

  /** Returns the last known parent, or else the directory itself. Sends no request. */
  long guess(long directory) {
    return entries.get(directory).map(Names.Entry::directory).orElse(directory);
  }

  /**
   * Returns a directory's parent. The root is its own.
   *
   * @throws NfsException STALE if the search does not find the directory
   */
  long of(long directory) throws IOException {
    if (directory == FileHandles.ROOT) {
      return directory;
    }
    Optional<Names.Entry> known = entries.get(directory);
    return known.isPresent() && stillNames(known.get(), directory)
        ? known.get().directory()
        : search(directory);
  }

  private boolean stillNames(Names.Entry entry, long directory) throws IOException {
    try {
      return names.find(entry).filter(file -> file.inode() == directory).isPresent();
    } catch (PosixException e) {
      requireUnreachable(e);
      return false;
    }
  }

  /** Searches breadth first. */
  private long search(long wanted) throws IOException {
    record Page(long directory, String after) {}
    Deque<Page> pending = new ArrayDeque<>(List.of(new Page(FileHandles.ROOT, "")));
    for (int pages = 0; pages < SEARCH_PAGES_MAX && !pending.isEmpty(); pages++) {
      Page page = pending.removeFirst();
      DirectoryPage listed = list(page.directory(), page.after());
      for (DirectoryPage.Entry entry : listed.entries()) {
        seen(new Names.Entry(page.directory(), entry.name()), entry.stat());
        if (entry.stat().inode() == wanted) {
          return page.directory();
        }
        if (entry.stat().isDirectory() && pending.size() < SEARCH_PAGES_MAX) {
          pending.addLast(new Page(entry.stat().inode(), ""));
        }
      }
      if (listed.more()) {
        pending.addLast(new Page(page.directory(), listed.entries().getLast().name()));
      }
    }
    throw new NfsException(Status.STALE, "cannot find the parent of directory " + wanted);
  }

  private DirectoryPage list(long directory, String after) throws IOException {
    try {
      return export.inodes().list(export.caller(), directory, after);
    } catch (PosixException e) {
      requireUnreachable(e);
      return new DirectoryPage(List.of(), false);
    }
  }

  /** Rethrows an error unless it means that a directory is removed or off limits. */
  private static void requireUnreachable(PosixException e) throws PosixException {
    if (e.errno() != Errno.ESTALE && e.errno() != Errno.EACCES) {
      throw e;
    }
  }
}
