package io.sandstore.block;

import java.time.Duration;

/**
 * Decides when the {@link Scrubber} works. Passes follow the wall clock, which also advances while
 * the machine sleeps or the node is down.
 *
 * @param period between the starts of two passes
 * @param fixedPause after each step, in place of the period; zero if there is none
 */
record ScrubSchedule(Duration period, Duration fixedPause) {

  /** A small store finishes its pass early, and a machine that slept soon notices it. */
  static final Duration PAUSE_MAX = Duration.ofMinutes(1);

  /**
   * With a fixed pause, a pass lasts one step per block up to this many, however small they are.
   */
  private static final int PASS_STEPS_MIN = 120;

  // A late pass reads this many bytes a second, or this multiple of its normal rate if that is
  // more.
  private static final int CATCH_UP_RATE = 32 << 20;
  private static final int CATCH_UP_FACTOR = 8;

  boolean isFixed() {
    return fixedPause.isPositive();
  }

  /** Returns the time until the next pass; zero or less if it is due. */
  Duration untilNextPass(Duration sincePassStart) {
    return isFixed() ? Duration.ZERO : period.minus(sincePassStart);
  }

  /**
   * Returns the time from the start of a step to that of the next. A pass aims to end after three
   * quarters of the period, which leaves the rest for downtime and busy hours.
   *
   * @param bytes of this step
   * @param bytesLeft before this step
   * @param totalBytes of the whole pass
   */
  Duration stepInterval(Duration sincePassStart, long bytes, long bytesLeft, long totalBytes) {
    if (isFixed()) {
      return fixedPause;
    }
    double passSeconds = period.toMillis() / 1e3 * 0.75;
    double secondsLeft = passSeconds - sincePassStart.toMillis() / 1e3;
    double highestRate = Math.max(CATCH_UP_RATE, CATCH_UP_FACTOR * (totalBytes / passSeconds));
    double seconds =
        Math.max(secondsLeft * bytes / Math.max(bytes, bytesLeft), bytes / highestRate);
    return Duration.ofNanos(Math.min((long) (seconds * 1e9), PAUSE_MAX.toNanos()));
  }

  /** Returns the time from the start of a pass's last step to the earliest next pass. */
  Duration afterPass(long blocks, long steps) {
    return fixedPause.multipliedBy(1 + Math.max(0, Math.min(blocks, PASS_STEPS_MIN) - steps));
  }
}
