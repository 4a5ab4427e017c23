package io.sandstore.client.internal.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Header;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Determines whether the cluster has reached a feature level. Nodes report the level in their
 * handshake and in each poll; those of releases until 0.3.0 only in their status. The level never
 * falls, so a sufficient one costs no further request. Thread-safe.
 */
public final class ClusterLevel {

  /** The level of compound commands and of {@code Publish.keep}. */
  public static final int RELEASE_0_3 = 10;

  /** The level of everything that release 0.4.0 adds. */
  public static final int RELEASE_0_4 = 11;

  /** The level of everything that release 0.5.0 adds. */
  public static final int RELEASE_0_5 = 12;

  /** The level of everything that release 0.6.0 adds. */
  public static final int RELEASE_0_6 = 13;

  private static final Duration RECHECK = Duration.ofSeconds(10);

  private final Clock clock;
  private final ClusterClient cluster;
  private volatile Deadline recheck;

  /** Fair, so that a caller waits only for queries whose deadlines precede its own. */
  private final ReentrantLock querying = new ReentrantLock(true);

  /** When the last successful query started. */
  @GuardedBy("querying")
  private long queriedNanos = -1;

  public ClusterLevel(Clock clock, ClusterClient cluster) {
    this.clock = clock;
    this.cluster = cluster;
    this.recheck = clock.deadline(Duration.ZERO);
  }

  /** For callers that have a fallback: may miss a rise within the last 10 seconds. */
  public boolean includes(int level) throws IOException {
    return cluster.reportedLevel() >= level || (recheck.passed() && query(level, false));
  }

  /** Sends no request, so it misses a rise until the next handshake or poll. */
  public boolean isKnownToInclude(int level) {
    return cluster.reportedLevel() >= level;
  }

  /** Queries the cluster before it returns false. */
  public boolean includesNow(int level) throws IOException {
    return cluster.reportedLevel() >= level || query(level, true);
  }

  /** Concurrent callers share a query; with {@code now}, only one that started after their call. */
  private boolean query(int level, boolean now) throws IOException {
    long calledNanos = clock.nanos();
    Deadline deadline = cluster.deadline();
    try {
      querying.lockInterruptibly();
      try {
        if (now ? queriedNanos <= calledNanos : recheck.passed()) {
          refresh(level, deadline);
        }
      } finally {
        querying.unlock();
      }
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
    return cluster.reportedLevel() >= level;
  }

  @GuardedBy("querying")
  private void refresh(int level, Deadline deadline) throws IOException, InterruptedException {
    cluster.awaitHandshake(deadline);
    if (cluster.reportedLevel() < level) {
      cluster.awaitService(deadline); // A node that has not joined yet knows no level.
    }
    if (cluster.reportedLevel() < level) {
      long startNanos = clock.nanos();
      Header.Builder request =
          Header.newBuilder().setStatusRequest(StatusRequest.getDefaultInstance());
      cluster.reportLevel(cluster.call(request, deadline).getNodeStatus().getFeatureLevel());
      queriedNanos = startNanos;
      recheck = clock.deadline(RECHECK);
    }
  }
}
