package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.writeback.LossRecord.Victim;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Decides which calls fail because local changes were lost. Each affected user and each open
 * descriptor gets its own report. The {@link Journal}'s monitor guards it.
 */
final class LossReports {

  private static final long ROOT = 1;

  // Recorded in place of an inode, for the reports that a user gets about any loss.
  private static final long NEXT_CHANGE = -1;
  private static final long NEXT_DIRECTORY_SYNC = -2;

  private final Clock clock;
  private final LossRecord record;
  private final Deferral deferral;

  /** The inodes that lost changes, and the count of losses at that time. */
  private final SequencedMap<Long, Long> lostAt = new LinkedHashMap<>();

  private final AtomicLong count = new AtomicLong();
  private long countBeforePause;
  private @Nullable Deadline pausedUntil;
  private Errno errno = Errno.EIO;
  private String reason = "see the log of the previous process";

  LossReports(Clock clock, LossRecord record, Deferral deferral) {
    this.deferral = deferral;
    this.clock = clock;
    this.record = record;
  }

  /** Records that completed changes were not committed as they were made. */
  void add(List<Victim> affected, Errno cause, String why) {
    countBeforePause = isPaused() ? countBeforePause : count();
    count.incrementAndGet();
    pausedUntil = clock.deadline(deferral.pause);
    errno = cause == Errno.ENOSPC || cause == Errno.EDQUOT ? cause : Errno.EIO;
    reason = why;
    SequencedSet<Victim> victims = new LinkedHashSet<>(affected);
    for (int uid : victims.stream().map(Victim::uid).distinct().toList()) {
      for (long report : List.of(ROOT, NEXT_CHANGE, NEXT_DIRECTORY_SYNC)) {
        victims.addLast(new Victim(report, uid));
      }
    }
    for (Victim victim : victims) {
      if (deferral == Deferral.ALL) { // Otherwise only open handles can have relied on it.
        record.lose(victim);
      }
      lostAt.putLast(victim.inode(), count());
    }
    while (lostAt.size() > LossRecord.LOST_MAX) {
      lostAt.pollFirstEntry();
    }
  }

  boolean isPaused() {
    return pausedUntil != null && !pausedUntil.passed();
  }

  /** Returns how often changes were lost. Needs no lock. */
  long count() {
    return count.get();
  }

  /** Returns the error if the inode has lost changes since there were this many losses. */
  @Nullable PosixException since(long inode, long earlierCount) {
    return lostAt.getOrDefault(inode, 0L) > earlierCount ? error() : null;
  }

  /** Fails if the inode has just lost changes. */
  void requireIntact(long inode) throws PosixException {
    throwIf(isPaused() && since(inode, countBeforePause) != null);
  }

  /** Fails once after this user has lost a change. */
  void reportToChange(Credentials user) throws PosixException {
    throwIf(record.take(NEXT_CHANGE, user.getUid()));
  }

  /**
   * Fails as {@code WriteBack.Descriptor.sync} describes.
   *
   * @param user null stands for all users
   * @param earlierCount the losses that the descriptor has seen
   */
  void reportToSync(@Nullable Credentials user, long inode, boolean isDirectory, long earlierCount)
      throws PosixException {
    boolean first = record.markSeen(inode);
    boolean own = take(inode, user);
    boolean elsewhere = isDirectory && inode != ROOT && take(NEXT_DIRECTORY_SYNC, user);
    throwIf(first || own || elsewhere || since(inode, earlierCount) != null);
  }

  /**
   * Fails as a sync of the root does, and forgets the files, whose numbers a new cluster reuses.
   */
  void reportToClose() throws PosixException {
    record.lostInodes().stream().filter(inode -> inode > ROOT).forEach(record::takeAll);
    throwIf(record.takeAll(ROOT));
  }

  private boolean take(long inode, @Nullable Credentials user) {
    return user == null ? record.takeAll(inode) : record.take(inode, user.getUid());
  }

  private void throwIf(boolean lost) throws PosixException {
    if (lost) {
      throw error();
    }
  }

  private PosixException error() {
    return new PosixException(errno, "earlier operations were not committed: " + reason);
  }
}
