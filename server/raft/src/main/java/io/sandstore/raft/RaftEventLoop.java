package io.sandstore.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.Stage;
import io.sandstore.raft.RaftInbox.Barrier;
import io.sandstore.raft.RaftInbox.Event;
import io.sandstore.raft.RaftInbox.Install;
import io.sandstore.raft.RaftInbox.Proposal;
import io.sandstore.raft.RaftInbox.Received;
import io.sandstore.raft.RaftInbox.Task;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft thread. Each round feeds all queued events to {@link RaftCore}, then writes, sends and
 * applies its output. One fsync covers all entries of a round. Rounds never overlap, but while this
 * thread is idle, a connection's thread may run one in its place.
 *
 * <p>A round does its disk work through {@link StallWatch}. If that work stalls, {@link
 * StallHandler} continues with heartbeats and reads. All other events wait for the round to end.
 *
 * <p>Any failure in a round halts the process. The other members can continue without this one,
 * whereas this one must not acknowledge entries that it may not have stored.
 */
final class RaftEventLoop {

  private static final Logger log = LoggerFactory.getLogger(RaftEventLoop.class);
  private static final int SENDERS_MAX = 1024;

  /** A member with more committed but unapplied entries than this does not stand for election. */
  private static final long ELECTION_LAG_MAX = 64;

  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  private final Host host;
  private final Clock clock;
  private final BusyClock busy;
  private final Transport transport;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final LogStore store;
  private final Applier applier;
  private final RaftStatus status;
  private final ProposalBatcher proposals;
  private final LeaseReads reads;
  private final MembershipChanges membership;
  private final SnapshotStreams streams;
  private final SnapshotInstaller installer;
  private final LogCompactor compactor;
  private final DiskProbe probe;
  private final StallWatch watch;
  private final CompletableFuture<Boolean> exited = new CompletableFuture<>();

  /** Held during a round. */
  private final ReentrantLock lock = new ReentrantLock();

  /** When the Raft thread wakes without an event. The minimum while it does not run. */
  @GuardedBy("lock")
  private long sleepsUntil = Long.MIN_VALUE;

  @GuardedBy("lock")
  private boolean failed;

  /** Gives a new reader to the connection whose thread runs this round, if it still needs one. */
  private @Nullable Runnable handOff;

  /** Committed entries that this round applies after its write. They are already durable here. */
  private List<Entry> toApply = List.of();

  /** The arrival of this round's first append, if it has one. */
  private BusyClock.@Nullable Mark appendArrival;

  /** Names of senders by member id. A new member must reply before it has a configuration. */
  private final Map<Long, String> senders = new ConcurrentHashMap<>();

  RaftEventLoop(
      Host host,
      BusyClock busy,
      Timing timing,
      Transport transport,
      RaftInbox inbox,
      RaftCore core,
      LogStore store,
      Applier applier,
      RaftStatus status,
      ProposalBatcher proposals,
      LeaseReads reads,
      MembershipChanges membership,
      SnapshotStreams streams,
      SnapshotInstaller installer,
      LogCompactor compactor,
      DiskProbe probe) {
    this.host = host;
    this.clock = host.clock();
    this.busy = busy;
    this.transport = transport;
    this.inbox = inbox;
    this.core = core;
    this.store = store;
    this.applier = applier;
    this.status = status;
    this.proposals = proposals;
    this.reads = reads;
    this.membership = membership;
    this.streams = streams;
    this.installer = installer;
    this.compactor = compactor;
    this.probe = probe;
    this.watch = new StallWatch(host, timing, inbox, new StallHandler());
  }

  void start() {
    host.threads().startDedicated("raft", this::run);
    watch.start();
  }

  /** Stops the thread and waits a few seconds for it to exit. */
  void stop() {
    inbox.close();
    watch.wakeUp();
    inbox.wakeUp();
    try {
      clock.await(exited, STOP_TIMEOUT);
    } catch (InterruptedException | ExecutionException | TimeoutException e) {
      log.warn("the Raft thread did not stop within {} s", STOP_TIMEOUT.toSeconds());
    }
  }

  /** Queues a message from another member, or drops it if the queue is full. Thread-safe. */
  void receive(Received received, String fromName) {
    noteSender(received.message(), fromName);
    inbox.deliver(received);
  }

