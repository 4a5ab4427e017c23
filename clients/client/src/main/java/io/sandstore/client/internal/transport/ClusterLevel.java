package io.sandstore.client.internal.transport;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.wire.Header;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;

/**
 * Determines whether the cluster has reached a feature level. Nodes report the level in their
 * handshake and in each poll; those of releases until 0.3.0 only in their status. The level never
 * falls, so a sufficient one costs no further request. Thread-safe.
 */
public final class ClusterLevel {

  /** The level of compound commands and of {@code Publish.keep}. */
  public static final int RELEASE_0_3 = 10;

  private static final Duration RECHECK = Duration.ofSeconds(10);

  private final Clock clock;
  private final ClusterClient cluster;
  private volatile Deadline recheck;

  public ClusterLevel(Clock clock, ClusterClient cluster) {
    this.clock = clock;
    this.cluster = cluster;
    this.recheck = clock.deadline(Duration.ZERO);
  }

  /** For callers that have a fallback: may miss a rise within the last 10 seconds. */
  public boolean includes(int level) throws IOException {
    return cluster.reportedLevel() >= level || (recheck.passed() && includesNow(level));
  }

  /** Queries the cluster before it returns false. */
  public boolean includesNow(int level) throws IOException {
    if (cluster.reportedLevel() < level) {
      cluster.awaitService(); // A node that has not joined yet knows no level.
    }
    if (cluster.reportedLevel() < level) {
      Header status =
          cluster.call(Header.newBuilder().setStatusRequest(StatusRequest.getDefaultInstance()));
      cluster.reportLevel(status.getNodeStatus().getFeatureLevel());
      recheck = clock.deadline(RECHECK);
    }
    return cluster.reportedLevel() >= level;
  }
}
