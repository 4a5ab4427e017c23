package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.host.Failures;
import io.sandstore.host.LogLimit;
import java.io.IOException;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A background job that repeats one step on one thread, and outlasts the step's failures. */
public abstract class PeriodicJob {

  private static final Logger log = LoggerFactory.getLogger(PeriodicJob.class);

  protected final Clock clock;
  private final String name;
  private final Duration pause;
  private final LogLimit errors;
  private volatile boolean running = true;

  protected PeriodicJob(String name, Clock clock, Duration pause) {
    this.clock = clock;
    this.name = name;
    this.pause = pause;
    this.errors = new LogLimit(Duration.ofMinutes(1), clock::nanos);
  }

  protected abstract void step() throws IOException, InterruptedException;

  /** Alternates pauses and steps until the job is closed or the thread is interrupted. */
  public final void run() {
    while (running) {
      try {
        clock.sleep(pause);
        if (running) {
          step();
        }
      } catch (IOException | RuntimeException | Error e) {
        logFailure(e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  /** Prevents further steps, without waiting for the current one. Thread-safe. */
  public final void close() {
    running = false;
  }

  protected final boolean isRunning() {
    return running;
  }

  /** Warns only about errors of this process. Other failures are normal during a failover. */
  protected final void logFailure(Throwable cause) {
    if (cause instanceof Error) {
      String reason = Failures.describe(cause);
      errors.say(more -> log.warn("{} failed and will be retried: {}{}", name, reason, more));
    } else {
      log.debug("{} failed and will be retried: {}", name, cause.toString());
    }
  }
}
