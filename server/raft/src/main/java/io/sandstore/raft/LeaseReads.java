package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.internal.Suspends;
import java.io.IOException;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Makes reads linearizable: locally while the leader's lease holds, otherwise through a read
 * barrier. Also tracks how long clients rely on that lease. Thread-safe unless stated otherwise.
 */
final class LeaseReads {

  /**
   * The leader's lease as last published by the Raft thread.
   *
   * @param readableFrom index that must be applied before a local read
   */
  private record Lease(long untilNanos, long readableFrom, long term) {
    static final Lease NONE = new Lease(Long.MIN_VALUE, 0, 0);
  }

  private final Clock clock;
  private final Timing timing;
  private final long self;
  private final Transport transport;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final Applier applier;
  private final Suspends suspends;
  private final Map<Long, CompletableFuture<Long>> barriers = new ConcurrentHashMap<>();
  private final AtomicLong nextBarrier = new AtomicLong();

  /** The time until which a client may rely on this member's leadership. */
  private final AtomicLong promisedUntil = new AtomicLong(Long.MIN_VALUE);

  /** No promise is made before this time, because a leadership transfer was requested. */
  private volatile long suspendedUntil = Long.MIN_VALUE;

  private volatile Lease lease = Lease.NONE;
  private volatile boolean followerReads;

  LeaseReads(
      Clock clock,
      Timing timing,
      long self,
      Transport transport,
      RaftInbox inbox,
      RaftCore core,
      Applier applier) {
    this.clock = clock;
    this.timing = timing;
    this.self = self;
    this.transport = transport;
    this.inbox = inbox;
    this.core = core;
    this.applier = applier;
    this.suspends = new Suspends(clock, timing.leaseNanos(0));
  }

  void enableFollowerReads() {
    followerReads = true;
    core.expectFollowerReads(true);
  }

  boolean allowsFollowerReads() {
    return followerReads;
  }

  /**
   * Publishes the core's lease to other threads. Raft thread only.
   *
   * <p>Followers that serve reads go by the commit index. The leader must then apply up to that
   * index first, or it could return older data than a follower already has.
   */
  void publishLease() {
    suspends.check();
    long readableFrom =
        followerReads ? Math.max(core.termStart(), core.commit()) : core.termStart();
    lease = new Lease(core.leaseUntil(), readableFrom, core.term());
  }

  /** Ends local reads when the event loop exits. */
  void dropLease() {
    lease = Lease.NONE;
  }

  /** Returns true if the local state can be read now without contacting another member. */
  boolean mayReadAlone() {
    return mayReadAlone(lease);
  }

  private boolean mayReadAlone(Lease now) {
    // Order matters. While the lease holds, every acknowledged entry was either applied by this
    // leader before it was acknowledged, or precedes the first entry of this leader's term.
    return now.untilNanos > clock.nanos()
        && applier.applied() >= now.readableFrom
        && !suspends.isRecent();
  }

  /** Returns the time until which no other member can become leader, or empty if there is none. */
  OptionalLong promise() {
    Lease now = lease;
    long at = clock.nanos();
    // The lease of a single-member cluster never expires, so it needs an upper bound.
    long until = Math.min(now.untilNanos, at + timing.leaseNanos(0));
    if (suspendedUntil > at || !mayReadAlone(now)) {
      return OptionalLong.empty(); // Recording it would postpone a transfer indefinitely.
    }
    // Write promisedUntil, then read suspendedUntil. suspendPromises does the reverse, so at least
    // one of the two threads sees the other's write.
    promisedUntil.accumulateAndGet(until, Math::max);
    return suspendedUntil > at ? OptionalLong.empty() : OptionalLong.of(until);
  }

  /**
   * Suspends new promises for one election timeout.
   *
   * @return true if all earlier promises have expired, so that leadership may be transferred
   */
  boolean suspendPromises(long at) {
    suspendedUntil = at + timing.electionNanos();
    return promisedUntil.get() <= at;
  }

  /**
   * Replies to a follower's read-index request under the lease, without waking the Raft thread.
   *
   * @return false if the core must handle the request
   */
  boolean tryReply(Message.ReadIndex m, String from) {
    if (suspends.isRecent()) {
      return true; // The core would answer under its lease. The follower asks again.
    }
    Lease now = lease;
    if (m.to() != self || m.term() != now.term || !mayReadAlone(now)) {
      return false;
    }
    long index = applier.applied();
    transport.send(from, new Message.ReadIndexReply(self, m.from(), m.term(), m.question(), index));
    return true;
  }

  /** Waits until the local state includes every command acknowledged before this call. */
  void barrier(Deadline deadline) throws IOException, InterruptedException {
    if (mayReadAlone()) {
      return;
    }
    suspends.awaitTrust(); // The core also answers under its lease.
    long id = nextBarrier.incrementAndGet();
    CompletableFuture<Long> reached = new CompletableFuture<>();
    barriers.put(id, reached);
    try {
      inbox.submit(new RaftInbox.Barrier(id));
      applier.await(inbox.await(reached, deadline), deadline);
    } finally {
      barriers.remove(id);
    }
  }

  /** Passes a queued barrier to the core. Raft thread only. */
  void requestReadIndex(long id, long at) {
    if (followerReads) {
      core.readAnywhere(id, at);
    } else {
      core.read(id, at);
    }
  }

  /** Completes or fails the barriers that the core has resolved. */
  void resolveBarriers(Ready ready) {
    for (Ready.Read read : ready.reads()) {
      CompletableFuture<Long> barrier = barriers.remove(read.id());
      if (barrier != null) {
        barrier.complete(read.index());
      }
    }
    for (long id : ready.failedReads()) {
      CompletableFuture<Long> barrier = barriers.remove(id);
      if (barrier != null) {
        barrier.completeExceptionally(RaftInbox.notLeader());
      }
    }
  }
}
