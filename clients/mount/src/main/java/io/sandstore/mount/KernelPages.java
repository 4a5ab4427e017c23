package io.sandstore.mount;

import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.mount.internal.files.UnflushedWrites;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Keeps the kernel's pages and sizes of open files coherent. It remembers which version of a file
 * the pages are from, and drops them when an open, a direct read or a request for attributes finds
 * another. The kernel requests expired attributes before each cached read. Thread-safe.
 *
 * <p>A larger size is sent as a notification, after the pages are dropped. A response is not
 * enough: the kernel discards all but one of several that overlap, and it shows the new size before
 * it drops the last page, which ends in zeros.
 */
final class KernelPages {

  /** How often to fetch attributes that truncations keep overtaking. */
  private static final int ATTEMPTS = 3;

  private final NodeIds ids;
  private final KernelNotifier notifier;
  private final InodeCache inodes;
  private final PageVersions versions = new PageVersions();
  private final Map<Long, KernelFile> open = new ConcurrentHashMap<>();

  KernelPages(NodeIds ids, KernelNotifier notifier, InodeCache inodes) {
    this.ids = ids;
    this.notifier = notifier;
    this.inodes = inodes;
  }

  // --- Recording. These methods never wait. ---

  /**
   * @param cached whether the handle's reads and writes use the page cache
   */
  void opened(FileStat stat, boolean cached) {
    open.compute(
        stat.inode(),
        (_, file) ->
            (file == null ? new KernelFile(stat, inodes.clock()) : file).addHandle(cached));
  }

  void closed(long inode, boolean cached) {
    open.computeIfPresent(inode, (_, file) -> file.removeHandle(cached) ? null : file);
  }

  /** An earlier process served the kernel. */
  void takenOver() {
    versions.distrustAll();
  }

  /** An earlier process opened the file, so the kernel may have any pages and any size. */
  void inherited(long inode) {
    filled(inode);
    extended(inode, Long.MAX_VALUE);
  }

  /** The kernel reads or writes pages. Call this before fetching their data. */
  void filled(long inode) {
    versions.touched(inode);
    ifOpen(inode, KernelFile::setFilled);
  }

  /** A local write makes the kernel's size at least this large. */
  void extended(long inode, long size) {
    versions.extended(inode, size);
    ifOpen(inode, file -> file.extend(size));
  }

  /** A local call sets the kernel's size. */
  void truncated(long inode, long size) {
    versions.touched(inode);
    ifOpen(inode, file -> file.truncate(size));
  }

  private void ifOpen(long inode, Consumer<KernelFile> action) {
    KernelFile file = open.get(inode);
    if (file != null) {
      action.accept(file);
    }
  }

  /** Returns false if the kernel must request the attributes again before it reads. */
  boolean attributesSent(FileStat stat, long version) {
    versions.sizeSent(stat.inode(), stat.size());
    KernelFile file = open.get(stat.inode());
    if (file == null) {
      return true;
    }
    file.attributesSent(stat);
    return file.size().bytes() == stat.size()
        && (!file.usesPages() || versions.has(stat.inode(), version));
  }

  /**
   * Returns true if a lookup with this result must use {@link #stat}. A new owner or mode goes
   * first, because the kernel checks a chmod against the lookup's response.
   */
  boolean lookupExtends(FileStat stat) {
    KernelFile file = open.get(stat.inode());
    return file != null && !file.takePermissionsChanged(stat) && stat.size() > file.size().bytes();
  }

  // --- Updating. These methods wait as KernelNotifier.dropPages does. ---

  /** Returns an inode's attributes for a response, after updating the kernel's pages and size. */
  InodeCache.Inode stat(long inode, UnflushedWrites local) throws IOException {
    KernelFile file = open.get(inode);
    if (file == null) {
      return local.over(inode, () -> inodes.stat(inode));
    }
    for (int attempt = 1; ; attempt++) {
      KernelFile.Size before = file.size();
      InodeCache.Inode found = local.over(inode, () -> fetch(inode, file));
      // The kernel drops the pages by itself when a response lowers the size.
      if (file.shrinksTo(found, before)
          || isCurrent(found, before)
          || update(file, found, before)
          || attempt == ATTEMPTS) {
        return found;
      }
    }
  }

  /**
   * Updates the kernel's pages and size during an open or a direct read.
   *
   * @param size the size that the request has found
   * @param beforeWait releases everything that the request holds
   */
  void validate(long inode, long size, UnflushedWrites local, Runnable beforeWait)
      throws IOException {
    KernelFile file = open.get(inode);
    if (file == null || (!file.usesPages() && size <= file.size().bytes())) {
      return;
    }
    KernelFile.Size before = file.size();
    InodeCache.Inode found = local.over(inode, () -> fetch(inode, file));
    if (!isCurrent(found, before)
        && !versions.setIfUnread(inode, found.stat().size(), found.version())) {
      beforeWait.run();
      update(file, found, before);
    }
  }

  /**
   * Drops the pages that a direct write has outdated, before the kernel raises the file's size. A
   * reader would otherwise find zeros after the old end.
   *
   * @param beforeWait releases everything that the request holds
   */
  void writtenDirectly(long inode, Runnable beforeWait) {
    KernelFile file = open.get(inode);
    if (file == null || !file.hasCachedHandles() || !file.mayHavePages()) {
      return;
    }
    beforeWait.run();
    file.dropping.lock();
    try {
      if (file.takeFilled()) {
        notifier.dropPages(ids.node(inode), () -> 0);
      }
    } finally {
      file.dropping.unlock();
    }
  }

  /** A version costs the whole layout, so it is fetched only for a file that uses pages. */
  private InodeCache.Inode fetch(long inode, KernelFile file) throws IOException {
    try {
      return file.usesPages() ? inodes.statWithVersion(inode) : inodes.stat(inode);
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      return inodes.stat(inode); // A user has lost the right to read it, but may still stat it.
    }
  }

  private boolean isCurrent(InodeCache.Inode found, KernelFile.Size before) {
    return found.version() == 0
        ? found.stat().size() <= before.bytes()
        : versions.has(found.stat().inode(), found.version());
  }

  /** Returns false if only the pages were dropped, because a truncation intervened. */
  private boolean update(KernelFile file, InodeCache.Inode found, KernelFile.Size before)
      throws IOException {
    long inode = found.stat().inode();
    long size = found.stat().size();
    file.dropping.lock();
    try {
      if (isCurrent(found, before)) {
        return true;
      }
      Duration shrinking = file.shrinkTimeLeft();
      if (shrinking.isPositive()) {
        inodes.clock().sleep(shrinking);
      }
      file.takeFilled();
      notifier.dropPages(
          ids.node(inode), () -> file.extendUnlessTruncated(size, before) ? size : 0);
      boolean extended = file.size().truncations() == before.truncations();
      versions.dropped(inode, extended ? found.version() : 0);
      return extended;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new KernelException(KernelException.EINTR, "interrupted");
    } finally {
      file.dropping.unlock();
    }
  }
}
