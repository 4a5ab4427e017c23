package io.sandstore.raft;

import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.raft.BusyClock.Mark;

/**
 * Records the steps of an entry on the leader, and divides its commands' latency into stages. The
 * event loop writes it, and then hands it to the applier with the entry.
 */
final class CommitTimeline {

  private final Mark proposed;
  private Mark acknowledged;
  private Mark committed;

  /** The longer of the leader's write and that of the follower that completed the majority. */
  private long syncNanos;

  /** How long the entry waited for that follower's state machine. */
  private long followerApplyNanos;

  CommitTimeline(Mark proposed) {
    this.proposed = proposed;
    this.acknowledged = proposed;
    this.committed = proposed;
  }

  long proposedNanos() {
    return proposed.nanos();
  }

  void synced(long nanos) {
    syncNanos = Math.max(syncNanos, nanos);
  }

  /** Records the arrival of the reply that completed the majority. A sole voter gets none. */
  void acknowledged(Mark arrival, long followerSyncNanos, long followerApplyNanos) {
    acknowledged = arrival.nanos() < proposed.nanos() ? proposed : arrival;
    this.followerApplyNanos = followerApplyNanos;
    synced(followerSyncNanos);
  }

  /** Records that the entry goes to the applier. */
  void committed(Mark now) {
    committed = now;
  }

  /** Charges all but the time in which the command waited for an otherwise busy event loop. */
  void charge(RequestTimer timer, Mark asked, long appliedNanos) {
    long replicating = acknowledged.nanos() - proposed.nanos();
    long syncing = Math.min(replicating, syncNanos);
    long applying = Math.min(replicating - syncing, followerApplyNanos);
    chargeBusy(timer, asked, proposed);
    timer.charge(Stage.FSYNC, syncing);
    timer.charge(Stage.REPLICATION, replicating - syncing - applying);
    timer.charge(Stage.APPLY, applying);
    chargeBusy(timer, acknowledged, committed);
    timer.charge(Stage.APPLY, appliedNanos - committed.nanos());
  }

  private static void chargeBusy(RequestTimer timer, Mark from, Mark to) {
    timer.charge(Stage.FSYNC, to.syncing() - from.syncing());
    timer.charge(Stage.APPLY, to.applying() - from.applying());
  }
}
