package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.time.Duration;
import java.util.LinkedHashMap;

/**
 * Limits how often repair requests a block that no node can supply. A request makes the other
 * holders notice their own loss and send requests in turn, so without a limit the nodes would keep
 * each other busy. Thread-safe.
 */
final class FetchFailures {

  /** Attempts at one block before the pause applies. */
  private static final int ATTEMPTS_WITHOUT_PAUSE = 16;

  /** Shorter than the longest pause of {@link StoreBackoff}, whose rounds must see the failure. */
  private static final Duration PAUSE = Duration.ofSeconds(10);

  /** Above this, the block that failed longest ago is forgotten. */
  private static final int BLOCKS_MAX = 1 << 14;

  private record Failure(int attempts, Deadline next) {}

  private final Clock clock;
  private final LinkedHashMap<Long, Failure> failures = new LinkedHashMap<>();

  FetchFailures(Clock clock) {
    this.clock = clock;
  }

  /** Returns true if it is too early to request the block again. */
  synchronized boolean isPaused(long block) {
    Failure last = failures.get(block);
    return last != null && last.attempts == ATTEMPTS_WITHOUT_PAUSE && !last.next.passed();
  }

  synchronized void failed(long block) {
    Failure last = failures.get(block);
    int attempts = last == null ? 1 : Math.min(last.attempts + 1, ATTEMPTS_WITHOUT_PAUSE);
    failures.putLast(block, new Failure(attempts, clock.deadline(PAUSE)));
    if (failures.size() > BLOCKS_MAX) {
      failures.pollFirstEntry();
    }
  }

  synchronized void succeeded(long block) {
    failures.remove(block);
  }
}
