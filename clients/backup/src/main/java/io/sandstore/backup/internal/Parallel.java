package io.sandstore.backup.internal;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;

/** Does something for each of many, several at a time; one at a time: on the caller's thread. */
public final class Parallel {

  /** What is done for one. */
  public interface Job<T> {
    void run(T item) throws IOException;
  }

  public interface Work<T, R> {
    R run(T item) throws IOException;
  }

  public interface Results<T, R> {
    void take(T item, R result) throws IOException, InterruptedException;
  }

  private record Running<T, R>(T item, Future<R> result) {}

  private Parallel() {}

  /** Skips the remaining items after an error, so that each does not wait for its own timeout. */
  public static <T> void untilFailure(int atATime, List<T> items, Job<T> job)
      throws IOException, InterruptedException {
    AtomicBoolean failed = new AtomicBoolean();
    forEach(
        atATime,
        items,
        item -> {
          try {
            if (!failed.get()) {
              job.run(item);
            }
          } catch (IOException | RuntimeException e) {
            failed.set(true);
            throw e;
          }
        });
  }

  /** In any order. What fails is said at the end. */
  public static <T> void forEach(int atATime, Iterable<T> items, Job<T> job)
      throws IOException, InterruptedException {
    if (atATime == 1) {
      for (T item : items) {
        job.run(item);
      }
      return;
    }
    Semaphore permits = new Semaphore(atATime);
    List<Future<?>> running = new ArrayList<>();
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    try {
      for (T item : items) {
        permits.acquire();
        running.add(
            threads.submit(
                () -> {
                  try {
                    job.run(item);
                  } finally {
                    permits.release();
                  }
                  return null;
                }));
      }
      for (Future<?> done : running) {
        done.get();
      }
    } catch (ExecutionException e) {
      throw failure(e);
    } catch (InterruptedException e) {
      threads.shutdownNow(); // They may be waiting out an outage.
      throw e;
    } finally {
      threads.close();
    }
  }

  /** The results are taken one by one, in the order of the items. */
  public static <T, R> void inOrder(
      int atATime, Iterable<T> items, Work<T, R> work, Results<T, R> results)
      throws IOException, InterruptedException {
    if (atATime == 1) {
      for (T item : items) {
        results.take(item, work.run(item));
      }
      return;
    }
    ArrayDeque<Running<T, R>> running = new ArrayDeque<>();
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    try {
      Iterator<T> rest = items.iterator();
      while (rest.hasNext() || !running.isEmpty()) {
        while (rest.hasNext() && running.size() < atATime) {
          T item = rest.next();
          running.add(new Running<>(item, threads.submit(() -> work.run(item))));
        }
        Running<T, R> first = running.remove();
        results.take(first.item, first.result.get());
      }
    } catch (ExecutionException e) {
      throw failure(e);
    } catch (InterruptedException e) {
      threads.shutdownNow(); // They may be waiting out an outage.
      throw e;
    } finally {
      threads.close();
    }
  }

  static IOException failure(ExecutionException e) {
    return e.getCause() instanceof IOException io ? io : new IOException(e);
  }
}
