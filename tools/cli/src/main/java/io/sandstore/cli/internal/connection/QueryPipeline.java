package io.sandstore.cli.internal.connection;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Runs up to 32 independent queries concurrently, and passes their results to a consumer in order,
 * on the calling thread. Not thread-safe.
 */
public final class QueryPipeline<T> {
  private static final int IN_FLIGHT_MAX = 32;

  /** Each request has its own, shorter deadline. */
  private static final Duration LIMIT = Duration.ofDays(1);

  private final Host host;
  private final Consumer<T> results;
  private final ArrayDeque<CompletableFuture<T>> inFlight = new ArrayDeque<>();

  public QueryPipeline(SandstoreClient client, Consumer<T> results) {
    this.host = client.parts().host();
    this.results = results;
  }

  /** Starts a query. Throws the error of an earlier one if it has to wait for that. */
  public void add(Uninterrupted.Action<T> query) throws IOException {
    drainTo(IN_FLIGHT_MAX - 1);
    inFlight.add(Waits.start(host, "query", query::run));
  }

  /** Waits for the remaining results. */
  public void finish() throws IOException {
    drainTo(0);
  }

  private void drainTo(int count) throws IOException {
    while (inFlight.size() > count) {
      results.accept(Waits.join(host.clock(), inFlight.pop(), LIMIT));
    }
  }
}
