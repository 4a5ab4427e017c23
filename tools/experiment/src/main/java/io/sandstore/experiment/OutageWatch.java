package io.sandstore.experiment;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** Detects that this computer slept or could not reach the site. Thread-safe. */
final class OutageWatch implements AutoCloseable {

  static final Duration PERIOD = Duration.ofSeconds(2);

  /** Half an hour or more of the time in which this computer is awake. */
  static final int PROBES_MAX = 900;

  /** A longer gap between two readings of the clock means that this process did not run. */
  private static final Duration SLEEP = Duration.ofSeconds(6);

  private final BooleanSupplier reachable;
  private final LongSupplier wallMillis;
  private final Duration period;
  private final ScheduledExecutorService timer =
      Executors.newScheduledThreadPool(2, Thread.ofPlatform().daemon().factory());
  private long lastMillis;
  private long outages;

  /**
   * @param reachable probes the site, within a deadline
   * @param wallMillis a clock that advances during sleep, unlike {@link System#nanoTime}
   */
  OutageWatch(BooleanSupplier reachable, LongSupplier wallMillis, Duration period) {
    this.reachable = reachable;
    this.wallMillis = wallMillis;
    this.period = period;
    this.lastMillis = wallMillis.getAsLong();
  }

  /** Starts to check periodically. */
  void start() {
    long millis = period.toMillis();
    var _ = timer.scheduleWithFixedDelay(this::readClock, 0, millis / 2, TimeUnit.MILLISECONDS);
    var _ = timer.scheduleWithFixedDelay(this::probe, millis, millis, TimeUnit.MILLISECONDS);
  }

  private synchronized long readClock() {
    long now = wallMillis.getAsLong();
    if (now - lastMillis > SLEEP.toMillis()) {
      outages++;
    }
    lastMillis = now;
    return outages;
  }

  private boolean probe() {
    if (reachable.getAsBoolean()) {
      return true;
    }
    synchronized (this) {
      outages++;
    }
    return false;
  }

  /** Checks now, and returns a number that has grown if there was an outage since the last call. */
  long outages() {
    probe();
    return readClock();
  }

  /**
   * Waits until the site is reachable.
   *
   * @throws IOException after {@link #PROBES_MAX} failed probes
   */
  void awaitSite() throws IOException, InterruptedException {
    await("the cluster", this::probe);
  }

  /** As {@link #awaitSite}, for any service. */
  void await(String service, BooleanSupplier probe) throws IOException, InterruptedException {
    for (int probes = 1; !probe.getAsBoolean(); probes++) {
      if (probes == 1) {
        System.out.println("  " + service + " is unreachable; waiting for it");
      }
      if (probes == PROBES_MAX) {
        throw new IOException(service + " is still unreachable after " + probes + " attempts");
      }
      Thread.sleep(period);
    }
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }
}
