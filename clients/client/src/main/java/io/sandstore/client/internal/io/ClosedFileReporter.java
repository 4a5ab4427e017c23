package io.sandstore.client.internal.io;

import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.wire.Command;
import io.sandstore.wire.Header;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.RetainOrphans;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells the cluster when the last handle of a file without a name is closed, so that the file stops
 * counting toward quotas. A report that fails is dropped, because the cluster reaps the file soon
 * anyway. Thread-safe.
 */
public final class ClosedFileReporter {

  public static final int INODES_PER_REQUEST = 4096;

  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** No report is sent for this long after a failure, so closing many files costs one timeout. */
  private static final Duration PAUSE = Duration.ofSeconds(10);

  private final Host host;
  private final ClusterClient cluster;
  private final BooleanSupplier closing;

  /** The number of handles of each open inode. Guarded by this, as are the next three fields. */
  private final Map<Long, Integer> handles = new HashMap<>();

  /** The open inodes that count toward quotas even if they have been deleted. */
  private final Set<Long> counted = new HashSet<>();

  /** Holds at most {@link HandoverState#OPEN_MAX} inodes. */
  private final Set<Long> queued = new TreeSet<>();

  private boolean sending;
  private volatile @Nullable Deadline pausedUntil;

  public ClosedFileReporter(Host host, ClusterClient cluster, BooleanSupplier closing) {
    this.host = host;
    this.cluster = cluster;
    this.closing = closing;
  }

  public synchronized void opened(long inode) {
    handles.merge(inode, 1, Integer::sum);
    if (queued.remove(inode)) {
      counted.add(inode);
    }
  }

  /** Records that the cluster was told that a file is open. It may have been closed meanwhile. */
  public synchronized void retained(long inode) {
    if (handles.containsKey(inode)) {
      counted.add(inode);
    } else {
      enqueue(inode);
    }
  }

  /**
   * Records the close of a handle. Waits for the cluster only if the file is known to have no name,
   * so that the caller can use the space immediately.
   */
  public void closed(long inode, boolean nameless) {
    synchronized (this) {
      if (handles.computeIfPresent(inode, (_, count) -> count == 1 ? null : count - 1) != null) {
        if (nameless) {
          counted.add(inode);
        }
        return;
      }
      if (counted.remove(inode) && !nameless) {
        enqueue(inode);
      }
    }
    if (nameless) {
      send(List.of(inode));
    }
  }

  private void enqueue(long inode) {
    if (queued.size() < HandoverState.OPEN_MAX && queued.add(inode) && !sending) {
      sending = true;
      host.threads().start("report closed files", this::sendQueued);
    }
  }

  private void sendQueued() {
    for (List<Long> inodes = take(); !inodes.isEmpty(); inodes = take()) {
      send(inodes);
    }
  }

  private synchronized List<Long> take() {
    List<Long> inodes = queued.stream().limit(INODES_PER_REQUEST).toList();
    inodes.forEach(queued::remove);
    sending = !inodes.isEmpty();
    return inodes;
  }

  /** Returns the request for a report, which needs no session. */
  public static Header.Builder request(RetainOrphans.Builder op) {
    return Header.newBuilder()
        .setMutate(Mutate.newBuilder().setCommand(Command.newBuilder().setRetainOrphans(op)));
  }

  private void send(List<Long> inodes) {
    Deadline paused = pausedUntil;
    if (closing.getAsBoolean() || (paused != null && !paused.passed())) {
      return;
    }
    RetainOrphans.Builder op = RetainOrphans.newBuilder().addAllInodes(inodes).setClosed(true);
    try {
      if (!cluster.tryCall(request(op), TIMEOUT)) {
        pausedUntil = host.clock().deadline(PAUSE);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
