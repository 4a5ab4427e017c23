package io.sandstore.mount;

import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Keeps the kernel's page cache coherent. It remembers which version of a file the pages are from,
 * and drops them when the file is opened, or its attributes are fetched, with another version. The
 * kernel fetches expired attributes before each read. Thread-safe.
 */
final class KernelPages {

  /** Inodes are numbered consecutively, so this many files do not displace each other. 8 MiB. */
  private static final int VERSIONS = 1 << 20;

  /**
   * @param size the size that the kernel has
   */
  private record Open(int handles, long size) {}

  private final NodeIds ids;
  private final KernelNotifier notifier;

  /** No page of a file is older than its version here. A version includes the inode's number. */
  private final AtomicLongArray versions = new AtomicLongArray(VERSIONS);

  /** The files that are open through the page cache. */
  private final Map<Long, Open> open = new ConcurrentHashMap<>();

  KernelPages(NodeIds ids, KernelNotifier notifier) {
    this.ids = ids;
    this.notifier = notifier;
  }

  void opened(long inode, long size) {
    open.merge(inode, new Open(1, size), (before, _) -> new Open(before.handles + 1, before.size));
  }

  void closed(long inode) {
    open.computeIfPresent(
        inode, (_, was) -> was.handles == 1 ? null : new Open(was.handles - 1, was.size));
  }

  /** A local write has made the kernel's size at least this large. */
  void extended(long inode, long size) {
    open.computeIfPresent(inode, (_, was) -> new Open(was.handles, Math.max(was.size, size)));
  }

  /**
   * Drops the pages that a direct write has outdated, before the kernel raises the file's size. A
   * reader would otherwise find zeros behind the old end.
   */
  void writtenDirectly(long inode) {
    if (isOpen(inode)) {
      notifier.invalidate(ids.node(inode), true);
    }
  }

  boolean isOpen(long inode) {
    return open.containsKey(inode);
  }

  /** Drops the file's pages unless they are from this version. */
  void validate(InodeCache.Inode file) {
    long inode = file.stat().inode();
    if (versions.get(slot(inode)) != file.version()) {
      notifier.invalidate(ids.node(inode), true);
      versions.set(slot(inode), file.version());
    }
  }

  /**
   * As {@link #validate}, while the kernel waits for the file's attributes. A notification would
   * make it discard a new size. In that case it drops the pages by itself.
   */
  void validateForAttributes(InodeCache.Inode file) {
    Open known = open.get(file.stat().inode());
    if (known != null && known.size == file.stat().size()) {
      validate(file);
    }
  }

  /** Records the size. Returns false if a read could find pages from before this version. */
  boolean attributesSent(FileStat stat, long version) {
    Open known =
        open.computeIfPresent(stat.inode(), (_, was) -> new Open(was.handles, stat.size()));
    return known == null || (version != 0 && versions.get(slot(stat.inode())) == version);
  }

  private static int slot(long inode) {
    return (int) inode & (VERSIONS - 1);
  }
}
