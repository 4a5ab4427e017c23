package io.sandstore.mount;

import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.host.Clock;
import java.time.Duration;
import java.util.concurrent.locks.ReentrantLock;

/** The mount's record of the kernel's size and pages of one open file. Thread-safe. */
final class KernelFile {

  /**
   * Only a response can lower the kernel's size, and a notification would discard that response.
   * The calling thread gets this long to apply it.
   */
  private static final Duration SHRINK_TIME = Duration.ofMillis(50);

  /**
   * @param bytes an upper bound of the kernel's size
   * @param truncations how often it was lowered
   */
  record Size(long bytes, long truncations) {}

  /**
   * Lets concurrent callers share one drop of the pages. It is held while waiting for the kernel,
   * so requests for pages and truncations never take it.
   */
  final ReentrantLock dropping = new ReentrantLock();

  private final Clock clock;

  // Guarded by this, which is never held while waiting.
  private int handles;
  private int cachedHandles;
  private boolean filled;
  private Size size;
  private long shrunkVersion;
  private long shrinkEndNanos;
  private FileStat lastSent;
  private boolean permissionsChanged;

  KernelFile(FileStat stat, Clock clock) {
    this.clock = clock;
    this.size = new Size(stat.size(), 0);
    this.lastSent = stat;
    this.shrinkEndNanos = clock.nanos();
  }

  synchronized KernelFile addHandle(boolean cached) {
    handles++;
    cachedHandles += cached ? 1 : 0;
    filled |= cached; // Pages may remain from an earlier open.
    return this;
  }

  /** Returns true if it was the last. */
  synchronized boolean removeHandle(boolean cached) {
    cachedHandles -= cached ? 1 : 0;
    return --handles == 0;
  }

  synchronized boolean hasCachedHandles() {
    return cachedHandles > 0;
  }

  // --- Pages ---

  synchronized void setFilled() {
    filled = true;
  }

  /** Returns true if pages were filled since the last call. The caller holds {@link #dropping}. */
  synchronized boolean takeFilled() {
    boolean was = filled;
    filled = false;
    return was;
  }

  synchronized boolean mayHavePages() {
    return filled || dropping.isLocked();
  }

  /** A handle that bypasses the page cache still fills it through mmap and sendfile. */
  synchronized boolean usesPages() {
    return hasCachedHandles() || mayHavePages();
  }

  // --- Attributes ---

  synchronized Size size() {
    return size;
  }

  synchronized void extend(long bytes) {
    if (bytes > size.bytes) {
      size = new Size(bytes, size.truncations);
    }
  }

  /** Returns false if a truncation may have overtaken a size that was fetched after this one. */
  synchronized boolean extendUnlessTruncated(long bytes, Size before) {
    if (size.truncations != before.truncations) {
      return false;
    }
    extend(bytes);
    return true;
  }

  synchronized void truncate(long bytes) {
    size = new Size(bytes, size.truncations + 1);
  }

  /**
   * Returns true if a response with these attributes lowers the kernel's size, and records that.
   *
   * @param before the size before the attributes were fetched
   */
  synchronized boolean shrinksTo(InodeCache.Inode found, Size before) {
    long bytes = found.stat().size();
    if (bytes < before.bytes && bytes < size.bytes) {
      truncate(bytes);
      shrunkVersion = found.version();
      shrinkEndNanos = clock.nanos() + SHRINK_TIME.toNanos();
    }
    return bytes == size.bytes && found.version() == shrunkVersion && shrinkTimeLeft().isPositive();
  }

  synchronized Duration shrinkTimeLeft() {
    return Duration.ofNanos(shrinkEndNanos - clock.nanos());
  }

  synchronized void attributesSent(FileStat stat) {
    extend(stat.size());
    notePermissions(stat);
  }

  /** Returns true if the owner or the mode has changed since the last call. */
  synchronized boolean takePermissionsChanged(FileStat stat) {
    notePermissions(stat);
    boolean changed = permissionsChanged;
    permissionsChanged = false;
    return changed;
  }

  private void notePermissions(FileStat stat) {
    permissionsChanged |=
        stat.mode() != lastSent.mode()
            || stat.uid() != lastSent.uid()
            || stat.gid() != lastSent.gid();
    lastSent = stat;
  }
}
