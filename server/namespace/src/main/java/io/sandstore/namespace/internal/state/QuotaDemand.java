package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaRecord;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Sums what a command will add to each quota, so that it is rejected before it changes anything.
 */
public final class QuotaDemand {
  // Deleted files may hold as much again as the limit, and at least this much, until they are
  // reaped.
  public static final long DELETED_BYTES_MIN = 1L << 30;
  static final long DELETED_FILES_MIN = 50_000;

  private final QuotaTable quotas;
  private final Map<Long, Usage> changes = new TreeMap<>();

  public QuotaDemand(QuotaTable quotas) {
    this.quotas = quotas;
  }

  /** Adds the replacement of an inode. Null stands for one that does not exist. */
  public QuotaDemand change(@Nullable Inode before, @Nullable Inode after) {
    if (before != null) {
      add(before, quotas.usageOf(before).negated());
    }
    if (after != null) {
      add(after, quotas.usageOf(after));
    }
    return this;
  }

  /** Adds the removal of one name. */
  public void unlink(Inode inode) {
    change(inode, inode.unlinked());
  }

  public void add(Inode inode, Usage change) {
    if (quotas.isEnforced()) {
      merge(QuotaTable.idOfUser(inode.uid()), change);
      addToProjects(inode.project(), change);
    }
  }

  public void addToProjects(int innermost, Usage change) {
    quotas.projects(innermost).forEach(project -> merge(project.getId(), change));
  }

  private void merge(long id, Usage change) {
    changes.merge(id, change, (sum, more) -> sum.plus(more).saturated());
  }

  /**
   * Rejects growth beyond a limit, or into reserved space (EDQUOT). Usage that is above a limit
   * already may stay or shrink.
   */
  public void require() {
    changes.forEach(
        (id, change) -> {
          QuotaRecord quota = quotas.records.get(id);
          if (quota != null) {
            try {
              require(quota, quotas.usage(id), change);
              requireUnreserved(quota, change);
            } catch (Refused e) {
              quotas.exceeded.add(id);
              throw e;
            }
          }
        });
  }

  private void requireUnreserved(QuotaRecord quota, Usage change) {
    Usage reserved = quotas.reservations.in(quota.getId());
    if (!reserved.equals(Usage.NONE) && !fits(change, unreserved(quotas, quota))) {
      throw new Refused(
          Errno.EDQUOT,
          Reason.QUOTA_RESERVED,
          QuotaTable.name(quota),
          reserved.bytes(),
          reserved.files());
    }
  }

  private static boolean fits(Usage change, Usage free) {
    return change.bytes() <= free.bytes()
        && change.files() <= free.files()
        && change.heldBytes() <= free.heldBytes()
        && change.heldFiles() <= free.heldFiles();
  }

  /** Returns the space that is neither used nor reserved; {@code Long.MAX_VALUE} if unlimited. */
  public static Usage unreserved(QuotaTable quotas, QuotaRecord quota) {
    Usage taken = quotas.usage(quota.getId()).plus(quotas.reservations.in(quota.getId()));
    return new Usage(
        free(taken.bytes(), quota.getBytesMax()),
        free(taken.files(), quota.getFilesMax()),
        free(taken.heldBytes(), heldMax(quota.getBytesMax(), DELETED_BYTES_MIN)),
        free(taken.heldFiles(), heldMax(quota.getFilesMax(), DELETED_FILES_MIN)));
  }

  private static long free(long taken, long limit) {
    if (limit == 0) {
      return Long.MAX_VALUE;
    }
    return taken < 0 ? 0 : Math.max(0, limit - taken);
  }

  /** Rejects growth beyond twice a byte limit. */
  public void requireWithinTwice() {
    changes.forEach(
        (id, change) -> {
          QuotaRecord quota = quotas.records.get(id);
          if (quota != null) {
            requireRoom(
                quota,
                "bytes with uploads",
                quotas.usage(id).bytes(),
                change.bytes(),
                2 * quota.getBytesMax());
          }
        });
  }

  private static void require(QuotaRecord quota, Usage used, Usage change) {
    requireRoom(quota, "bytes", used.bytes(), change.bytes(), quota.getBytesMax());
    requireRoom(quota, "files", used.files(), change.files(), quota.getFilesMax());
    if (exceeds(
            used.heldBytes(), change.heldBytes(), heldMax(quota.getBytesMax(), DELETED_BYTES_MIN))
        || exceeds(
            used.heldFiles(),
            change.heldFiles(),
            heldMax(quota.getFilesMax(), DELETED_FILES_MIN))) {
      throw new Refused(Errno.EDQUOT, Reason.QUOTA_HELD_BY_DELETED, QuotaTable.name(quota));
    }
  }

  private static long heldMax(long limit, long deletedMin) {
    return limit == 0 ? 0 : limit + Math.max(limit, deletedMin);
  }

  public static void requireRoom(QuotaRecord quota, String unit, long used, long more, long limit) {
    if (exceeds(used, more, limit)) {
      throw new Refused(
          Errno.EDQUOT, Reason.QUOTA_EXCEEDED, QuotaTable.name(quota), used, limit, unit, more);
    }
  }

  private static boolean exceeds(long used, long more, long limit) {
    return limit != 0 && more > 0 && (used < 0 || more > limit - used);
  }
}
