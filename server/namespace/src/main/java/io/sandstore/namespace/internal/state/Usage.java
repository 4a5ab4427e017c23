package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;

/**
 * The space that inodes take in a quota, or a change of it.
 *
 * @param heldBytes {@code bytes} plus those of deleted files that are not yet reaped
 * @param heldFiles likewise, and also the parts of uploads
 */
public record Usage(long bytes, long files, long heldBytes, long heldFiles) {
  public static final Usage NONE = new Usage(0, 0, 0, 0);
  public static final Usage ONE_NAME = new Usage(0, 1, 0, 1);

  private static final long SATURATED = 2 * Limits.FILE_BYTES_MAX;

  static Usage of(Inode inode) {
    if (inode.has(Inode.EXEMPT)) {
      return NONE;
    }
    long bytes = inode.isRegular() ? inode.size() : 0;
    long files = inode.isDirectory() ? 1 : Math.max(1, inode.links());
    return inode.has(Inode.DELETED)
        ? new Usage(0, 0, bytes, files)
        : new Usage(bytes, files, bytes, files);
  }

  /** May overflow with sparse files, which subtracting them undoes. */
  public Usage plus(Usage other) {
    return new Usage(
        bytes + other.bytes,
        files + other.files,
        heldBytes + other.heldBytes,
        heldFiles + other.heldFiles);
  }

  public Usage negated() {
    return new Usage(-bytes, -files, -heldBytes, -heldFiles);
  }

  /** Returns a value to which the usage of an inode can be added without overflow. */
  Usage saturated() {
    return new Usage(saturate(bytes), files, saturate(heldBytes), heldFiles);
  }

  public static long saturate(long bytes) {
    return Math.clamp(bytes, -SATURATED, SATURATED);
  }
}
