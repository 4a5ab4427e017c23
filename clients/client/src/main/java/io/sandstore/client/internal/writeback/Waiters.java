package io.sandstore.client.internal.writeback;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.time.Duration;
import java.util.PriorityQueue;
import java.util.Queue;

/**
 * The callers that wait for a journal's commit. Those whom one commit releases usually come back
 * with their next files, so the next commit waits briefly for them. Otherwise the first one would
 * take a commit alone, while all others wait for it to end. Not thread-safe.
 */
final class Waiters {

  /** About the fixed cost of a commit with a block, which is all that gathering can save. */
  private static final Duration GATHER_MAX = Duration.ofMillis(4);

  private final Clock clock;

  /** The last change for which each caller waits. */
  private final Queue<Long> awaited = new PriorityQueue<>();

  private int expected;
  private long sentNanos;
  private Deadline gatherUntil;

  Waiters(Clock clock) {
    this.clock = clock;
    this.gatherUntil = clock.deadline(Duration.ZERO);
  }

  /** Adds a caller, who counts until the change with this number is settled. */
  void add(long through) {
    awaited.add(through);
  }

  /** Notes that a batch is being sent. */
  void sending() {
    sentNanos = clock.nanos();
    expected = 0;
  }

  void settledThrough(long through) {
    expected = awaited.size();
    long halfCommit = (clock.nanos() - sentNanos) / 2;
    gatherUntil = clock.deadline(Duration.ofNanos(Math.min(halfCommit, GATHER_MAX.toNanos())));
    awaited.removeIf(number -> number <= through);
  }

  /** Returns true if a batch should start for them. */
  boolean areReady() {
    return !awaited.isEmpty() && !isGathering();
  }

  /** Returns how long a caller may sleep before it must check whether a batch is due. */
  Duration pause(Duration limit) {
    return isGathering() ? gatherUntil.leftAtMost(limit) : limit;
  }

  private boolean isGathering() {
    return awaited.size() < expected && !gatherUntil.passed();
  }
}
