package io.sandstore.raft;

import java.time.Duration;

/**
 * The protocol's times.
 *
 * @param electionMin a follower that heard from a leader within this time votes for nobody, which
 *     is what a leader's lease rests on; elections start after a random time between it and twice
 *     it. Members may have different ones, while the setting is changed on one after the other
 * @param leaseDriftPercent how much slower than this one another member's clock may run
 */
public record Timing(Duration heartbeat, Duration electionMin, int leaseDriftPercent) {

  /**
   * No lease is longer: a process that starts cannot know for how long the one before it promised
   * to keep still, and keeps still for as long as this.
   */
  private static final Duration PROMISED_MAX = Duration.ofMillis(700);

  public Timing {
    if (3 * heartbeat.toNanos() > electionMin.toNanos()) {
      throw new IllegalArgumentException(
          "the election timeout (%d ms) must be at least three heartbeats (%d ms each)"
              .formatted(electionMin.toMillis(), heartbeat.toMillis()));
    }
  }

  public static Timing standard() {
    return new Timing(Duration.ofMillis(100), Duration.ofMillis(700), 10);
  }

  long heartbeatNanos() {
    return heartbeat.toNanos();
  }

  long electionNanos() {
    return electionMin.toNanos();
  }

  /** Returns the time from a leader's stall to the first disk probe, and between probes. */
  long probeNanos() {
    return electionNanos() / 2;
  }

  /** In the words of {@link Message.HeartbeatReply}. */
  int stillMs() {
    return Math.toIntExact(electionMin.toMillis());
  }

  /** How long a process that starts votes for nobody, whatever the one before it was set to. */
  long startNanos() {
    return Math.max(electionMin.toNanos(), PROMISED_MAX.toNanos());
  }

  /**
   * How long a lease is.
   *
   * @param stillMs as the member said that echoed a heartbeat; 0: it did not
   */
  long leaseNanos(int stillMs) {
    long still = Math.min(electionMin.toNanos(), PROMISED_MAX.toNanos());
    if (stillMs > 0) {
      still = Math.min(still, Duration.ofMillis(stillMs).toNanos());
    }
    return still * (100 - leaseDriftPercent) / 100;
  }
}
