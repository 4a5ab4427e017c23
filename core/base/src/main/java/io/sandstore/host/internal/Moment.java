package io.sandstore.host.internal;

import io.sandstore.host.Clock;
import java.time.Duration;

/**
 * A moment on this machine. While it sleeps, its monotonic clock stands still and the cluster's
 * time goes on: when it wakes, the wall clock is ahead by so much more. One that was merely set
 * looks the same, so that nobody may rely on a sleep, only on there being none.
 *
 * @param apartMillis the wall clock less the monotonic one
 */
public record Moment(Clock clock, long nanos, long apartMillis) {

  /** A shorter sleep does no more than clocks that run apart. */
  private static final long UNNOTICED_MILLIS = 50;

  /** Two clocks are read at once if it takes no longer; a thread may be held in between. */
  private static final long AT_ONCE_NANOS = 10_000_000;

  private static final int LOOKS_MAX = 100;

  public static Moment now(Clock clock) {
    return new Moment(clock, clock.nanos(), apartMillis(clock));
  }

  private static long apartMillis(Clock clock) {
    long apart = 0;
    boolean atOnce = false;
    for (int look = 0; look < LOOKS_MAX && !atOnce; look++) {
      long nanos = clock.nanos();
      apart = clock.millis() - nanos / 1_000_000;
      atOnce = clock.nanos() - nanos <= AT_ONCE_NANOS;
    }
    return apart;
  }

  /** False also if the machine slept since. */
  public boolean isLessAgoThan(Duration time) {
    long now = clock.nanos();
    // A pause between the two readings can only suggest a sleep, which is then checked properly.
    return now - nanos < time.toNanos()
        && (clock.millis() - now / 1_000_000 - apartMillis <= UNNOTICED_MILLIS || !sleptSince());
  }

  public boolean sleptSince() {
    return apartMillis(clock) - apartMillis > UNNOTICED_MILLIS;
  }
}
