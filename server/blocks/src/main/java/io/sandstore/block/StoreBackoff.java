package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Slows repair down while this node cannot store the blocks that it lacks, and remembers why.
 * Repair works in rounds. A round with a failure doubles the pause before the next one, and a round
 * without one ends the backoff. Thread-safe.
 */
final class StoreBackoff {

  private static final Logger log = LoggerFactory.getLogger(StoreBackoff.class);
  private static final Duration PAUSE_MIN = Duration.ofMillis(500);
  private static final Duration PAUSE_MAX = Duration.ofSeconds(16);

  private final Clock clock;
  private Duration pause = PAUSE_MIN;
  private Deadline nextRound;
  private String reason = "";
  private boolean failed;
  private boolean wastedFetch;

  StoreBackoff(Clock clock) {
    this.clock = clock;
    this.nextRound = clock.deadline(Duration.ZERO);
  }

  /** Returns why blocks cannot be stored; empty if they can. */
  synchronized String reason() {
    return reason;
  }

  /** Returns false if it is too early for another round. */
  synchronized boolean beginRound() {
    if (!reason.isEmpty() && !nextRound.passed()) {
      return false;
    }
    failed = false;
    wastedFetch = false;
    return true;
  }

  synchronized void endRound() {
    if (failed) {
      nextRound = clock.deadline(pause);
      pause = pause.compareTo(PAUSE_MAX) < 0 ? pause.multipliedBy(2) : PAUSE_MAX;
    } else if (!reason.isEmpty()) {
      log.info("this node can store replicas again");
      reason = "";
      pause = PAUSE_MIN;
    }
  }

  /** Returns false once a block has been fetched in vain in this round. */
  synchronized boolean mayFetch() {
    return !wastedFetch;
  }

  /** Records that a block was not fetched for lack of space. Smaller ones may still fit. */
  synchronized void noSpace() {
    failed("no space left for the replicas that it lacks");
  }

  /** Records that a block was fetched but could not be stored. */
  synchronized void storeFailed(String why) {
    wastedFetch = true;
    failed("cannot store the replicas that it lacks: " + why);
  }

  private void failed(String why) {
    if (reason.isEmpty()) {
      log.warn("this node is degraded: {}", why);
    }
    reason = why;
    failed = true;
  }
}
