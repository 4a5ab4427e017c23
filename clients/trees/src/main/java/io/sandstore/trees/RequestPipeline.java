package io.sandstore.trees;

import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;

/**
 * Runs up to 32 independent requests concurrently, and passes their results to a receiver in order,
 * on the calling thread. Not thread-safe.
 */
public final class RequestPipeline<T> {
  private static final int IN_FLIGHT_MAX = 32;

  /** Each request has its own, shorter deadline. */
  private static final Duration LIMIT = Duration.ofDays(1);

  public interface Receiver<T> {
    void accept(T result) throws IOException;
  }

  private final Host host;
  private final Receiver<T> results;
  private final ArrayDeque<CompletableFuture<T>> inFlight = new ArrayDeque<>();

  public RequestPipeline(Host host, Receiver<T> results) {
    this.host = host;
    this.results = results;
  }

  /** Starts a request. Throws the error of an earlier one if it has to wait for that. */
  public void add(Uninterrupted.Action<T> request) throws IOException {
    drainTo(IN_FLIGHT_MAX - 1);
    inFlight.add(Waits.start(host, "request", request::run));
  }

  /** Waits for the remaining results. */
  public void finish() throws IOException {
    drainTo(0);
  }

  /**
   * After a failure, the requests in flight may still take effect, so their results are passed on.
   */
  private void drainTo(int count) throws IOException {
    IOException failure = null;
    while (inFlight.size() > (failure == null ? count : 0)) {
      T result;
      try {
        result = Waits.join(host.clock(), inFlight.pop(), LIMIT);
      } catch (IOException e) {
        failure = failure == null ? e : failure;
        continue;
      }
      results.accept(result);
    }
    if (failure != null) {
      throw failure;
    }
  }
}
