package io.sandstore.client.internal.tree;

import io.sandstore.host.Host;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;

/**
 * Runs up to 64 queries concurrently, and delivers their results in order on the caller's thread.
 * Not thread-safe.
 */
public final class QueryWindow<T> {
  private static final int IN_FLIGHT_MAX = 64;

  /** Each query has its own, shorter deadline. */
  private static final Duration LIMIT = Duration.ofDays(1);

  public interface Receiver<T> {
    void accept(T result) throws IOException;
  }

  private final Host host;
  private final Receiver<T> receiver;
  private final ArrayDeque<CompletableFuture<T>> inFlight = new ArrayDeque<>();

  public QueryWindow(Host host, Receiver<T> receiver) {
    this.host = host;
    this.receiver = receiver;
  }

  /** May throw the error of an earlier query. */
  public void add(BlockingCall<T> query) throws IOException {
    deliverUntil(IN_FLIGHT_MAX - 1);
    inFlight.add(Waits.start(host, "tree query", query));
  }

  public void finish() throws IOException {
    deliverUntil(0);
  }

  private void deliverUntil(int remaining) throws IOException {
    while (inFlight.size() > remaining) {
      receiver.accept(Waits.join(host.clock(), inFlight.pop(), LIMIT));
    }
  }
}
