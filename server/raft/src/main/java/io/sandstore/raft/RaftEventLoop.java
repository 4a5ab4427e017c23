package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft thread. Each round feeds all queued events to {@link RaftCore}, then writes, sends and
 * applies its output. One fsync covers all entries of a round.
 *
 * <p>Any failure on this thread halts the process. The other members can continue without this one,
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
  private final CompletableFuture<Boolean> exited = new CompletableFuture<>();

  /** Names of senders by member id. A new member must reply before it has a configuration. */
  private final Map<Long, String> senders = new ConcurrentHashMap<>();

  RaftEventLoop(
      Host host,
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
      SnapshotInstaller installer) {
    this.host = host;
    this.clock = host.clock();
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
  }

  void start() {
    host.threads().startDedicated("raft", this::run);
  }

  /** Stops the thread and waits a few seconds for it to exit. */
  void stop() {
    inbox.close();
    inbox.wakeUp();
    try {
      clock.await(exited, STOP_TIMEOUT);
    } catch (InterruptedException | ExecutionException | TimeoutException e) {
      log.warn("the Raft thread did not stop within {} s", STOP_TIMEOUT.toSeconds());
    }
  }

  /** Queues a message from another member, or drops it if the queue is full. Thread-safe. */
  void receive(Message message, String fromName) {
    if (senders.size() < SENDERS_MAX) {
      senders.put(message.from(), fromName);
    }
    inbox.deliver(message);
  }

  private void run() {
    try {
      while (inbox.isOpen()) {
        long wait = Math.max(0, core.wakeAt() - clock.nanos());
        round(inbox.take(Duration.ofNanos(wait)));
      }
      store.close();
    } catch (IOException | RuntimeException | Error e) {
      if (inbox.isOpen()) {
        host.halt().halt("the Raft log failed: " + e.getMessage(), e);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      reads.dropLease();
      exited.complete(true);
    }
  }

  private void round(List<Event> events) throws IOException {
    long at = clock.nanos();
    List<Proposal> proposed = new ArrayList<>();
    for (Event event : events) {
      switch (event) {
        case Proposal proposal -> proposed.add(proposal);
        case Received(Message message) -> core.receive(message, at);
        case Install install -> install(install, at);
        case Task task -> task.run(at);
      }
    }
    proposals.append(proposed, at);
    core.behind(core.commit() - applier.applied() > ELECTION_LAG_MAX);
    core.wantsTurn(applier.wantsTurn(), at);
    core.tick(at);
    membership.promoteLearner(at);
    boolean mayApply = applier.hasRoom();
    while (core.hasReady(mayApply)) {
      process(core.ready(mayApply));
      mayApply = applier.hasRoom();
    }
    inbox.setApplyWithheld(!mayApply);
    installer.dropObsolete();
    publishLeases();
    status.publish();
  }

  private void install(Install install, long at) throws IOException {
    while (core.hasReady(true)) {
      process(core.ready(true));
    }
    installer.install(install, at);
  }

  private void process(Ready ready) throws IOException {
    publishLeases(); // First, because a message sent below may end a lease.
    ready.now().forEach(this::send);
    if (ready.mustSync()) {
      long before = clock.nanos();
      store.append(ready.hardState(), ready.append());
      long bytes = ready.append().stream().mapToLong(Entry::bytes).sum();
      host.telemetry().logged(ready.append().size(), bytes, clock.nanos() - before);
    }
    proposals.failOverwritten(ready.append());
    core.synced(clock.nanos());
    ready.afterSync().forEach(this::send);
    if (!ready.committed().isEmpty()) {
      applier.apply(ready.committed());
    }
    ready.snapshotsFor().forEach(streams::start);
    reads.resolveBarriers(ready);
    if (ready.removed()) {
      membership.haltRemoved();
    }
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
        .ifPresent(name -> transport.send(name, message));
  }
}
