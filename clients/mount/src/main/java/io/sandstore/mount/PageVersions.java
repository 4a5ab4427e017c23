package io.sandstore.mount;

import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.LongUnaryOperator;

/**
 * Remembers what the kernel has of each file, also while it is closed: pages of some version, or no
 * page and a known size. Such an unread file needs no notification when it is first opened, which
 * is every open of a first epoch. Thread-safe.
 *
 * <p>Files share a fixed number of slots. A slot never becomes unused again, so a file that was
 * displaced is never taken for unread.
 */
final class PageVersions {

  /** Inodes are numbered consecutively, so this many files do not displace each other. 8 MiB. */
  static final int SLOTS = 1 << 20;

  private static final long UNUSED = 0;
  private static final long UNKNOWN = 1;

  /** An unread file's slot has its size in these bits, and its {@link #tag} above them. */
  private static final long SIZE_MASK = (1L << 40) - 1;

  /** Otherwise a slot has a version, which is a hash that includes the inode's number. */
  private final AtomicLongArray slots = new AtomicLongArray(SLOTS);

  /** Returns true if no page of the file is older than this version. */
  boolean has(long inode, long version) {
    return version != 0 && slots.get(slot(inode)) == version;
  }

  /** Records that the pages were dropped. The version is 0 if it is not known. */
  void dropped(long inode, long version) {
    slots.set(slot(inode), version == 0 ? UNKNOWN : version);
  }

  /** Records a version, if the kernel has no page of the file and knows this size. */
  boolean setIfUnread(long inode, long size, long version) {
    long unread = unread(inode, size);
    return version != 0 && unread != UNKNOWN && slots.compareAndSet(slot(inode), unread, version);
  }

  /** A response has this size. If two differ, the kernel may keep either. */
  void sizeSent(long inode, long size) {
    slots.compareAndSet(slot(inode), UNUSED, unread(inode, size));
    ifUnread(inode, known -> known == size ? unread(inode, size) : UNKNOWN);
  }

  /** A local write makes the kernel's size at least this large. */
  void extended(long inode, long size) {
    ifUnread(inode, known -> unread(inode, Math.max(known, size)));
  }

  /** The kernel gets pages of the file, or lowers its size. */
  void touched(long inode) {
    ifUnread(inode, _ -> UNKNOWN);
  }

  /** An earlier process served the kernel, which may therefore have pages of any file. */
  void distrustAll() {
    for (int slot = 0; slot < SLOTS; slot++) {
      slots.set(slot, UNKNOWN);
    }
  }

  private void ifUnread(long inode, LongUnaryOperator fromSize) {
    long tag = tag(inode);
    slots.updateAndGet(
        slot(inode),
        now -> (now & ~SIZE_MASK) == tag ? fromSize.applyAsLong(now & SIZE_MASK) : now);
  }

  private static long unread(long inode, long size) {
    return size > SIZE_MASK ? UNKNOWN : tag(inode) | size;
  }

  /** Tells apart the files of a slot. */
  private static long tag(long inode) {
    return (inode * 0x9E3779B97F4A7C15L | Long.MIN_VALUE) & ~SIZE_MASK;
  }

  private static int slot(long inode) {
    return (int) inode & (SLOTS - 1);
  }
}
