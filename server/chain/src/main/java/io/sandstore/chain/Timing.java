package io.sandstore.chain;

import java.time.Duration;

/**
 * The protocol's times.
 *
 * @param beat between two heartbeats of a member to another
 * @param lease for so long after it heard from a member does another one take no part in a view
 *     without it; a member that did not answer for so long is suspected. Members may have different
 *     ones, while the setting is changed on one after the other
 * @param driftPercent how much slower than this one another member's clock may run
 */
public record Timing(Duration beat, Duration lease, int driftPercent) {

  public Timing {
    if (beat.multipliedBy(3).compareTo(lease) > 0) {
      throw new IllegalArgumentException(
          "the lease (%d ms) must be at least three heartbeats (%d ms each)"
              .formatted(lease.toMillis(), beat.toMillis()));
    }
  }

  public static Timing standard() {
    return new Timing(Duration.ofMillis(100), Duration.ofMillis(500), 10);
  }

  long beatNanos() {
    return beat.toNanos();
  }

  /** What is promised. */
  long leaseNanos() {
    return lease.toNanos();
  }

  /** In the words of {@link Message.Beat}. */
  int leaseMs() {
    return Math.toIntExact(lease.toMillis());
  }

  /** What is made use of. */
  long usableNanos() {
    return usableNanos(0);
  }

  /**
   * What is made use of a lease.
   *
   * @param promisedMs as the member says that granted it; 0: it does not
   */
  long usableNanos(int promisedMs) {
    long nanos =
        promisedMs > 0
            ? Math.min(lease.toNanos(), Duration.ofMillis(promisedMs).toNanos())
            : lease.toNanos();
    return nanos * (100 - driftPercent) / 100;
  }
}
