package io.sandstore.node.internal.request;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.namespace.Cost;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.lease.CacheLeaseTable;
import io.sandstore.node.internal.membership.ClusterSpace;
import io.sandstore.wire.FileSystemStats;
import java.io.IOException;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Allows exclusive leases only while the disks and heaps have room for a full journal of every
 * holder. Closer to a limit, clients write through and get exact errors. Thread-safe.
 */
public final class WriteBackSpace {

  private static final long DISK_BYTES_PER_HOLDER = 32L << 20;
  private static final long HEAP_BYTES_PER_HOLDER = 4L << 20;

  // The margins are for what other clients add until the holders have committed.
  private static final long DISK_MARGIN_BYTES = 64L << 20;
  private static final int HEAP_MARGIN_DIVISOR = 16;

  private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);
  private static final Duration CHECK_LIMIT = Duration.ofSeconds(1);

  private final Host host;
  private final ClusterSpace space;
  private final Budget budget;
  private final LongSupplier stateBytes;
  private final CacheLeaseTable table;

  @GuardedBy("this")
  private boolean monitoring;

  public WriteBackSpace(
      Host host,
      ClusterSpace space,
      Budget budget,
      LongSupplier stateBytes,
      CacheLeaseTable table) {
    this.host = host;
    this.space = space;
    this.budget = budget;
    this.stateBytes = stateBytes;
    this.table = table;
  }

  /** Returns true if there is room for this client's journal and those of the other holders. */
  boolean admits(long client, Deadline deadline) throws InterruptedException {
    return fits(table.ownersExcept(client, host.clock().nanos()) + 1, deadline);
  }

  private boolean fits(int holders, Deadline deadline) throws InterruptedException {
    long heapBytes = holders * HEAP_BYTES_PER_HOLDER + stateBytes.getAsLong() / HEAP_MARGIN_DIVISOR;
    long diskBytes = holders * DISK_BYTES_PER_HOLDER + DISK_MARGIN_BYTES;
    if (budget.shortage(new Cost(Cost.Kind.GROWS, heapBytes, diskBytes)).isPresent()) {
      return false;
    }
    FileSystemStats.Builder stats = FileSystemStats.newBuilder();
    try {
      space.describe(stats, deadline);
    } catch (IOException e) {
      return false; // Writing through is always safe.
    }
    return stats.getAvailableBytes() >= diskBytes;
  }

  /** Checks the space for as long as there are holders, and recalls them when it runs low. */
  synchronized void monitor() {
    if (!monitoring && holders() > 0) {
      monitoring = true;
      host.threads().start("monitor write-back space", this::recallWhenLow);
    }
  }

  private void recallWhenLow() {
    try {
      while (continuesMonitoring()) {
        if (!fits(holders(), host.clock().deadline(CHECK_LIMIT))) {
          table.recallWhere(_ -> true, host.clock().nanos());
        }
        host.clock().sleep(CHECK_INTERVAL);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized boolean continuesMonitoring() {
    monitoring = holders() > 0;
    return monitoring;
  }

  private int holders() {
    return table.ownersExcept(0, host.clock().nanos());
  }
}
