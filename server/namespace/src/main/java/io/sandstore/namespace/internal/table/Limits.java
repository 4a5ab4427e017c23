package io.sandstore.namespace.internal.table;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;

/** Size limits of files, commands and credentials. All members must agree on them. */
public final class Limits {

  /** Maximum file size, low enough that offset arithmetic cannot overflow. */
  public static final long FILE_BYTES_MAX = 1L << 60;

  /** Maximum size of a write whose data is stored in the log entry itself. */
  public static final int INLINE_BYTES_MAX = 64 << 10;

  /** How far a client may backdate a write or a step, in milliseconds. */
  public static final long BACKDATED_MS_MAX = 10_000;

  /** Maximum number of extents that one {@code Merge} command replaces. */
  public static final int MERGE_PIECES_MAX = 1000;

  /** Maximum number of moves in one {@code Compact} command. */
  public static final int COMPACT_MOVES_MAX = 1000;

  /** Maximum number of extents that one {@code CopyRange} command copies. */
  public static final int COPIED_EXTENTS_MAX = 4096;

  /** Maximum number of ranges in one {@code LookupRanges} query. */
  public static final int LOOKUP_RANGES_MAX = 256;

  /** Maximum number of files that one command publishes atomically. */
  static final int ATOMIC_STEPS_MAX = 1024;

  /** Files that one {@code Evict} may name. */
  public static final int EVICTED_MAX = 1000;

  /** Extended attributes that one {@code Publish} may bring. */
  public static final int PUBLISHED_XATTRS_MAX = 16;

  /** The blocks of a published file. Their total length fits in an int. */
  public static final int PUBLISHED_EXTENTS_MAX = 256;

  /** Steps of one {@code Compound}. */
  public static final int STEPS_MAX = 512;

  /** Maximum number of entries in a tree that one command walks, while all others wait. */
  public static final int TREE_ENTRIES_MAX = 100_000;

  /** Maximum number of supplementary groups of a caller. */
  static final int GROUPS_MAX = 1024;

  /** The uid or gid that POSIX reserves to mean "none". */
  private static final int NO_ID = -1;

  private Limits() {}

  /** Rejects credentials with too many groups or a reserved id (EINVAL). */
  public static void check(Credentials credentials) {
    checkCount("groups", credentials.getGroupsCount(), 0, GROUPS_MAX);
    boolean reserved =
        credentials.getUid() == NO_ID
            || credentials.getGid() == NO_ID
            || credentials.getGroupsList().contains(NO_ID);
    if (reserved) {
      throw new Refused(Errno.EINVAL, Reason.NO_SUCH_OWNER, Integer.toUnsignedString(NO_ID));
    }
  }

  /** Rejects a count outside the inclusive range (EINVAL). */
  public static void checkCount(String what, int count, int min, int max) {
    if (count < min || count > max) {
      throw new Refused(
          Errno.EINVAL, Reason.COUNT_OUT_OF_RANGE, what, Integer.toUnsignedString(count), min, max);
    }
  }

  /**
   * A range of a file that a file can have.
   *
   * @throws Refused EINVAL if a part is negative, EFBIG if it ends beyond the longest file
   */
  public static void checkRange(long offset, long length) {
    if (offset < 0 || length < 0) {
      throw new Refused(Errno.EINVAL, Reason.RANGE_NEGATIVE);
    }
    if (offset > FILE_BYTES_MAX - length) {
      throw new Refused(Errno.EFBIG, Reason.RANGE_TOO_LARGE);
    }
  }

  /** Returns how many steps a compound command may have. */
  public static int stepsMax(Compound op) {
    return op.getAtomic() ? ATOMIC_STEPS_MAX : STEPS_MAX;
  }
}
