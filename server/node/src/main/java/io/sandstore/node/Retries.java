package io.sandstore.node;

import io.sandstore.host.Clock;
import io.sandstore.host.Failures;
import io.sandstore.host.LogLimit;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Says what keeps something from being done that is tried again and again: aloud, now and then, if
 * it is an error of this process, which may last; others come and go with the cluster.
 */
final class Retries {

  private static final Logger log = LoggerFactory.getLogger(Retries.class);

  private final String what;
  private final LogLimit errors;

  Retries(String what, Clock clock) {
    this.what = what;
    this.errors = new LogLimit(Duration.ofMinutes(1), clock::nanos);
  }

  void failed(Throwable cause) {
    if (cause instanceof Error) {
      errors.say(
          more ->
              log.warn(
                  "{} failed and will be retried: {}{}", what, Failures.describe(cause), more));
    } else {
      log.debug("{} failed and will be retried: {}", what, cause.toString());
    }
  }
}
