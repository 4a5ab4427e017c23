package io.sandstore.client.internal.session;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import java.time.Duration;

/**
 * Dates unflushed writes. It follows the client's clock, but stays ahead of the changes that the
 * client has just committed, so that a slow clock does not reorder its own files. Thread-safe.
 */
public final class WriteClock {

  /** Longer than the cluster lets a write be backdated. A wrong cluster time is then forgotten. */
  private static final Duration REMEMBERED = Duration.ofSeconds(20);

  private final Clock clock;

  @GuardedBy("this")
  private long latestMs;

  @GuardedBy("this")
  private long latestNanos;

  WriteClock(Clock clock) {
    this.clock = clock;
  }

  /** Records the ctime in a command's outcome, or 0 if it has none. */
  synchronized void committed(long ctimeMs) {
    if (ctimeMs > floorMs()) {
      latestMs = ctimeMs;
      latestNanos = clock.nanos();
    }
  }

  /** Returns the time for a write, in milliseconds since the epoch. */
  public synchronized long millis() {
    return Math.max(clock.millis(), floorMs() + 1);
  }

  @GuardedBy("this")
  private long floorMs() {
    return clock.nanos() - latestNanos < REMEMBERED.toNanos() ? latestMs : 0;
  }
}
