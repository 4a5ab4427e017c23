package io.sandstore.raft;

import io.sandstore.raft.Rounds.Reader;
import io.sandstore.wire.RaftMessage.DiskState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * What a member knows and does for as long as it leads: {@link Replication}, {@link Rounds} of
 * heartbeats and the reads and the lease that rest on them, and handing over (3.10).
 */
final class Leadership {

  final Replication replication;

  /** Index of the first entry of this term. */
  final long termStart;

  private final long self;
  private final long term;
  private final Timing timing;
  private final RaftLog log;
  private final Membership membership;
  private final LongSupplier commit;
  private final Outbox out;
  private final Rounds rounds;
  private final SnapshotTurns turns;
  private final List<Reader> earlyReads = new ArrayList<>();
  private long heartbeatAt;
  private long majorityCheckAt;
  private long transferTo;
  private long transferUntil;

  private final LeaderStall stall;

  /** Each member's last reply during a stall. Acting on it may read entries from the disk. */
  private final Map<Long, Message.HeartbeatReply> deferred = new TreeMap<>();

  /** The last heartbeat round in which a majority could write. */
  private long writableAt;

  Leadership(
      long self,
      long term,
      Timing timing,
      RaftLog log,
      Membership membership,
      LongSupplier commit,
      Outbox out,
      Set<Long> streams,
      long at) {
    this.self = self;
    this.term = term;
    this.timing = timing;
    this.log = log;
    this.membership = membership;
    this.commit = commit;
    this.out = out;
    this.rounds = new Rounds(self, timing, membership);
    this.replication = new Replication(self, term, log, membership, commit, rounds, out, streams);
    this.turns = new SnapshotTurns(self, timing, at);
    this.termStart = log.lastIndex() + 1;
    this.majorityCheckAt = at + timing.electionNanos();
    this.writableAt = at;
    this.stall = new LeaderStall(timing, at);
    replication.followMembers(at);
  }

  long wakeAt() {
    return Math.min(Math.min(heartbeatAt, majorityCheckAt), replication.wakeAt());
  }

  /**
   * Returns false if this member must step down: no majority replied for an election timeout (6.2),
   * or its disk is stalled while a majority can continue without it.
   */
  boolean tick(long at) {
    if (isTransferring() && at - transferUntil >= 0) {
      transferTo = 0;
    }
    if (at - majorityCheckAt >= 0) {
      majorityCheckAt = at + timing.electionNanos();
      if (!membership.quorum(id -> isAlive(id, at))) {
        return false;
      }
    }
    if (at - heartbeatAt >= 0 || rounds.isWanted()) {
      beginRound(at);
    }
    if (stall.isActive()) {
      return !membership.quorum(id -> stall.hasWorkingDisk(id) && isAlive(id, at));
    }
    deferred.values().forEach(this::retransmit);
    deferred.clear();
    replication.tick(at);
    return true;
  }

  void setStalled(boolean stalled, long at) {
    stall.setActive(stalled, at);
  }

  boolean wantsProbes(long at) {
    return stall.wantsProbes(at);
  }

  /** Returns true if no majority has been able to write for an election timeout. */
  boolean isMajorityStalled(long at) {
    return at - writableAt > timing.electionNanos() && !majorityCanWrite(at);
  }

  private boolean majorityCanWrite(long at) {
    return membership.quorum(id -> isAlive(id, at) && !isStalled(id));
  }

  private boolean isStalled(long id) {
    return id == self
        ? stall.isActive()
        : replication.of(id).map(peer -> peer.stalled).orElse(false);
  }

  void beginRound(long at) {
    heartbeatAt = at + timing.heartbeatNanos();
    rounds.begin(at);
    if (majorityCanWrite(at)) {
      writableAt = at;
    }
    replication.sendHeartbeats();
    confirmReads();
  }

  boolean isAlive(long id, long at) {
    return id == self || replication.heardSince(id, at - timing.electionNanos());
  }

  private boolean isFollowing(long id, long at) {
    return replication.isFollowing(id, at - timing.electionNanos());
  }

  /** True if a member gets entries as they come and lacks few. */
  boolean hasCaughtUp(long id, long lagMax, long at) {
    return isFollowing(id, at) && log.lastIndex() - replication.match(id) <= lagMax;
  }

  // --- Answers ---

  /** A member that is in this term answered. */
  void heard(long id, long echoed, boolean stalled, long at) {
    replication
        .of(id)
        .ifPresent(
            peer -> {
              peer.heardAtNanos = at;
              peer.stalled = stalled;
              if (!stalled || stall.isActive() || !majorityCanWrite(at)) {
                peer.usableAtNanos = at;
              }
              rounds.echo(id, echoed);
              confirmReads();
            });
  }

