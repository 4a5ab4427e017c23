package io.sandstore.replication;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * Divides a node's time between its clients and its background work (decision 103). Thread-safe.
 *
 * <p>Work runs in short turns. On an idle node a turn starts immediately. While clients are active,
 * each turn is followed by a pause in proportion to its duration, which reflects the load on the
 * CPUs, disks and links that it used. Concurrent kinds of work divide the largest of their shares.
 * Turns do not exclude each other and pauses are bounded, so no kind of work can starve.
 */
public final class BackgroundBudget {

  /** A kind of background work, with the share of the time that it gets alone on a busy node. */
  public enum Work {
    /** Copies missing replicas. Work that is not urgent yields to it as to clients. */
    REPAIR(0.5, true),
    /** Compacts blocks or cleans segments on a nearly full disk. */
    RECLAIM(0.5, true),
    MOVE(0.25, false),
    COMPACT(0.125, false),
    SCRUB(0.125, false);

    private final double share;
    private final boolean urgent;

    Work(double share, boolean urgent) {
      this.share = share;
      this.urgent = urgent;
    }
  }

  /** One step of work. Closing it charges its duration; close it exactly once. */
  public interface Turn extends AutoCloseable {
    @Override
    void close();
  }

  /** The node is idle this long after the last client request. */
  private static final long QUIET_NANOS = Duration.ofMillis(250).toNanos();

  /** Shorter pauses add up, so that small turns do not cost a wake-up each. */
  private static final long PAUSE_MIN_NANOS = Duration.ofMillis(10).toNanos();

  private static final Duration PAUSE_MAX = Duration.ofSeconds(10);
  private static final Duration URGENT_PAUSE_MAX = Duration.ofSeconds(2);

  /** A log that grows by this many entries per second carries the commands of clients. */
  private static final int BUSY_LOG_RATE = 40;

  private static final class Account {
    int openTurns;
    long resumeNanos;
    boolean usedBusyPeer;
  }

  private final Clock clock;
  private final Map<Work, Account> accounts = new EnumMap<>(Work.class);
  private final AtomicInteger requestsInFlight = new AtomicInteger();
  private volatile long idleAtNanos;
  private volatile LongSupplier followedIndex = () -> 0;
  private long sampledIndex;
  private long sampledNanos;

  /** The node's budget, if this is one disk's. */
  private final Optional<BackgroundBudget> node;

  public BackgroundBudget(Clock clock) {
    this(clock, Optional.empty());
  }

  private BackgroundBudget(Clock clock, Optional<BackgroundBudget> node) {
    this.clock = clock;
    this.node = node;
  }

  /** Returns a budget that yields to this node's clients and repair, but has its own pauses. */
  public BackgroundBudget forDisk() {
    return new BackgroundBudget(clock, Optional.of(this));
  }

  /** Records that this node is working for a client. Does not block. */
  public void recordClientActivity() {
    long idleAt = clock.nanos() + QUIET_NANOS;
    if (idleAt - idleAtNanos > PAUSE_MIN_NANOS) { // Avoids a contended write per request.
      idleAtNanos = idleAt;
    }
  }

  /** Keeps the node busy until {@link #endClientRequest}, however slow the request is. */
  public void beginClientRequest() {
    requestsInFlight.incrementAndGet();
  }

  public void endClientRequest() {
    recordClientActivity();
    requestsInFlight.decrementAndGet();
  }

  /** Returns true if this node is working for a client, or has just done so. */
  public boolean isBusy() {
    return requestsInFlight.get() > 0 || clock.nanos() < idleAtNanos;
  }

  /** Records a copy from a node that is busy. A pause then follows each turn in progress. */
  public synchronized void recordBusyPeer() {
    accounts.values().forEach(account -> account.usedBusyPeer |= account.openTurns > 0);
  }

  /**
   * Lets a follower notice the clients that only talk to the primary.
   *
   * @param index returns the last index of the log, or 0 on the primary
   */
  public void followLog(LongSupplier index) {
    followedIndex = index;
  }

  /** Waits for a turn: at most 2 s for repair and reclaiming, and 10 s for other work. */
  public Turn begin(Work work) throws InterruptedException {
    return begin(work, 1);
  }

  /** As {@link #begin(Work)}, for work whose share is divided among several nodes of a machine. */
  public Turn begin(Work work, int nodes) throws InterruptedException {
    var _ = awaitTurn(work, clock.deadline(pauseMax(work)));
    return open(work, nodes);
  }

  /** Waits for a turn. Returns empty if the deadline passes or the thread is interrupted. */
  public Optional<Turn> tryBegin(Work work, Deadline deadline) {
    try {
      return awaitTurn(work, deadline) ? Optional.of(open(work, 1)) : Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  private boolean awaitTurn(Work work, Deadline deadline) throws InterruptedException {
    while (!deadline.passed()) {
      BackgroundBudget whole = node.orElse(this);
      whole.sampleLog(whole.followedIndex.getAsLong());
      long pause = pauseNanos(work);
      if (pause < PAUSE_MIN_NANOS) {
        return true;
      }
      clock.sleep(deadline.leftAtMost(Duration.ofNanos(Math.min(pause, QUIET_NANOS))));
    }
    return false;
  }

  private synchronized void sampleLog(long index) {
    long elapsed = clock.nanos() - sampledNanos;
    if (elapsed >= QUIET_NANOS / 2) {
      if ((index - sampledIndex) * 1e9 / elapsed >= BUSY_LOG_RATE) {
        recordClientActivity();
      }
      sampledIndex = index;
      sampledNanos += elapsed;
    }
  }

  private synchronized long pauseNanos(Work work) {
    long now = clock.nanos();
    boolean yields =
        node.orElse(this).isBusy()
            || account(work).usedBusyPeer
            || (!work.urgent && node.orElse(this).isRepairing());
    if (!yields) {
      account(work).resumeNanos = now;
    }
    return account(work).resumeNanos - now;
  }

  private synchronized boolean isRepairing() {
    return account(Work.REPAIR).openTurns > 0;
  }

  private synchronized Turn open(Work work, int nodes) {
    long started = clock.nanos();
    account(work).openTurns++;
    account(work).usedBusyPeer = false;
    return () -> charge(work, nodes, started);
  }

  private synchronized void charge(Work work, int nodes, long startedNanos) {
    long now = clock.nanos();
    double sum = 0;
    double largest = 0;
    for (Work other : Work.values()) {
      if (account(other).openTurns > 0 || account(other).resumeNanos > startedNanos) {
        sum += other.share;
        largest = Math.max(largest, other.share);
      }
    }
    double share = largest * work.share / sum / Math.max(1, nodes);
    Account account = account(work);
    long resume =
        Math.max(account.resumeNanos, startedNanos) + (long) ((now - startedNanos) / share);
    account.resumeNanos = Math.min(resume, now + pauseMax(work).toNanos());
    account.openTurns--;
  }

  private Account account(Work work) {
    return accounts.computeIfAbsent(work, _ -> new Account());
  }

  private static Duration pauseMax(Work work) {
    return work.urgent ? URGENT_PAUSE_MAX : PAUSE_MAX;
  }
}
