package io.sandstore.client.internal.tree;

import io.sandstore.client.SandFile;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Runs the tasks of a copy concurrently, up to a total weight. An error of one file lets the others
 * continue and is thrown at the end. Only one thread may call it.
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
  private @Nullable IOException failure;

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
          collect(task);
        }
      }
    }
  }

  private void collect(Running task) throws IOException {
    try {
      Waits.join(host.clock(), task.result, SandFile.FOREVER);
    } catch (IOException e) {
      if (!affectsOneFile(e)) {
        throw e;
      }
      failure = failure == null ? e : failure;
    }
  }

  private static boolean affectsOneFile(IOException error) {
    return error instanceof PosixException e
        ? !Outages.isOutage(e) && e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT
        : error instanceof FileSystemException;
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
    if (failure != null) {
      throw failure;
    }
  }
}
