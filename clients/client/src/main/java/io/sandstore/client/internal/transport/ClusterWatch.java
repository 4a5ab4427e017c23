package io.sandstore.client.internal.transport;

import io.sandstore.client.ClientConfig;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.Logs;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Notices when a cluster's nodes change, and when a new cluster has replaced it. Thread-safe. */
public final class ClusterWatch {
  /** Shorter than the time in which a node can join and all others can leave. */
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  /** During an outage, so that a replacement is usually known before the next request. */
  private static final Duration RETRY = Duration.ofMillis(250);

  /** The intervals between two polls of a crowded cluster. */
  private static final int CROWDED_INTERVALS = 10;

  private final Host host;
  private final ClientConfig config;
  private final ClusterClient cluster;
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
  private final ScopedLock probing = new ScopedLock();
  private volatile Probe latest = new Probe(false, null);

  private final List<Consumer<Optional<IOException>>> listeners = new CopyOnWriteArrayList<>();

  /** Only the polling thread uses it. */
  private Optional<IOException> reported = Optional.empty();

  private record Probe(boolean replaced, @Nullable IOException failure) {}

  public ClusterWatch(Host host, ClientConfig config, ClusterClient cluster) {
    this.host = host;
    this.config = config;
    this.cluster = cluster;
  }

  /** Polls the list of nodes from the client's first response until {@link #close}. */
  public void start() {
    host.threads().start("watch cluster", this::poll);
  }

  private void poll() {
    try {
      Duration pause = INTERVAL;
      boolean logged = false;
      for (int round = 0; awaitNextPoll(pause); round++) {
        try {
          boolean reached = cluster.clusterId().isEmpty() || cluster.pollNodes(round);
          Optional<IOException> rejection = cluster.takeRejection();
          if (reached || rejection.isPresent()) {
            report(reached ? Optional.empty() : rejection);
          }
          boolean outage = !reached && !cluster.isReplaced();
          pause = outage ? RETRY : INTERVAL;
        } catch (RuntimeException e) {
          if (!logged) {
            Logs.of(ClusterWatch.class).warn("cannot poll the nodes; retrying", e);
          }
          logged = true;
          pause = INTERVAL;
        }
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns false if this watch was closed. */
  private boolean awaitNextPoll(Duration pause) throws InterruptedException {
    for (int i = 1; !Waits.succeeds(host.clock(), closed, i == 1 ? pause : INTERVAL); i++) {
      if (i == CROWDED_INTERVALS || !cluster.mayDelayPoll()) {
        return true;
      }
    }
    return false;
  }

  /** See {@code SandstoreClient.onRejection}. */
  public void listen(Consumer<Optional<IOException>> listener) {
    listeners.add(listener);
  }

  /** Passes the listeners on to the watch of the client that replaces this one. */
  public void passListeners(ClusterWatch next) {
    listeners.forEach(listener -> listener.accept(Optional.empty()));
    next.listeners.addAll(listeners);
  }

  private void report(Optional<IOException> found) {
    if (listeners.isEmpty() || isReported(found)) {
      return;
    }
    try {
      boolean followed = found.orElse(null) instanceof PosixException && isReplaced();
      Optional<IOException> rejection = followed ? Optional.empty() : found;
      if (!isReported(rejection)) {
        reported = rejection;
        listeners.forEach(listener -> listener.accept(rejection));
      }
    } catch (IOException _) {
      // The new cluster does not serve yet. The next poll checks again.
    }
  }

  /** Compares only the kinds, because the messages name different nodes. */
  private boolean isReported(Optional<IOException> rejection) {
    return rejection.map(Object::getClass).equals(reported.map(Object::getClass));
  }

  /** See {@code SandstoreClient.isClusterReplaced}. Concurrent callers share one probe. */
  public boolean isReplaced() throws IOException {
    Probe before = latest;
    if (before.replaced || !cluster.isReplaced()) {
      return before.replaced;
    }
    try (var _ = probing.hold()) {
      if (latest == before) {
        latest = probe();
      }
      if (latest.failure != null) {
        throw latest.failure;
      }
      return latest.replaced;
    }
  }

  /** Only in-memory clusters count generations. A new cluster on disks is not followed. */
  private Probe probe() {
    try (ClusterClient probe = new ClusterClient(host, config)) {
      Deadline deadline = probe.deadline();
      probe.awaitHandshake(deadline);
      probe.level().awaitService(deadline);
      boolean replaced =
          !probe.clusterId().equals(cluster.clusterId())
              && new AdminClient(host.clock(), probe)
                  .status().getNodesList().stream()
                      .anyMatch(node -> node.getStatus().getGeneration() > 0);
      if (replaced) {
        cluster.abandon();
      }
      return new Probe(replaced, null);
    } catch (IOException e) {
      return new Probe(false, e);
    } catch (InterruptedException e) {
      return new Probe(false, Waits.interrupted(e));
    }
  }

  public void close() {
    closed.complete(true);
  }
}