  /**
   * Like {@link #receive}, but may run the message's round on the caller's thread, which saves a
   * wake-up. The caller must be able to wait for an fsync, and must never be interrupted.
   *
   * @param onStall called at most once, by another thread, if the round stalls
   */
  void receiveInline(Received received, String fromName, Runnable onStall) {
    noteSender(received.message(), fromName);
    if (!mayRunInline(received.message()) || !tryRound(received, onStall)) {
      inbox.deliver(received);
    }
  }

  private void noteSender(Message message, String fromName) {
    if (senders.size() < SENDERS_MAX) {
      senders.put(message.from(), fromName);
    }
  }

  /** Appends that follow uncommitted entries are queued, so that they can share an fsync. */
  private static boolean mayRunInline(Message message) {
    return switch (message) {
      case Message.Append append -> append.previousIndex() <= append.commit();
      case Message.AppendReply _, Message.Heartbeat _, Message.HeartbeatReply _ -> true;
      default -> false;
    };
  }

  /** Returns false if the Raft thread is busy, or has queued events that must come first. */
  private boolean tryRound(Received received, Runnable onStall) {
    if (lock.isHeldByCurrentThread() || !lock.tryLock()) {
      return false;
    }
    try {
      if (sleepsUntil == Long.MIN_VALUE || !inbox.isOpen() || inbox.size() > 0) {
        return false;
      }
      handOff = onStall;
      round(List.of(received));
      if (core.wakeAt() < sleepsUntil) {
        inbox.wakeUp();
      }
    } catch (IOException | RuntimeException | Error e) {
      fail(e);
    } finally {
      handOff = null;
      lock.unlock();
    }
    return true;
  }

  private void run() {
    lock.lock();
    try {
      runRounds();
    } finally {
      lock.unlock();
      exited.complete(true);
    }
  }

