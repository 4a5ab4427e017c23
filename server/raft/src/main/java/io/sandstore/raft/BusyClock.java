package io.sandstore.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import io.sandstore.host.Stage;
import org.jspecify.annotations.Nullable;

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

  /** The start of the latest work, if that was applying. */
  @GuardedBy("this")
  private @Nullable Mark applyStart;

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

  /**
   * Returns when a message that was just read has arrived. A connection is not read while its
   * thread applies entries, so a message that follows directly is dated to the start of that work.
   */
  synchronized Mark arrival() {
    Mark now = now();
    Mark start = applyStart;
    return start != null
            && stage == Stage.QUEUE
            && 10 * (now.nanos - last.nanos) < last.nanos - start.nanos
        ? start
        : now;
  }

  /** Starts {@code FSYNC} or {@code APPLY}, or ends them with {@code QUEUE}. */
  synchronized Mark enter(Stage next) {
    last = now();
    stage = next;
    if (next != Stage.QUEUE) {
      applyStart = next == Stage.APPLY ? last : null;
    }
    return last;
  }
}
