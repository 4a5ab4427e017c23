package io.sandstore.client.internal;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Logs;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * Keeps a long-running process connected while nodes are replaced, and after an in-memory cluster
 * has restarted empty. Thread-safe.
 *
 * <p>A client never changes its cluster, because inode, block and session numbers repeat in the
 * next one. The tracker instead replaces the client together with everything that was built on it.
 * Old handles keep the old client, which sends no more requests.
 *
 * @param <T> all state of the process that is valid for only one cluster
 */
public final class ClusterTracker<T> implements Closeable {

  /** A function that may use the cluster. */
  public interface Operation<A, R> {
    R apply(A argument) throws IOException;
  }

  private record Generation<T>(SandstoreClient client, T state) {}

  private final Operation<SandstoreClient, T> rebuild;
  private final Consumer<T> discard;
  private final ScopedLock switching = new ScopedLock();
  private volatile Generation<T> current;

  /**
   * The newest client that was created here. It is ahead of {@link #current} if a rebuild failed.
   */
  private @Nullable SandstoreClient owned;

  private boolean closed;

  /** Creates a tracker whose state needs no cleanup. */
  public ClusterTracker(SandstoreClient client, T state, Operation<SandstoreClient, T> rebuild) {
    this(client, state, rebuild, _ -> {});
  }

  /**
   * Starts to follow a client's cluster.
   *
   * @param client remains the caller's to close, but is closed here if its cluster is replaced
   * @param rebuild creates the state for a new cluster; after a failure, the next call repeats it
   * @param discard releases the state of a replaced cluster, before its client is closed
   */
  public ClusterTracker(
      SandstoreClient client, T state, Operation<SandstoreClient, T> rebuild, Consumer<T> discard) {
    this.rebuild = rebuild;
    this.discard = discard;
    this.current = new Generation<>(client, state);
  }

  /** Returns the state for one request. Blocks only if the cluster appears to be replaced. */
  public T current() throws IOException {
    return follow(current).state;
  }

  /** Returns the newest state without blocking. Its cluster may be gone. */
  public T latest() {
    return current.state;
  }

  /** Runs an operation, and repeats it once in the new cluster if the old one is gone. */
  public <R> R call(Operation<T, R> operation) throws IOException {
    Generation<T> used = follow(current);
    try {
      return operation.apply(used.state);
    } catch (PosixException e) {
      Generation<T> next = e.errno() == Errno.ESTALE ? follow(used) : used;
      if (next == used) {
        throw e;
      }
      return operation.apply(next.state);
    }
  }

  private Generation<T> follow(Generation<T> known) throws IOException {
    if (!known.client.isClusterReplaced()) {
      return known;
    }
    try (var _ = switching.hold()) {
      if (current == known && !closed) {
        if (owned == null || owned == known.client) {
          // Not a constant: starting the logger would delay every short program.
          Logger log = Logs.of(ClusterTracker.class);
          log.warn("the cluster has lost its data; continuing with the new, empty cluster");
          discard.accept(known.state);
          owned = known.client.reconnect();
        } else if (owned.isClusterReplaced()) {
          owned = owned.reconnect();
        }
        current = new Generation<>(owned, rebuild.apply(owned));
      }
      return current;
    }
  }

  /** Stops following, and closes the client if it was created here. */
  @Override
  public void close() throws IOException {
    try (var _ = switching.hold()) {
      closed = true;
      if (owned != null) {
        owned.close();
      }
    }
  }
}
