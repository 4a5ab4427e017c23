package io.sandstore.replication;

/**
 * How much time passed since the batch before this one, by this machine's monotonic clock: what is
 * measured for one batch is not measured again for the next, and nothing is rounded away.
 */
public final class Elapsed {

  private static final long MILLI = 1_000_000;

  /** Whoever knows a primary hears of it, or is it, more often: else this process stood still. */
  private static final long STILL_NANOS = 5_000 * MILLI;

  /** After this long with a primary, some batch has reported the downtime before it. */
  private static final long REPORTED_NANOS = 30_000 * MILLI;

  /** Downtime that is not reported yet. The time before this process started is unknown. */
  private long downMillis = Long.MAX_VALUE;

  private long orderedSinceNanos;
  private long term;
  private long untilNanos;

  /** Where a new term counts from at the earliest: behind the time without a primary. */
  private long fromNanos = Long.MIN_VALUE;

  private boolean ordered = true;
  private long orderedUntilNanos;

  /** When it was last said; only of use once it was. */
  private long saidNanos;

  private boolean said;

  /**
   * To be called again and again, and before {@link #millis}. Time in which nobody ordered commands
   * does not count, nor time in which this process, and maybe all others, stood still: no client
   * could say that it is there, or what it has open.
   *
   * @param now true if a primary is known, and can order something
   * @param appliedNanos as for {@link #millis}
   */
  public void ordered(boolean now, long appliedNanos, long nowNanos) {
    if (said && ordered && nowNanos - saidNanos > STILL_NANOS) {
      ordered = false;
      orderedUntilNanos = saidNanos;
    }
    if (now && !ordered) {
      long without = nowNanos - orderedUntilNanos;
      // Something may have been applied in that time.
      fromNanos = Math.min(Math.max(fromNanos, appliedNanos) + without, nowNanos);
      untilNanos = Math.min(untilNanos + without, nowNanos);
      downMillis += Math.min(without / MILLI, Long.MAX_VALUE - downMillis);
    } else if (!now && ordered) {
      orderedUntilNanos = nowNanos;
    }
    if (!said || !ordered) {
      orderedSinceNanos = nowNanos;
    } else if (nowNanos - orderedSinceNanos > REPORTED_NANOS) {
      downMillis = 0;
    }
    ordered = now;
    saidNanos = nowNanos;
    said = true;
  }

  /**
   * Returns an upper bound on the recent time that {@link #millis} left out, and resets it. With it
   * the state machine tells downtime from a jump of the wall clock.
   */
  public long takeDowntimeMillis() {
    long taken = downMillis;
    downMillis = 0;
    return taken;
  }

  /**
   * Milliseconds since the batch before.
   *
   * @param newTerm of the batch that is proposed now: counts changes of who proposes
   * @param appliedNanos when the last batch of another primary was applied here: for the first one
   *     of a term. Up to that moment its primary has measured, or nobody has.
   */
  public long millis(long newTerm, long appliedNanos, long nowNanos) {
    if (newTerm != term) {
      term = newTerm;
      untilNanos = Math.max(fromNanos, appliedNanos);
    }
    long countedNanos = ordered ? nowNanos : orderedUntilNanos;
    long millis = Math.max(0, countedNanos - untilNanos) / MILLI;
    untilNanos += millis * MILLI;
    return millis;
  }
}
