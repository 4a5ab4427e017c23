package io.sandstore.raft;

/**
 * Who may write a snapshot: one member at a time, the leader last. A turn is a lease. Who wants one
 * asks, and asks again for as long as it writes; the leader gives it to nobody else until that long
 * after the last question that the turn is over by any clock. So nobody has to say that it is done,
 * and messages may come late or not at all.
 */
final class SnapshotTurns {

  private final long self;
  private final long leaseNanos;
  private long holder;
  private long heldUntil;
  private long othersAskedAt;

  /**
   * @param at the leader's first moment: an earlier one may have given a turn until now
   */
  SnapshotTurns(long self, Timing timing, long at) {
    this.self = self;
    this.leaseNanos = timing.startNanos(); // no member's turn is longer, whatever it is set to
    this.heldUntil = at + leaseNanos;
    this.othersAskedAt = at;
  }

  /**
   * Gives a member a turn, or more time, or neither.
   *
   * @param since it wants one; the others, which hear of the same entries later, have a lease's
   *     time to ask before the leader takes its own
   */
  boolean give(long id, long since, long at) {
    if (id != self) {
      othersAskedAt = at;
    }
    boolean last = id != self || at - Math.max(since, othersAskedAt) >= leaseNanos;
    if (id != holder && !(last && at - heldUntil >= 0)) {
      return false;
    }
    holder = id;
    heldUntil = at + leaseNanos;
    return true;
  }

  /** Until when the leader itself has a turn. */
  long ownUntil() {
    return holder == self ? heldUntil : Long.MIN_VALUE;
  }
}
