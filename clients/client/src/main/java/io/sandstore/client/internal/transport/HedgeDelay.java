package io.sandstore.client.internal.transport;

import java.time.Duration;
import java.util.Arrays;

/**
 * After which time a second holder is asked: when nineteen of twenty recent answers had come (Dean
 * and Barroso, "The Tail at Scale", 2013). Few of all requests may be asked twice, so that hedging
 * never doubles the load of a cluster that is slow because it is busy.
 *
 * <p>Pure. Thread-safe.
 */
final class HedgeDelay {

  static final Duration SHORTEST = Duration.ofMillis(50);
  static final Duration LONGEST = Duration.ofSeconds(1);
  static final Duration UNTIL_KNOWN = Duration.ofMillis(200);

  /** Hedges that may follow one another at once, as many as a client's readers wait for. */
  static final int BURST = 16;

  /** Requests that earn one hedge. */
  static final int REQUESTS_PER_HEDGE = 10;

  private static final int REMEMBERED = 64;
  private static final int ENOUGH = 8;
  private static final int LARGE_BYTES = 1 << 20;
  private static final Duration QUICK = Duration.ofMillis(500);

  private final long[] latencies = new long[REMEMBERED];
  private long answers;
  private long quickAnswers;

  /** The number of {@link #latencies} above {@link #SHORTEST}. */
  private int slow;

  private int credit = BURST * REQUESTS_PER_HEDGE;

  /** A request was answered, this long after it was sent. */
  synchronized void answered(long nanos) {
    int slot = (int) (answers++ % REMEMBERED);
    slow += (nanos > SHORTEST.toNanos() ? 1 : 0) - (latencies[slot] > SHORTEST.toNanos() ? 1 : 0);
    latencies[slot] = nanos;
    credit = Math.min(credit + 1, BURST * REQUESTS_PER_HEDGE);
  }

  /** Records the size of a response. Small ones say nothing about the link's bandwidth. */
  synchronized void transferred(int bytes, long nanos) {
    if (nanos > QUICK.toNanos()) {
      quickAnswers = 0;
    } else if (bytes >= LARGE_BYTES) {
      quickAnswers++;
    }
  }

  /** Returns true if several large responses have arrived since the last slow one. */
  synchronized boolean isQuick() {
    return quickAnswers >= ENOUGH;
  }

  synchronized Duration delay() {
    int known = (int) Math.min(answers, REMEMBERED);
    if (known < ENOUGH) {
      return UNTIL_KNOWN;
    }
    if (slow == 0) {
      return SHORTEST; // Every read gets here, so the usual case does not sort.
    }
    long[] sorted = Arrays.copyOf(latencies, known);
    Arrays.sort(sorted);
    long p95 = sorted[known * 95 / 100];
    return Duration.ofNanos(Math.clamp(p95, SHORTEST.toNanos(), LONGEST.toNanos()));
  }

  /** True if a request may be asked a second time now; that is counted. */
  synchronized boolean mayHedge() {
    boolean may = credit >= REQUESTS_PER_HEDGE;
    credit -= may ? REQUESTS_PER_HEDGE : 0;
    return may;
  }
}
