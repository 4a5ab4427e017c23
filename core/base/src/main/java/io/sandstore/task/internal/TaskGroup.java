package io.sandstore.task.internal;

import static java.util.Objects.requireNonNull;

import io.sandstore.host.Host;
import io.sandstore.host.Threads;
import io.sandstore.host.internal.BlockingTask;
import io.sandstore.rpc.internal.Waits;
import java.io.Closeable;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Runs tasks concurrently and in any order, up to a total weight. The error of a task is thrown by
 * a later call. Not thread-safe.
 */
public final class TaskGroup implements Closeable {
  enum Mode {
    /** An interrupted caller leaves the tasks running. */
    DETACHED,
    /** An interrupted caller interrupts the tasks when it closes the group, and waits for them. */
    SCOPED,
    /** Tasks run on the caller's thread. */
    INLINE
  }

  private final Threads threads;
  private final int capacity;
  private final Mode mode;
  private final Map<RunningTask<?>, Integer> weights = new LinkedHashMap<>();
  private int load;

  /** Creates a group whose tasks continue if the caller is interrupted. */
  public TaskGroup(Host host, int capacity) {
    this(host.threads(), capacity, Mode.DETACHED);
  }

  TaskGroup(Threads threads, int capacity, Mode mode) {
    this.threads = threads;
    this.capacity = capacity;
    this.mode = mode;
  }

  /** Starts a task of weight 1. */
  public void start(BlockingTask task) throws IOException {
    start(1, task);
  }

  /** Waits until the weight fits the capacity or nothing runs, and starts the task. */
  public void start(int weight, BlockingTask task) throws IOException {
    if (mode == Mode.INLINE) {
      var _ = Waits.interruptibly(() -> run(task));
      return;
    }
    awaitLoad(Math.max(0, capacity - weight));
    load += weight;
    weights.put(new RunningTask<>(threads, "task", () -> run(task)), weight);
  }

  private static boolean run(BlockingTask task) throws IOException, InterruptedException {
    task.run();
    return true;
  }

  /** Waits for all tasks, or until one fails. */
  public void awaitAll() throws IOException {
    awaitLoad(0);
  }

  private void awaitLoad(int loadMax) throws IOException {
    while (load > loadMax) {
      RunningTask.awaitAny(weights.keySet());
      for (RunningTask<?> task : List.copyOf(weights.keySet())) {
        if (task.isDone()) {
          load -= requireNonNull(weights.remove(task));
          var _ = task.join();
        }
      }
    }
  }

  /** Waits for all tasks, and throws the first error. */
  @Override
  public void close() throws IOException {
    if (mode == Mode.SCOPED) {
      RunningTask.awaitAllOrInterrupt(weights.keySet());
    } else {
      RunningTask.awaitAll(weights.keySet());
    }
    awaitAll();
  }
}