  /** Returns true if more may be committed now. */
  boolean answered(Message.AppendReply m) {
    boolean news = replication.answered(m);
    if (news && m.from() == transferTo) {
      offerLeadership();
    }
    return news;
  }

  void answered(Message.HeartbeatReply m, DiskState disk, long at) {
    rounds.keepsStill(m.from(), m.round(), m.stillMs());
    stall.report(m.from(), disk, at);
    if (stall.isActive()) {
      deferred.put(m.from(), m);
    } else {
      deferred.remove(m.from());
      retransmit(m);
    }
  }

  private void retransmit(Message.HeartbeatReply m) {
    if (isStalled(m.from())) {
      return; // Its appends are waiting there, not lost.
    }
    replication.heartbeatAnswered(m);
    if (m.from() == transferTo) {
      offerLeadership(); // it still follows: the last offer was lost, or came too late
    }
  }

  // --- Reads ---

  /** Until when no other leader can exist, so that this one may answer reads by itself (6.4.1). */
  long leaseUntil() {
    boolean knowsWhatIsCommitted = commit.getAsLong() >= termStart;
    return knowsWhatIsCommitted && !isTransferring() ? rounds.leaseUntil() : Long.MIN_VALUE;
  }

  void read(Reader reader, long at) {
    if (commit.getAsLong() < termStart) {
      earlyReads.removeIf(early -> early.member() != self && early.member() == reader.member());
      earlyReads.add(reader); // what is committed is not known yet (etcd#7331)
    } else if (leaseUntil() > at) {
      answer(reader);
    } else {
      rounds.read(reader);
    }
  }

  private void answer(Reader reader) {
    long index = commit.getAsLong();
    if (reader.member() == self) {
      out.read(reader.id(), index);
    } else {
      out.now(new Message.ReadIndexReply(self, reader.member(), term, reader.id(), index));
    }
  }

  /** The first entry of this term is committed. */
  void begun(long at) {
    List<Reader> early = List.copyOf(earlyReads);
    earlyReads.clear();
    early.forEach(reader -> read(reader, at));
  }

  private void confirmReads() {
    rounds.confirmed().forEach(this::answer);
  }

  /** Another member hears of it when it hears of another leader. */
  void failReads() {
    earlyReads.forEach(this::fail);
    rounds.abandoned().forEach(this::fail);
  }

  private void fail(Reader reader) {
    if (reader.member() == self) {
      out.failRead(reader.id());
    }
  }

  // --- Snapshots ---

  /** Gives a member a turn, while no other leader can. */
  boolean giveTurn(long id, long since, long at) {
    boolean isMember = id == self || replication.of(id).isPresent();
    return isMember && leaseUntil() > at && turns.give(id, since, at);
  }

  long ownTurnUntil() {
    return Math.min(turns.ownUntil(), leaseUntil());
  }

  // --- Handing over ---

  boolean isTransferring() {
    return transferTo != 0;
  }

  /** Begins to hand over to a member that follows; one attempt at a time, for an election time. */
  void transferTo(long id, long at) {
    if (!isTransferring() && membership.isVoter(id) && isFollowing(id, at)) {
      transferTo = id;
      transferUntil = at + timing.electionNanos();
      replication.sendAppends();
      offerLeadership();
    }
  }

  /**
   * True if an offer was given up and may still come, to a member that was not heard of since: for
   * as long as it is away, there would be no lease in this term.
   */
  boolean isHeldUpByAnOffer(long at) {
    return !isTransferring()
        && at - transferUntil >= timing.electionNanos()
        && rounds.isWithheld(at);
  }

  private void offerLeadership() {
    replication
        .of(transferTo)
        .filter(peer -> peer.match == log.lastIndex() && peer.life != Progress.UNHEARD)
        .ifPresent(
            peer -> {
              rounds.offered(transferTo, peer.life != 0);
              long round = rounds.current();
              out.now(new Message.TimeoutNow(self, transferTo, term, round, peer.life));
            });
  }

  /**
   * The best successor, or 0 if there is none: it was heard of within an election time and lacks
   * least; of equals, one that has let no offer pass, and the one that was heard of last.
   */
  long successor(long at) {
    return membership.voters().stream()
        .filter(id -> id != self && isFollowing(id, at))
        .max(
            Comparator.<Long, Boolean>comparing(id -> !rounds.isOffered(id))
                .thenComparingLong(replication::match)
                .thenComparingLong(id -> replication.of(id).orElseThrow().heardAtNanos - at))
        .orElse(0L);
  }
}
