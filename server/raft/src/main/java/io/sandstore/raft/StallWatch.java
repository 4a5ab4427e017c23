package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.host.internal.IoTask;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Lends a round's state to a second thread while the round waits for the disk. The round does its
 * own I/O, so a fast disk costs no thread hand-over. When one operation takes longer than a
 * heartbeat interval, this class's thread calls the {@link Handler} until the operation returns.
 */
final class StallWatch {

  /** After this many checks without disk work, the thread sleeps until there is some. */
  private static final int IDLE_CHECKS = 10;

  private static final Duration IDLE_SLEEP = Duration.ofHours(1);

  /** Calls never overlap with each other, or with any part of a round but its {@link DiskWork}. */
  interface Handler {
    void stallBegan();

    /** Called after each urgent event, and at least twice per heartbeat interval. */
    void whileStalled();

    void stallEnded();
  }

  private final Host host;
  private final Clock clock;
  private final Duration interval;
  private final RaftInbox inbox;
  private final Handler handler;
  private final Mailbox<Boolean> alarm;
  private final ReentrantLock lock = new ReentrantLock();

  // Guarded by the lock.
  private boolean working;
  private long startNanos;
  private boolean stalled;
  private int idleChecks;

  StallWatch(Host host, Timing timing, RaftInbox inbox, Handler handler) {
    this.host = host;
    this.clock = host.clock();
    this.interval = timing.heartbeat();
    this.inbox = inbox;
    this.handler = handler;
    this.alarm = new Mailbox<>(clock, 1);
  }

  void start() {
    host.threads().startDedicated("raft stall watch", this::watch);
  }

  /** Wakes the thread, which exits if the inbox is closed. */
  void wakeUp() {
    alarm.offer(true);
  }

  /**
   * Runs work on the caller's thread, which must be in a round. The core's term and role may change
   * meanwhile, and any time that was read before is stale afterwards. The work may block on the
   * disk, and must not use {@link RaftCore}.
   */
  void run(IoTask work) throws IOException {
    enter();
    try {
      work.run();
    } finally {
      leave();
    }
  }

  private void enter() {
    lock.lock();
    try {
      working = true;
      startNanos = clock.nanos();
      if (idleChecks > IDLE_CHECKS) {
        wakeUp();
      }
      idleChecks = 0;
    } finally {
      lock.unlock();
    }
  }

  private void leave() {
    lock.lock();
    try {
      working = false;
      if (stalled) {
        stalled = false;
        handler.stallEnded();
      }
    } finally {
      lock.unlock();
    }
  }

  private void watch() {
    try {
      while (inbox.isOpen()) {
        Optional<Duration> pause = check();
        if (pause.isPresent()) {
          alarm.take(pause.get());
        } else {
          inbox.awaitUrgent(interval.dividedBy(2));
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (RuntimeException | Error e) {
      host.halt().halt("the Raft log failed during a disk stall: " + Failures.describe(e), e);
    }
  }

  /** Returns the time until the next check, or empty during a stall. */
  private Optional<Duration> check() {
    lock.lock();
    try {
      if (!working) {
        return Optional.of(++idleChecks > IDLE_CHECKS ? IDLE_SLEEP : interval);
      }
      Duration left = interval.minusNanos(clock.nanos() - startNanos);
      if (left.isPositive()) {
        return Optional.of(left);
      }
      if (!stalled) {
        stalled = true;
        handler.stallBegan();
      }
      handler.whileStalled();
      return Optional.empty();
    } finally {
      lock.unlock();
    }
  }
}
