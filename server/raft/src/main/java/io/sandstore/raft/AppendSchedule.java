package io.sandstore.raft;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/**
 * Decides when a leader sends new commands to each member. A commit needs only a majority, so the
 * fastest voters that complete one get each command at once, as do learners that are catching up.
 * The spare voters and the storage members get batches, each with one append and one fsync.
 */
final class AppendSchedule {

  /** Well below the lag at which a member no longer counts as caught up. */
  private static final int BATCH_ENTRIES_MAX = 16;

  private static final int BATCH_BYTES_MAX = 256 << 10;

  /** If nothing commits for this long, the spare voters get all entries. */
  private static final Duration HEDGE_DELAY = Duration.ofMillis(5);

  private final long self;
  private final RaftLog log;
  private final Membership membership;

  /** The other voters that form a majority with this member. */
  private final Set<Long> quorum = new LinkedHashSet<>();

  private long batchEnd;
  private long batchBytes;
  private long hedgeEnd;
  private long hedgeAt = Long.MAX_VALUE;
  private long lastCommit;

  AppendSchedule(long self, RaftLog log, Membership membership) {
    this.self = self;
    this.log = log;
    this.membership = membership;
  }

  /** Returns the last index that a member should have been sent by now. */
  long due(long id) {
    if (membership.isStorage(id)) {
      return batchEnd;
    }
    return isSpare(id) ? Math.max(batchEnd, hedgeEnd) : log.lastIndex();
  }

  private boolean isSpare(long id) {
    return membership.isVoter(id) && !quorum.contains(id);
  }

  /** Counts commands that were just appended, and ends the batch if it is full. */
  void appended(long bytes) {
    batchBytes += bytes;
    if (log.lastIndex() - batchEnd >= BATCH_ENTRIES_MAX || batchBytes >= BATCH_BYTES_MAX) {
      endBatch();
    }
  }

  /** Makes all entries due for all members. */
  void endBatch() {
    batchEnd = log.lastIndex();
    batchBytes = 0;
  }

  /** Chooses a quorum among the current voters. The next batch corrects a bad choice. */
  void membersChanged() {
    int majority = membership.voters().size() / 2 + 1;
    quorum.clear();
    membership.voters().stream()
        .filter(id -> id != self)
        .limit(membership.isVoter(self) ? majority - 1 : majority)
        .forEach(quorum::add);
  }

  /** A spare voter that has overtaken a member of the quorum replaces the slowest one. */
  void acknowledged(long id, LongUnaryOperator match) {
    if (!isSpare(id)) {
      return;
    }
    long slowest = id;
    for (long voter : quorum) {
      slowest = match.applyAsLong(voter) < match.applyAsLong(slowest) ? voter : slowest;
    }
    if (quorum.remove(slowest)) {
      quorum.add(id);
    }
  }

  /** Returns when {@link #hedge} must be called at the latest. */
  long wakeAt() {
    return hedgeAt;
  }

  /** Returns true if commits have stalled, which makes all entries due for the spare voters. */
  boolean hedge(long commit, long at) {
    boolean progressed = commit > lastCommit;
    lastCommit = commit;
    if (Math.max(commit, Math.max(batchEnd, hedgeEnd)) >= log.lastIndex()) {
      hedgeAt = Long.MAX_VALUE;
    } else if (progressed || hedgeAt == Long.MAX_VALUE) {
      hedgeAt = at + HEDGE_DELAY.toNanos();
    } else if (at - hedgeAt >= 0) {
      hedgeAt = Long.MAX_VALUE;
      hedgeEnd = log.lastIndex();
      return true;
    }
    return false;
  }
}