  @GuardedBy("lock")
  private void runRounds() {
    try {
      while (inbox.isOpen()) {
        sleepsUntil = core.wakeAt();
        awaitEvent(sleepsUntil);
        if (failed) {
          return;
        }
        round(inbox.drain());
      }
      store.close();
    } catch (IOException | RuntimeException | Error e) {
      fail(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      sleepsUntil = Long.MIN_VALUE;
      reads.dropLease();
    }
  }

  @GuardedBy("lock")
  @SuppressWarnings("LockNotBeforeTry") // The caller's try block releases it.
  private void awaitEvent(long untilNanos) throws InterruptedException {
    lock.unlock();
    try {
      inbox.awaitEvent(Duration.ofNanos(Math.max(0, untilNanos - clock.nanos())));
    } finally {
      lock.lock();
    }
  }

  @GuardedBy("lock")
  private void fail(Throwable cause) {
    failed = true;
    sleepsUntil = Long.MIN_VALUE;
    if (inbox.isOpen()) {
      host.halt().halt("the Raft log failed: " + Failures.describe(cause), cause);
    }
  }

  private void round(List<Event> events) throws IOException {
    assert lock.isHeldByCurrentThread();
    long at = clock.nanos();
    appendArrival = null;
    List<Proposal> proposed = new ArrayList<>();
    for (Event event : events) {
      switch (event) {
        case Proposal proposal -> proposed.add(proposal);
        case Received received -> step(received, at);
        case Barrier(long id) -> reads.requestReadIndex(id, at);
        case Install install -> {
          install(install);
          at = clock.nanos(); // An older time would shorten a lease granted during a stall.
        }
        case Task task -> task.run(at);
      }
    }
    proposals.append(proposed, at);
    core.behind(core.commit() - applier.applied() > ELECTION_LAG_MAX);
    core.wantsTurn(applier.wantsTurn(), at);
    core.tick(at);
    membership.promoteLearner(at);
    if (core.wantsProbe()) {
      probe.startIfDue(at);
    }
    boolean mayApply = applier.hasRoom();
    while (core.hasReady(mayApply)) {
      process(core.ready(mayApply));
      mayApply = applier.hasRoom();
    }
    inbox.setApplyWithheld(!mayApply);
    if (compactor.hasSegmentsToRemove()) {
      watch.run(compactor::removeSegments);
    }
    installer.dropObsolete(watch);
    publishLeases();
    status.publish();
  }

  private void step(Received received, long at) {
    if (appendArrival == null && received.message() instanceof Message.Append) {
      appendArrival = received.arrival();
    }
    long committed = core.commit();
    core.receive(received.message(), received.disk(), at);
    if (received.message() instanceof Message.AppendReply) {
      proposals.record(
          committed + 1,
          core.commit(),
          entry ->
              entry.acknowledged(received.arrival(), received.syncNanos(), received.applyNanos()));
    }
  }

  private void install(Install install) throws IOException {
    while (core.hasReady(true)) {
      process(core.ready(true));
    }
    installer.install(install, watch);
  }

  private void process(Ready ready) throws IOException {
    publishLeases(); // First, because a message sent below may end a lease.
    ready.now().forEach(this::send);
    reads.resolveBarriers(ready);
    ready.snapshotsFor().forEach(streams::start); // Before a stall can change the term.
    toApply = ready.committed();
    if (ready.mustSync()) {
      long before = busy.enter(Stage.FSYNC).nanos();
      watch.run(
          () -> {
            compactor.removeSegments(); // The append may need their space.
            store.append(ready.hardState(), ready.append());
          });
      long nanos = busy.enter(Stage.QUEUE).nanos() - before;
      proposals.record(ready.append(), entry -> entry.synced(nanos));
      long bytes = ready.append().stream().mapToLong(Entry::bytes).sum();
      host.telemetry().logged(ready.append().size(), bytes, nanos);
    }
    proposals.failOverwritten(ready.append());
    core.synced(clock.nanos());
    ready.afterSync().forEach(this::send);
    List<Entry> committed = takeToApply();
    if (!committed.isEmpty()) {
      busy.enter(Stage.APPLY);
      watch.run(() -> applier.apply(committed)); // It may write small blocks.
      busy.enter(Stage.QUEUE);
    }
    if (ready.removed()) {
      membership.haltRemoved();
    }
  }

  private List<Entry> takeToApply() {
    List<Entry> taken = toApply;
    toApply = List.of();
    proposals.record(taken, entry -> entry.committed(busy.now()));
    return taken;
  }

  /** Publishes the read lease and this member's time slot for writing a snapshot. */
  private void publishLeases() {
    reads.publishLease();
    applier.turn(core.turnUntil());
  }

  private void send(Message message) {
    Configurations.byId(core.configuration(), message.to())
        .map(Member::getName)
        .or(() -> Optional.ofNullable(senders.get(message.to())))
        .ifPresent(name -> send(name, message));
  }

  /** The reply to an append reports how long that has waited for the disk and the state machine. */
  private void send(String name, Message message) {
    BusyClock.Mark now = busy.now();
    BusyClock.Mark since =
        message instanceof Message.AppendReply && appendArrival != null ? appendArrival : now;
    transport.send(
        name,
        message,
        core.reportDisk(message, now.nanos()),
        now.syncing() - since.syncing(),
        now.applying() - since.applying());
  }

  /** The part of a round that needs no disk. */
  private final class StallHandler implements StallWatch.Handler {

    @Override
    public void stallBegan() {
      core.setStalled(true, clock.nanos());
      inbox.setStalled(true);
      if (handOff != null) {
        handOff.run();
        handOff = null;
      }
      if (!toApply.isEmpty()) {
        applier.applyLater(takeToApply()); // Reads may wait for them.
      }
    }

    @Override
    public void whileStalled() {
      List<Event> events = inbox.drainUrgent();
      long at = clock.nanos(); // After the events arrived: leases rest on it.
      for (Event event : events) {
        switch (event) {
          case Received received -> core.receive(received.message(), received.disk(), at);
          case Barrier(long id) -> reads.requestReadIndex(id, at);
          default -> throw new IllegalStateException("unexpected event during a stall: " + event);
        }
      }
      core.tick(at);
      Ready ready = core.readyWhileStalled();
      reads.publishLease();
      ready.now().forEach(RaftEventLoop.this::send);
      status.publish();
      reads.resolveBarriers(ready);
      boolean leads = core.role() == RaftCore.Role.LEADER;
      inbox.rejectProposals(proposal -> !leads || proposal.outcome().isCancelled());
      if (!leads) {
        proposals.failAll("this node's disk is stalled, and it is no longer the primary");
      }
    }

    @Override
    public void stallEnded() {
      core.setStalled(false, clock.nanos());
      inbox.setStalled(false);
      inbox.wakeUp();
    }
  }
}
