package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs the faults of a medium or codec, at most one per minute. Thread-safe. */
final class ThrottledWarning {

  private static final Logger log = LoggerFactory.getLogger(ThrottledWarning.class);
  private static final Duration QUIET = Duration.ofMinutes(1);

  private final Clock clock;
  private volatile Deadline quietUntil;

  ThrottledWarning(Clock clock) {
    this.clock = clock;
    this.quietUntil = clock.deadline(Duration.ZERO);
  }

  /** Logs a fault, and returns it as an exception. */
  ComponentException report(String message, Throwable cause) {
    if (quietUntil.passed()) {
      quietUntil = clock.deadline(QUIET);
      log.warn("{}", message, cause);
    }
    return new ComponentException(message + ": " + cause, cause);
  }
}
