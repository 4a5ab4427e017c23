package io.sandstore.chain;

import io.sandstore.host.Clock;
import java.time.Duration;
import java.util.OptionalLong;

/**
 * The head's promises that no other member orders commands, on which clients' leases rest. If the
 * head fails, the others wait for its leases anyway. If it hands over, it must wait for these
 * first. Thread-safe.
 */
final class HeadPromises {

  private final Clock clock;
  private final long longestNanos;
  private long promisedUntil = Long.MIN_VALUE;
  private int suspensions;

  HeadPromises(Clock clock, Timing timing) {
    this.clock = clock;
    this.longestNanos = timing.usableNanos();
  }

  /**
   * @param readableUntil the end of the head's own leases; a single member's never end
   */
  synchronized OptionalLong promise(long readableUntil) {
    long now = clock.nanos();
    if (suspensions > 0 || readableUntil <= now) {
      return OptionalLong.empty();
    }
    long until = Math.min(readableUntil, now + longestNanos);
    promisedUntil = Math.max(promisedUntil, until);
    return OptionalLong.of(until);
  }

  /** Makes no promise until {@link #resume}, and returns when the earlier ones have expired. */
  void suspend() throws InterruptedException {
    long until;
    synchronized (this) {
      suspensions++;
      until = promisedUntil;
    }
    long now = clock.nanos();
    if (until > now) {
      clock.sleep(Duration.ofNanos(until - now));
    }
  }

  synchronized void resume() {
    suspensions--;
  }
}
