package io.sandstore.node.internal.eviction;

import io.sandstore.host.Clock;
import java.time.Duration;
import java.util.function.LongSupplier;

/** The cluster's date as the evictor sees it between commands. Thread-safe. */
final class ExpiryClock {

  /** Clocks of healthy nodes differ by less. */
  private static final long SKEW_MS = 10_000;

  /** How long a date must hold after a leap: a clock that is wrong at boot is soon corrected. */
  private static final Duration SETTLE = Duration.ofSeconds(10);

  private final Clock clock;
  private final MemberClocks members;
  private final LongSupplier appliedDateMs;
  private long dateMs;
  private long datedAtNanos;
  private long leapedAtNanos;

  ExpiryClock(Clock clock, MemberClocks members, LongSupplier appliedDateMs) {
    this.clock = clock;
    this.members = members;
    this.appliedDateMs = appliedDateMs;
    this.datedAtNanos = clock.nanos();
    this.leapedAtNanos = datedAtNanos;
  }

  /** Reads the date of the last applied command. Call it every few seconds, to notice leaps. */
  void observe() {
    observe(appliedDateMs.getAsLong());
  }

  private synchronized void observe(long appliedMs) {
    if (appliedMs != dateMs) {
      leapedAtNanos = appliedMs - nowMs() > SKEW_MS ? clock.nanos() : leapedAtNanos;
      dateMs = appliedMs;
      datedAtNanos = clock.nanos();
    }
  }

  /** Returns the date last observed plus the time since. */
  synchronized long nowMs() {
    return dateMs + Duration.ofNanos(clock.nanos() - datedAtNanos).toMillis();
  }

  /** Returns a date that has certainly been reached, or 0 while the date is in doubt. */
  synchronized long certainMs() {
    boolean settled = clock.nanos() - leapedAtNanos >= SETTLE.toNanos();
    long reached = members.reachedMs();
    return settled && reached != 0 ? Math.min(nowMs(), reached + SKEW_MS) : 0;
  }
}
