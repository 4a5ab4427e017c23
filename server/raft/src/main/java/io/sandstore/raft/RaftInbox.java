package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.host.RequestTimer;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaftMessage.DiskState;
import io.sandstore.wire.SnapshotMeta;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * The queue through which other threads reach the {@link RaftEventLoop}, which alone may use {@link
 * RaftCore} and {@link LogStore}. Thread-safe.
 */
final class RaftInbox {

  private static final int CAPACITY = 8192;

  /** Twice a leader's window. Retransmissions can exceed the window. */
  static final int APPEND_BYTES_MAX = 8 << 20;

  /** An input of the event loop. */
  sealed interface Event {}

  /** A command to append to the log. */
  record Proposal(
      Command command, CompletableFuture<Outcome> outcome, BusyClock.Mark asked, RequestTimer timer)
      implements Event {}

  /** A read barrier. */
  record Barrier(long id) implements Event {}

  /**
   * A message from another member.
   *
   * @param syncNanos of an append's reply: how long the append waited for the sender's disk
   * @param applyNanos the same for its state machine
   */
  record Received(
      Message message, DiskState disk, long syncNanos, long applyNanos, BusyClock.Mark arrival)
      implements Event {}

  /**
   * A complete snapshot from the leader, ready to replace the log.
   *
   * @param durableIndex last entry whose effects are known to be durable outside the log
   */
  record Install(long from, long term, SnapshotMeta meta, long durableIndex) implements Event {}

  /** Work to run on the Raft thread. */
  @FunctionalInterface
  non-sealed interface Task extends Event {
    void run(long nowNanos) throws IOException;
  }

  private static final Task WAKE_UP = at -> {};

  private final Host host;
  private final Clock clock;
  private final Mailbox<Event> events;

  /** Events that bypass {@link #events} during a disk stall, when that queue may be full. */
  private final Mailbox<Event> urgent;

  private final AtomicLong appendBytes = new AtomicLong();
  private volatile boolean stalled;
  private volatile boolean open = true;
  private volatile boolean applyWithheld;

  RaftInbox(Host host) {
    this.host = host;
    this.clock = host.clock();
    this.events = new Mailbox<>(clock, CAPACITY);
    this.urgent = new Mailbox<>(clock, CAPACITY);
  }

  /**
   * Queues a caller's request.
   *
   * @throws PosixException {@code EAGAIN} if the queue is full, {@code NOT_PRIMARY} if it is closed
   */
  void submit(Event request) throws PosixException {
    if (!open) {
      throw notLeader();
    }
    if (!offer(request)) {
      host.telemetry().rejected("log requests");
      throw busy("too many requests are queued on this node");
    }
  }

  /** Queues a task on behalf of a caller; see {@link #submit}. */
  void submitTask(Task task) throws PosixException {
    submit(task);
  }

  /** Queues a message from another member, or drops it if the queue is full. */
  void deliver(Received received) {
    if (!admits(received.message()) || !offer(received)) {
      host.telemetry().rejected("log messages");
    }
  }

  private boolean admits(Message message) {
    return !(message instanceof Message.Append append)
        || appendBytes.getAndAdd(append.entries().stream().mapToLong(Entry::bytes).sum())
            < APPEND_BYTES_MAX;
  }

  private boolean offer(Event event) {
    if (!stalled || !isUrgent(event)) {
      return events.offer(event);
    }
    boolean queued = urgent.offer(event);
    if (!stalled) {
      wakeUp(); // The stall has just ended, so a round must take the event.
    }
    return queued;
  }

  private static boolean isUrgent(Event event) {
    return event instanceof Barrier
        || (event instanceof Received received && RaftCore.acceptsWhileStalled(received.message()));
  }

  void setStalled(boolean is) {
    stalled = is;
  }

  /** Waits at most {@code limit} for an event that can be handled during a stall. */
  void awaitUrgent(Duration limit) throws InterruptedException {
    urgent.await(limit);
  }

  /** Takes the events that can be handled during a stall. */
  List<Event> drainUrgent() {
    List<Event> taken = events.extract(RaftInbox::isUrgent);
    taken.addAll(urgent.drain());
    return taken;
  }

  /** Rejects the queued proposals that match, so that their senders retry. */
  void rejectProposals(Predicate<Proposal> which) {
    for (Event event :
        events.extract(e -> e instanceof Proposal proposal && which.test(proposal))) {
      ((Proposal) event).outcome().completeExceptionally(notLeader());
    }
  }

  /** Queues an internal event that must not be lost, even if the queue is full. */
  void post(Event event) {
    events.put(event);
  }

  /** Queues an internal task; see {@link #post}. */
  void postTask(Task task) {
    post(task);
  }

  /** Waits at most {@code limit} for an event. Raft thread only. */
  void awaitEvent(Duration limit) throws InterruptedException {
    events.await(limit);
  }

  List<Event> drain() {
    appendBytes.set(0);
    List<Event> all = events.drain();
    all.addAll(urgent.drain());
    return all;
  }

  int size() {
    return events.size();
  }

  /** Records whether the event loop holds back committed entries because the applier is full. */
  void setApplyWithheld(boolean withheld) {
    applyWithheld = withheld;
  }

  /** Wakes the event loop if it is waiting for space in the applier's queue. */
  void applierHasRoom() {
    if (applyWithheld) {
      wakeUp();
    }
  }

  void wakeUp() {
    post(WAKE_UP);
  }

  boolean isOpen() {
    return open;
  }

  /** Rejects further requests. The event loop exits after its current or next round. */
  void close() {
    open = false;
  }

  /**
   * Waits for the result of a queued event.
   *
   * @throws PosixException if the request was rejected and had no effect
   * @throws LostException if it is unknown whether the request took effect
   */
  <T> T await(CompletableFuture<T> result, Deadline deadline)
      throws IOException, InterruptedException {
    try {
      return clock.await(result, deadline.left());
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException rejected) {
        throw PosixException.of(rejected.fault());
      }
      throw new LostException("not applied while this node was the primary; retry", e);
    } catch (TimeoutException e) {
      throw new LostException("timed out waiting for a majority of the members", e);
    }
  }

  static PosixException notLeader() {
    return new PosixException(Errno.NOT_PRIMARY, "this node is not the primary");
  }

  static PosixException busy(String reason) {
    return new PosixException(Errno.EAGAIN, reason);
  }
}
