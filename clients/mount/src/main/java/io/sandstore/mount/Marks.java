package io.sandstore.mount;

import io.sandstore.client.SandFile;

/**
 * The kinds of handles that a mount opens for itself, as its successor finds them in {@link
 * SandFile#markedKind}. {@code OpenFile} has the kinds 1 and 2. An unknown kind is closed.
 */
final class Marks {
  /** Has the fcntl locks of the owner in its value. The detail is the open file last used. */
  static final long RANGE_LOCKS = 3;

  /** Records that the process in the detail relies on the locks of the handle in its value. */
  static final long CLAIM = 4;

  /** Reserves a file as shared memory. The detail is 1 if the reservation is exclusive. */
  static final long RESERVATION = 5;

  /** Keeps open a database whose shared memory is the inode in its value. */
  static final long DATABASE = 6;

  /** The same for the database's write-ahead log. */
  static final long WAL = 7;

  private static final int KIND_BITS = 8;

  private Marks() {}

  static void set(SandFile file, long kind, long detail, long value) {
    file.mark(kind | detail << KIND_BITS, value);
  }

  static long kind(SandFile file) {
    return file.markedKind() & ((1 << KIND_BITS) - 1);
  }

  static long detail(SandFile file) {
    return file.markedKind() >>> KIND_BITS;
  }
}
