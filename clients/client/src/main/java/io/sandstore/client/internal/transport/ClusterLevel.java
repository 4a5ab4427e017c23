package io.sandstore.client.internal.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Ask;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Query;
import io.sandstore.wire.StatFs;
import io.sandstore.wire.StatusRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Determines whether the cluster has reached a feature level, and rejects a cluster below the
 * {@link #FLOOR}. Nodes report the level in their handshake and in each poll. The level never
 * falls, so a sufficient one costs no further request. Thread-safe.
 */
public final class ClusterLevel {

  /** The lowest level that this client works with: that of the previous release, 0.5.0. */
  public static final int FLOOR = 12;

  /** The level of everything that release 0.6.0 adds. */
  public static final int RELEASE_0_6 = 13;

  private static final Duration RECHECK = Duration.ofSeconds(10);
  private static final Duration PRIMARY_RETRY = Duration.ofMillis(250);

  /**
   * Connects if no node has completed a handshake yet, and reports the levels in the handshakes.
   */
  interface Handshake {
    void await(Deadline deadline) throws InterruptedException;
  }

  /** Sends a request to any node, whatever the level is. */
  interface Sender {
    Header send(Header.Builder request, Deadline deadline) throws IOException, InterruptedException;
  }

  private final Clock clock;
  private final Duration timeout;
  private final Handshake handshake;
  private final Sender sender;

  /** The highest level that a node has reported, or 0. */
  private final AtomicInteger reported = new AtomicInteger();

  private volatile Deadline recheck;

  /** Fair, so that a caller waits only for queries whose deadlines precede its own. */
  private final ReentrantLock querying = new ReentrantLock(true);

  /** When the last successful query started. */
  @GuardedBy("querying")
  private long queriedNanos = -1;

  ClusterLevel(Clock clock, Duration timeout, Handshake handshake, Sender sender) {
    this.clock = clock;
    this.timeout = timeout;
    this.handshake = handshake;
    this.sender = sender;
    this.recheck = clock.deadline(Duration.ZERO);
  }

  /** For callers that have a fallback: may miss a rise within the last 10 seconds. */
  public boolean includes(int level) throws IOException {
    return reported.get() >= level || (recheck.passed() && query(level, false));
  }

  /** Queries the cluster before it returns false. */
  public boolean includesNow(int level) throws IOException {
    return reported.get() >= level || query(level, true);
  }

  void report(int level) {
    if (level > reported.get()) {
      reported.accumulateAndGet(level, Math::max);
    }
  }

  /**
   * Waits for a handshake, and for evidence that the cluster has reached the floor. A handshake's
   * level may lag or be unknown, so only the primary's status leads to a rejection.
   *
   * @throws PosixException EOPNOTSUPP if the cluster is below the floor
   */
  void requireFloor(Deadline deadline) throws IOException, InterruptedException {
    if (reported.get() < FLOOR) {
      handshake.await(deadline);
    }
    while (reported.get() < FLOOR && !reaches(FLOOR, deadline)) {
      List<NodeStatus> nodes = statusOfAll(deadline);
      nodes.forEach(node -> report(node.getFeatureLevel()));
      if (reported.get() >= FLOOR) {
        return;
      }
      if (nodes.stream().anyMatch(node -> node.getName().equals(node.getPrimary()))) {
        throw new PosixException(
            Errno.EOPNOTSUPP,
            ("the cluster is at feature level %d, but this client needs level %d: run 'sandstore"
                    + " finalize' if all nodes run release 0.5.0 or later; otherwise stop all"
                    + " nodes and start them with this release")
                .formatted(reported.get(), FLOOR));
      }
      clock.sleep(deadline.leftAtMost(PRIMARY_RETRY));
    }
  }

  /** Concurrent callers share a query; with {@code now}, only one that started after their call. */
  private boolean query(int level, boolean now) throws IOException {
    long calledNanos = clock.nanos();
    Deadline deadline = clock.deadline(timeout);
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
    return reported.get() >= level;
  }

  @GuardedBy("querying")
  private void refresh(int level, Deadline deadline) throws IOException, InterruptedException {
    handshake.await(deadline);
    long startNanos = clock.nanos();
    if (reported.get() < level && !reaches(level, deadline)) {
      queriedNanos = startNanos;
      recheck = clock.deadline(RECHECK);
    }
  }

  /** Waits until a node answers a query. */
  void awaitService(Deadline deadline) throws IOException, InterruptedException {
    Query.Builder any = Query.newBuilder().setStatFs(StatFs.getDefaultInstance());
    Header.Builder ask = Header.newBuilder().setAsk(Ask.newBuilder().setQuery(any));
    Responses.check(sender.send(ask, deadline).getAnswer());
  }

  /** Requests a node's level once it answers queries. One that has not joined yet knows none. */
  private boolean reaches(int level, Deadline deadline) throws IOException, InterruptedException {
    awaitService(deadline);
    if (reported.get() < level) {
      report(status(false, deadline).getNodeStatus().getFeatureLevel());
    }
    return reported.get() >= level;
  }

  private List<NodeStatus> statusOfAll(Deadline deadline) throws IOException, InterruptedException {
    return status(true, deadline).getClusterStatus().getNodesList().stream()
        .filter(ClusterStatus.Entry::hasStatus)
        .map(ClusterStatus.Entry::getStatus)
        .toList();
  }

  private Header status(boolean all, Deadline deadline) throws IOException, InterruptedException {
    return sender.send(
        Header.newBuilder().setStatusRequest(StatusRequest.newBuilder().setAll(all)), deadline);
  }
}
