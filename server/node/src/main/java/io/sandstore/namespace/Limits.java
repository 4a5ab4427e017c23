package io.sandstore.namespace;

import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;

/** Size limits of files, commands and credentials. All members must agree on them. */
final class Limits {

  /** Maximum file size, low enough that offset arithmetic cannot overflow. */
  static final long FILE_BYTES_MAX = 1L << 60;

  /** Maximum size of a write whose data is stored in the log entry itself. */
  static final int INLINE_BYTES_MAX = 64 << 10;

  /** Maximum number of extents that one {@code Merge} command replaces. */
  static final int MERGE_PIECES_MAX = 1000;

  /** Maximum number of moves in one {@code Compact} command. */
  static final int COMPACT_MOVES_MAX = 1000;

  /** Maximum number of extents that one {@code CopyRange} command copies. */
  static final int COPIED_EXTENTS_MAX = 4096;

  /** Maximum number of ranges in one {@code LookupRanges} query. */
  static final int LOOKUP_RANGES_MAX = 256;

  /** Maximum number of files that one command publishes atomically. */
  static final int ATOMIC_STEPS_MAX = 1024;

  /** Maximum number of supplementary groups of a caller. */
  static final int GROUPS_MAX = 1024;

  /** The uid or gid that POSIX reserves to mean "none". */
  private static final int NO_ID = -1;

  private Limits() {}

  /** Rejects credentials with too many groups or a reserved id (EINVAL). */
  static void check(Credentials credentials) {
    checkCount("groups", credentials.getGroupsCount(), 0, GROUPS_MAX);
    boolean reserved =
        credentials.getUid() == NO_ID
            || credentials.getGid() == NO_ID
            || credentials.getGroupsList().contains(NO_ID);
    if (reserved) {
      throw new Refused(Errno.EINVAL, "no such user or group: " + Integer.toUnsignedString(NO_ID));
    }
  }

  /** Rejects a count outside the inclusive range (EINVAL). */
  static void checkCount(String what, int count, int min, int max) {
    if (count < min || count > max) {
      throw new Refused(
          Errno.EINVAL,
          "%s: %s, must be %d to %d".formatted(what, Integer.toUnsignedString(count), min, max));
    }
  }
}
