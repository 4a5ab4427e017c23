package io.sandstore.task.internal;

import io.sandstore.host.Threads;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Processes the items of a collection concurrently. No task outlives a call, and an interrupt of
 * the caller is passed on to the tasks.
 *
 * @param limit the most concurrent tasks; 1 runs them on the caller's thread, up to the first error
 */
public record Parallel(Threads threads, int limit) {

  public interface Job<T> {
    void run(T item) throws IOException;
  }

  public interface Work<T, R> {
    R run(T item) throws IOException;
  }

  public interface Results<T, R> {
    void take(T item, R result) throws IOException, InterruptedException;
  }

  /** Returns a copy whose limit is at most {@code most}, and at least 1. */
  public Parallel atMost(long most) {
    return new Parallel(threads, Math.clamp(most, 1, limit));
  }

  /** Returns a group that runs one task at a time, while the caller prepares the next. */
  public TaskGroup background() {
    return group(1);
  }

  private TaskGroup group(int capacity) {
    return new TaskGroup(
        threads, capacity, limit == 1 ? TaskGroup.Mode.INLINE : TaskGroup.Mode.SCOPED);
  }

  /** Processes all items in any order, and then throws the first error. */
  public <T> void forEach(Iterable<T> items, Job<T> job) throws IOException, InterruptedException {
    run(items, job, limit == 1);
  }

  /** Skips the remaining items after an error, so that each does not wait for its own timeout. */
  public <T> void untilFailure(Iterable<T> items, Job<T> job)
      throws IOException, InterruptedException {
    run(items, job, true);
  }

  private <T> void run(Iterable<T> items, Job<T> job, boolean stopsAtFailure)
      throws IOException, InterruptedException {
    AtomicReference<IOException> failure = new AtomicReference<>();
    try (TaskGroup tasks = group(limit)) {
      for (T item : items) {
        tasks.start(
            () -> {
              try {
                if (!stopsAtFailure || failure.get() == null) {
                  job.run(item);
                }
              } catch (IOException e) {
                failure.compareAndSet(null, e);
              }
            });
        if (stopsAtFailure && failure.get() != null) {
          break;
        }
      }
      tasks.awaitAll();
    } catch (InterruptedIOException e) {
      throw unlessInterrupted(e);
    }
    IOException first = failure.get();
    if (first != null) {
      throw first;
    }
  }

  /** Passes the results on in the order of the items, on the caller's thread. */
  public <T, R> void inOrder(Iterable<T> items, Work<T, R> work, Results<T, R> results)
      throws IOException, InterruptedException {
    if (limit == 1) {
      for (T item : items) {
        results.take(item, work.run(item));
      }
      return;
    }
    OrderedTasks<IoTask> tasks = new OrderedTasks<>(threads, limit, false, IoTask::run);
    try {
      for (T item : items) {
        tasks.add(
            () -> {
              R result = work.run(item);
              return () -> take(results, item, result);
            });
      }
      tasks.finish();
    } catch (InterruptedIOException e) {
      tasks.abandon(); // While the interrupt status is still set.
      throw unlessInterrupted(e);
    } finally {
      tasks.abandon();
    }
  }

  private static <T, R> void take(Results<T, R> results, T item, R result) throws IOException {
    try {
      results.take(item, result);
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  /** Reports an interrupt of the caller as such. Returns any other error, such as a timeout. */
  private static IOException unlessInterrupted(InterruptedIOException e)
      throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return e;
  }
}
