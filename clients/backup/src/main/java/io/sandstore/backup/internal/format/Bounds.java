package io.sandstore.backup.internal.format;

import io.sandstore.backup.DamagedBackupException;

/** The limits and errors for names and ranges that are read from a repository. */
public final class Bounds {
  /** The largest block that a cluster stores. */
  public static final int BLOCK_BYTES_MAX = 4 << 20;

  private Bounds() {}

  public static boolean fits(long offset, int length, long size) {
    return offset >= 0 && length >= 0 && length <= size && offset <= size - length;
  }

  static DamagedBackupException unsafe(String file) {
    return new DamagedBackupException(file, "contains unsafe path names");
  }

  static DamagedBackupException invalid(String file) {
    return new DamagedBackupException(file, "has an invalid block location or directory");
  }
}
