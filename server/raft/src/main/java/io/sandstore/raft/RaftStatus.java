package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.raft.RaftDriver.View;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.CommandLog.Standing;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes a member's state to other threads as an immutable {@link View}. {@link #publish} runs
 * on the Raft thread; the other methods are thread-safe.
 */
final class RaftStatus {

  private static final Logger log = LoggerFactory.getLogger(RaftStatus.class);

  /** A round is due within two election timeouts. A slow disk gets this much longer. */
  private static final Duration SLOW_DISK_GRACE = Duration.ofSeconds(10);

  /** While the leader is stalled too, no other node would serve a client better. */
  private static final Duration SHARED_STALL_LIMIT = Duration.ofSeconds(60);

  static final String STRANDED =
      "this node has its metadata on the heap and cannot read the primary's snapshot: restart it"
          + " with the primary's profile";

  /** The leader offers its snapshot again several times within this. */
  private static final Duration STRANDED_FOR = Duration.ofSeconds(10);

  private final Host host;
  private final Clock clock;
  private final Duration stallLimit;
  private final long self;
  private final RaftCore core;
  private final Applier applier;
  private final AtomicLong corruptSnapshots = new AtomicLong();
  private volatile View view;

  /** The end of the last round. A hung disk can block the Raft thread indefinitely. */
  private volatile long publishedNanos;

  private volatile boolean diskStalled;
  private volatile boolean stallIsShared;
  private volatile long strandedUntilNanos = Long.MIN_VALUE;

  RaftStatus(Host host, Timing timing, long self, RaftCore core, Applier applier) {
    this.host = host;
    this.clock = host.clock();
    this.stallLimit = timing.electionMin().multipliedBy(2).plus(SLOW_DISK_GRACE);
    this.self = self;
    this.core = core;
    this.applier = applier;
    this.view = capture();
    this.publishedNanos = clock.nanos();
  }

  /** Publishes the core's state, and logs a change of role or leader. */
  void publish() {
    View before = view;
    view = capture();
    diskStalled = core.isStalled();
    if (!diskStalled) {
      publishedNanos = clock.nanos();
    }
    stallIsShared = core.isLeaderStalled();
    if (!before.role().equals(view.role())) {
      host.telemetry().role(view.role());
    }
    if (!before.role().equals(view.role()) || !before.leader().equals(view.leader())) {
      log.info(
          "term {}: {}, primary {} (was {}, primary {})",
          view.term(),
          view.role(),
          view.leader().isEmpty() ? "unknown" : view.leader(),
          before.role(),
          before.leader().isEmpty() ? "unknown" : before.leader());
    }
  }

  /** Returns the name of a role, using the term common to all log types where there is one. */
  private static String role(RaftCore.Role role, boolean learner, boolean storage) {
    return switch (role) {
      case LEADER -> CommandLog.PRIMARY;
      case FOLLOWER -> storage ? "STORAGE" : learner ? "LEARNER" : role.name();
      case PRE_CANDIDATE, CANDIDATE -> role.name();
    };
  }

  private View capture() {
    Configuration members = core.configuration();
    Optional<Member> member = Configurations.byId(members, self);
    boolean learner = member.map(Member::getLearner).orElse(true);
    return new View(
        role(core.role(), learner, member.map(Member::getStorage).orElse(false)),
        core.term(),
        Configurations.byId(members, core.leader()).map(Member::getName).orElse(""),
        core.role() == RaftCore.Role.LEADER,
        core.termStart(),
        core.firstIndex(),
        core.lastIndex(),
        core.commit(),
        applier.applied(),
        members,
        applier.snapshotsTaken(),
        corruptSnapshots.get(),
        behind(members));
  }

  private Map<String, Long> behind(Configuration members) {
    Map<String, Long> behind = new TreeMap<>();
    Map<Long, Long> matches = core.matches();
    for (Member member : members.getMembersList()) {
      Long match = matches.get(member.getId());
      if (match != null) {
        behind.put(member.getName(), core.lastIndex() - match);
      }
    }
    return behind;
  }

  /** Records whether this member had to reject the snapshot that it was just offered. */
  void setStranded(boolean stranded) {
    strandedUntilNanos = stranded ? clock.nanos() + STRANDED_FOR.toNanos() : Long.MIN_VALUE;
  }

  private boolean isStranded() {
    return clock.nanos() < strandedUntilNanos;
  }

  boolean isDiskStalled() {
    return diskStalled;
  }

  void countCorruptSnapshot() {
    corruptSnapshots.incrementAndGet();
  }

  /** Returns the state at the end of the last round. Does not allocate. */
  View published() {
    return view;
  }

  /** Returns the state at the end of the last round, with the current applied index. */
  View current() {
    return view.withApplied(applier.applied());
  }

  Standing standing() {
    View now = current();
    List<String> notReady = now.notReady();
    Duration stalled = Duration.ofNanos(clock.nanos() - publishedNanos);
    if (stalled.compareTo(stallIsShared ? SHARED_STALL_LIMIT : stallLimit) > 0) {
      notReady.add(
          "the log has been stalled for %d s: its disk may be full or unresponsive"
              .formatted(stalled.toSeconds()));
    }
    if (isStranded()) {
      notReady.add(STRANDED);
    }
    return new Standing(
        now.role(),
        now.term(),
        now.lastIndex(),
        now.appliedIndex(),
        now.members(),
        now.serves(),
        notReady);
  }

  void describe(NodeStatus.Builder status) {
    View now = current();
    status
        .setRole(now.role())
        .setTerm(now.term())
        .setPrimary(now.leader())
        .setCommitIndex(now.commitIndex())
        .setAppliedIndex(now.appliedIndex())
        .setLastIndex(now.lastIndex())
        .setFirstIndex(now.firstIndex())
        .addAllMembers(now.members().getMembersList())
        .setSnapshots(now.snapshots())
        .setSnapshotsDamaged(now.snapshotsDamaged())
        .putAllBehind(now.behind());
    status.getConversionBuilder().setStranded(isStranded());
  }
}
