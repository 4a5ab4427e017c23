package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.Catalog;
import java.time.Duration;

/** Limits the rate at which this member receives moved blocks. Repair and clients go first. */
final class MoveThrottle {
  /** A smaller block or a trim counts as this much, since it still costs a seek or an fsync. */
  private static final int BLOCK_BYTES_MIN = 32 << 10;

  /** Repair that makes no progress for this long does not hold up moves. */
  private static final Duration STALLED = Duration.ofSeconds(20);

  /** While clients are active, a machine spends one part in this many of its time on moves. */
  private static final int TIME_PARTS = 4;

  private static final Duration PAUSE_MAX = Duration.ofSeconds(10);
  private static final Duration POLL = Duration.ofSeconds(1);

  private final LocalMember local;
  private final long bytesPerSecond;
  private Deadline next;
  private Deadline stalled;
  private long startedNanos;

  /** The lowest backlog of the current repair. Only a new minimum is progress. */
  private long lowest = Long.MAX_VALUE;

  MoveThrottle(LocalMember local, long bytesPerSecond) {
    this.local = local;
    this.bytesPerSecond = bytesPerSecond;
    this.next = local.clock.deadline(Duration.ZERO);
    this.stalled = next;
  }

  static long cost(Catalog.Row row, long own) {
    return (row.where() & own) != 0 ? BLOCK_BYTES_MIN : Math.max(BLOCK_BYTES_MIN, row.length());
  }

  /** Returns the cost at which a batch is full: half a second of transfer. */
  long batchCost() {
    return bytesPerSecond / 2;
  }

  /** Waits until a batch of this cost may start. */
  void acquire(long cost) throws InterruptedException {
    local.clock.sleep(next.left());
    while (local.running && isRepairing()) {
      local.clock.sleep(POLL);
    }
    next = local.clock.deadline(Duration.ofSeconds(cost).dividedBy(bytesPerSecond));
    startedNanos = local.clock.nanos();
  }

  /**
   * Ends a batch. Its duration shows how busy the CPUs, disks and links on its path are, also when
   * other members share them, so a pause in proportion leaves most of the bottleneck to clients.
   *
   * @param receivers the members on this machine that share its time for moves
   */
  void release(int receivers) {
    int factor = TIME_PARTS * Math.max(1, receivers) - 1;
    long pause = Math.min(PAUSE_MAX.toNanos(), factor * (local.clock.nanos() - startedNanos));
    if (local.takeClientActivity() && pause > next.left().toNanos()) {
      next = local.clock.deadline(Duration.ofNanos(pause));
    }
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
