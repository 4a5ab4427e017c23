package io.sandstore.node.internal.maintenance;

import io.sandstore.config.NodeConfig;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.internal.ExpiryView;
import io.sandstore.namespace.internal.state.Sessions;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.CommandLog;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.AdvanceQuotas;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ExpireLocks;
import io.sandstore.wire.ExpireSessions;
import io.sandstore.wire.RaiseBlockFloor;
import io.sandstore.wire.ReapOrphans;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.function.BooleanSupplier;

/**
 * What one node sees to for all now and then: forgets silent clients, removes unlinked files that
 * nobody reads any more, and raises the block floor and the feature level. None of it is needed for
 * safety.
 */
public final class Housekeeping extends PeriodicJob {

  private static final Duration EVERY = Duration.ofSeconds(5);
  private static final Duration LIMIT = Duration.ofSeconds(10);

  /**
   * A client that has locks says every ten seconds that it is there; after this time without a word
   * they are others'. Clients repeat a request for less, see client.Session.
   */
  private static final Duration LOCKS_KEPT = Duration.ofSeconds(60);

  /** A backlog that outlasts this gets full steps, so that clients cannot outpace its removal. */
  private static final Duration SMALL_STEPS = Duration.ofSeconds(60);

  private record Sample(long atNanos, long nextBlock) {}

  private final Cluster cluster;
  private final CommandLog commands;
  private final ExpiryView namespace;
  private final BlockHolds holds;
  private final LevelRaise level;
  private final NodeConfig config;

  /** True if sessions take so much heap that they could block deletes. */
  private final BooleanSupplier crowded;

  private final ScheduleRunner schedules;
  private final ArrayDeque<Sample> samples = new ArrayDeque<>();
  private final Age age = new Age();
  private long floorAtNanos;
  private Deadline smallTrims;

  public Housekeeping(
      Clock clock,
      Cluster cluster,
      CommandLog commands,
      ExpiryView namespace,
      BlockHolds holds,
      LevelRaise level,
      NodeConfig config,
      BooleanSupplier crowded) {
    super("chores", clock, min(EVERY, config.orphanGrace().dividedBy(2)));
    this.cluster = cluster;
    this.commands = commands;
    this.namespace = namespace;
    this.holds = holds;
    this.level = level;
    this.config = config;
    this.crowded = crowded;
    this.schedules = new ScheduleRunner(clock, cluster);
    this.smallTrims = clock.deadline(SMALL_STEPS);
  }

  /** Returns the number of failed runs of snapshot schedules on this node. Thread-safe. */
  public long scheduleFailures() {
    return schedules.failures();
  }

  /** Returns the number of schedules whose last run on this primary failed. Thread-safe. */
  public int failingSchedules() {
    return commands.coordinates() ? schedules.failing() : 0;
  }

  /**
   * The cluster's age now, though nothing may have been applied for a while. More than two rounds
   * between two looks are time in which no client could say that it is there.
   */
  private final class Age {
    private long knownMs;
    private long sinceNanos;
    private long lookedAtNanos;

    long millis() {
      long now = clock.nanos();
      long known = namespace.ageMs();
      long passed = Math.min(now - lookedAtNanos, 2 * EVERY.toNanos());
      sinceNanos = known == knownMs ? sinceNanos + passed : 0;
      knownMs = known;
      lookedAtNanos = now;
      return knownMs + Duration.ofNanos(sinceNanos).toMillis();
    }
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    if (commands.coordinates()) {
      commands.readBarrier(clock.deadline(LIMIT)); // alone it would only count the time
      raiseFloor();
      trimSnapshots();
      reapOrphans();
      expireSessions();
      expireLocks();
      level.step();
      // First, so that a run extends an unchanged snapshot before it expires.
      schedules.run(namespace.dueSchedules(age.millis()), clock.deadline(EVERY));
      expireSnapshots();
      advanceQuotas();
    } else {
      samples.clear();
      level.forget();
      smallTrims = clock.deadline(SMALL_STEPS);
    }
  }

  private static Duration min(Duration a, Duration b) {
    return a.compareTo(b) < 0 ? a : b;
  }

