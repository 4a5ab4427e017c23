package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BackgroundBudget.Work;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.Catalog;
import java.time.Duration;

/**
 * Holds moves to this member back for repair anywhere in the cluster, the node's budget and an
 * optional rate limit.
 */
final class MoveThrottle {
  /** A smaller block or a trim counts as this much, since it still costs a seek or an fsync. */
  private static final int BLOCK_BYTES_MIN = 32 << 10;

  /** Repair that makes no progress for this long does not hold up moves. */
  private static final Duration STALLED = Duration.ofSeconds(20);

  private static final long BATCH_BYTES = 16 << 20;
  private static final Duration POLL = Duration.ofSeconds(1);

  private final LocalMember local;
  private final long bytesPerSecond;
  private Deadline next;
  private Deadline stalled;

  /** The lowest backlog of the current repair. Only a new minimum is progress. */
  private long lowest = Long.MAX_VALUE;

  /**
   * @param bytesPerSecond 0 for no limit
   */
  MoveThrottle(LocalMember local, long bytesPerSecond) {
    this.local = local;
    this.bytesPerSecond = bytesPerSecond;
    this.next = local.clock.deadline(Duration.ZERO);
    this.stalled = next;
  }

  static long cost(Catalog.Row row, long own) {
    return (row.where() & own) != 0 ? BLOCK_BYTES_MIN : Math.max(BLOCK_BYTES_MIN, row.length());
  }

  /** Returns the cost at which a batch is full: under a limit, half a second of transfer. */
  long batchCost() {
    return bytesPerSecond == 0 ? BATCH_BYTES : bytesPerSecond / 2;
  }

  /**
   * Waits until a batch of this cost may start.
   *
   * @param receivers the members on this machine that share its time for moves
   */
  BackgroundBudget.Turn acquire(long cost, int receivers) throws InterruptedException {
    local.clock.sleep(next.left());
    while (local.running && isRepairing()) {
      local.clock.sleep(POLL);
    }
    BackgroundBudget.Turn turn = local.budget.begin(Work.MOVE, receivers);
    if (bytesPerSecond > 0) {
      next = local.clock.deadline(Duration.ofSeconds(cost).dividedBy(bytesPerSecond));
    }
    return turn;
  }

  /** Treats the next backlog as a new repair, even if an earlier one is stuck. */
  void expectRepair() {
    lowest = Long.MAX_VALUE;
  }

  /** Ignores a backlog of less than one batch, which is normal under load. */
  private boolean isRepairing() {
    BlockCensus census = local.catalog.census();
    long backlog = census.underReplicated().minus(census.lost()).bytes();
    if (backlog <= batchCost()) {
      expectRepair();
      return false;
    }
    if (backlog < lowest) {
      lowest = backlog;
      stalled = local.clock.deadline(STALLED);
    }
    return !stalled.passed();
  }
}
