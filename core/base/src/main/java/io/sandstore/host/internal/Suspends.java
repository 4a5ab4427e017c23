package io.sandstore.host.internal;

import io.sandstore.host.Clock;
import java.time.Duration;

/**
 * Tells the holder of a lease when not to trust it. The monotonic clock stops while a machine is
 * suspended, so a lease seems valid afterwards although it has expired for everyone else. The wall
 * clock reveals the suspend. A step of the wall clock looks the same, and only delays reads.
 * Thread-safe.
 */
public final class Suspends {
  /** Less than the margin that leases leave for clock drift. */
  private static final long UNNOTICED_NANOS = Duration.ofMillis(50).toNanos();

  /** The two clocks may also drift apart by this fraction of the elapsed time. */
  private static final int DRIFT_DIVISOR = 8;

  private final Clock clock;
  private final long leaseNanos;
  private volatile Moment checked;
  private volatile long distrustedUntil = Long.MIN_VALUE;

  /** Takes the length of the longest lease. */
  public Suspends(Clock clock, long leaseNanos) {
    this.clock = clock;
    this.leaseNanos = leaseNanos;
    this.checked = Moment.now(clock);
  }

  /** Looks for a suspend. Call it whenever a lease is extended. */
  public void check() {
    Moment before = checked;
    Moment now = Moment.now(clock);
    long elapsed = now.nanos() - before.nanos();
    long skippedMillis = now.apartMillis() - before.apartMillis();
    if (skippedMillis > (UNNOTICED_NANOS + elapsed / DRIFT_DIVISOR) / 1_000_000) {
      distrustedUntil = now.nanos() + leaseNanos; // Before other threads see the new moment.
      checked = now;
    } else if (elapsed > UNNOTICED_NANOS) {
      checked = now;
    }
  }

  /** Returns true if a lease that was held before the last suspend may still seem valid. */
  public boolean isRecent() {
    check();
    return distrustedUntil > clock.nanos();
  }

  /** Waits until the leases from before the last suspend have expired. */
  public void awaitTrust() throws InterruptedException {
    while (isRecent()) {
      clock.sleep(Duration.ofNanos(Math.max(1, distrustedUntil - clock.nanos())));
    }
  }
}
