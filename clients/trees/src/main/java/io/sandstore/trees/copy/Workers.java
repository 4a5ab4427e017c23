package io.sandstore.trees.copy;

import io.sandstore.client.SandFile;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Runs the tasks of a copy concurrently, up to a total weight. The error of a task is thrown by a
 * later call. Only one thread may call it.
 */
final class Workers implements Closeable {
  /** The weight of a file that is streamed. */
  static final int STREAM = 8;

  /** Each takes up to 8 MiB of memory. */
  private static final int BATCHES_MAX = 8;

  private record Running(CompletableFuture<?> result, int weight) {}

  private final Host host;
  private final int capacity;
  private final List<Running> running = new ArrayList<>();
  private int load;

  Workers(Host host, int streams) {
    this.host = host;
    this.capacity = streams * STREAM;
  }

  void startBatch(Attempts.Task task) throws IOException {
    start(Math.max(STREAM, capacity / BATCHES_MAX), task);
  }

  void start(int weight, Attempts.Task task) throws IOException {
    awaitLoad(capacity - weight);
    load += weight;
    running.add(new Running(Uninterrupted.start(host, "copy", task.asAction()), weight));
  }

  void awaitAll() throws IOException {
    awaitLoad(0);
  }

  private void awaitLoad(int loadMax) throws IOException {
    while (load > loadMax) {
      await(CompletableFuture.anyOf(results()));
      for (Running task : List.copyOf(running)) {
        if (task.result.isDone()) {
          running.remove(task);
          load -= task.weight;
          Waits.join(host.clock(), task.result, SandFile.FOREVER);
        }
      }
    }
  }

  private CompletableFuture<?>[] results() {
    return running.stream().map(Running::result).toArray(CompletableFuture<?>[]::new);
  }

  /** Each request of a task has its own deadline. */
  private void await(CompletableFuture<?> event) throws IOException {
    var _ = Waits.interruptibly(() -> Waits.succeeds(host.clock(), event, SandFile.FOREVER));
  }

  /** Waits for all tasks, and throws the first error. */
  @Override
  public void close() throws IOException {
    await(CompletableFuture.allOf(results()));
    awaitAll();
  }
}
