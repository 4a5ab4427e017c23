package io.sandstore.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import io.sandstore.host.Stage;

/**
 * Sums the time that the event loop spends writing the log and applying entries. An event that
 * waits for the loop meanwhile really waits for the disk or the state machine. Thread-safe.
 */
final class BusyClock {

  /** A point in time, with the sums up to it, in nanoseconds. */
  record Mark(long nanos, long syncing, long applying) {}

  private final Clock clock;

  @GuardedBy("this")
  private Mark last = new Mark(0, 0, 0);

  @GuardedBy("this")
  private Stage stage = Stage.QUEUE;

  BusyClock(Clock clock) {
    this.clock = clock;
  }

  synchronized Mark now() {
    long now = clock.nanos();
    long since = now - last.nanos;
    return new Mark(
        now,
        last.syncing + (stage == Stage.FSYNC ? since : 0),
        last.applying + (stage == Stage.APPLY ? since : 0));
  }

  /** Starts {@code FSYNC} or {@code APPLY}, or ends them with {@code QUEUE}. */
  synchronized Mark enter(Stage next) {
    last = now();
    stage = next;
    return last;
  }
}