  /**
   * Ids handed out longer ago than the grace were used by now, or never will be, unless held. Who
   * could not hear of holds for a while begins as a new primary does.
   */
  private void raiseFloor() throws IOException, InterruptedException {
    long now = clock.nanos();
    if (now - floorAtNanos > BlockHolds.LIFE.toNanos() / 2) {
      samples.clear();
    }
    floorAtNanos = now;
    long interval = config.blockGrace().toNanos() / 8;
    if (samples.isEmpty() || now - samples.getLast().atNanos() >= interval) {
      long next =
          propose(Command.newBuilder().setAllocateBlocks(AllocateBlocks.newBuilder().setCount(1)));
      samples.addLast(new Sample(now, next));
    }
    Sample oldest = samples.getFirst();
    if (now - oldest.atNanos() >= config.blockGrace().toNanos()) {
      samples.removeFirst();
      holds.floorIsDue(oldest.nextBlock(), config.blockGrace());
      long floor = Math.min(oldest.nextBlock(), holds.lowest());
      if (floor > namespace.blockFloor()) {
        propose(
            Command.newBuilder().setRaiseBlockFloor(RaiseBlockFloor.newBuilder().setFloor(floor)));
      }
    }
  }

  private void expireSnapshots() throws IOException, InterruptedException {
    Deadline budget = clock.deadline(EVERY);
    for (DeleteSnapshot expired : namespace.expiredSnapshots(age.millis())) {
      if (budget.passed()) {
        return; // The other tasks are due.
      }
      propose(Command.newBuilder().setDeleteSnapshot(expired));
    }
  }

  /** Continues where a client that was setting a quota, or held a reservation, has vanished. */
  private void advanceQuotas() throws IOException, InterruptedException {
    Deadline budget = clock.deadline(EVERY);
    boolean more = namespace.anyQuotaWorkAt(age.millis());
    while (more && !budget.passed()) {
      more = propose(Command.newBuilder().setAdvanceQuotas(AdvanceQuotas.getDefaultInstance())) > 0;
    }
  }

  private void reapOrphans() throws IOException, InterruptedException {
    long before = age.millis() - config.orphanGrace().toMillis();
    Deadline smallSteps = clock.deadline(SMALL_STEPS);
    try {
      while (namespace.anyOrphanUnusedSince(before)) {
        propose(Command.newBuilder().setReapOrphans(reapStep(smallSteps).setUnusedSinceMs(before)));
      }
    } catch (PosixException e) {
      // Under a snapshot reaping takes heap. The expiry of snapshots must still run.
      if (e.errno() != Errno.ENOSPC) {
        throw e;
      }
    }
  }

  private void trimSnapshots() throws IOException, InterruptedException {
    Deadline budget = clock.deadline(EVERY);
    while (namespace.anySnapshotToTrim() && !budget.passed()) {
      propose(Command.newBuilder().setReapOrphans(reapStep(smallTrims).setSnapshots(true)));
    }
    if (!namespace.anySnapshotToTrim()) {
      smallTrims = clock.deadline(SMALL_STEPS);
    }
  }

  private ReapOrphans.Builder reapStep(Deadline smallUntil) {
    return ReapOrphans.newBuilder().setSmallStep(namespace.isOnDisk() && !smallUntil.passed());
  }

  private void expireSessions() throws IOException, InterruptedException {
    long ttlMs = crowded.getAsBoolean() ? Sessions.IDLE_MS : config.sessionTtl().toMillis();
    long before = age.millis() - ttlMs;
    if (namespace.anySessionUnusedSince(before)) {
      propose(
          Command.newBuilder()
              .setExpireSessions(ExpireSessions.newBuilder().setUnusedSinceMs(before)));
    }
  }

  private void expireLocks() throws IOException, InterruptedException {
    long before = age.millis() - LOCKS_KEPT.toMillis();
    if (namespace.anyLockUnusedSince(before)) {
      propose(
          Command.newBuilder().setExpireLocks(ExpireLocks.newBuilder().setUnusedSinceMs(before)));
    }
  }

  private long propose(Command.Builder command) throws IOException, InterruptedException {
    return cluster.mutate(command.build(), clock.deadline(LIMIT)).getValue();
  }
}
