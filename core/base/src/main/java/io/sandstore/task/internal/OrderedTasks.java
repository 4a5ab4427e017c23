package io.sandstore.task.internal;

import io.sandstore.host.Host;
import io.sandstore.host.Threads;
import io.sandstore.host.internal.BlockingCall;
import java.io.IOException;
import java.util.ArrayDeque;

/**
 * Runs a bounded number of calls concurrently, and passes their results to a receiver in order, on
 * the caller's thread. Not thread-safe.
 */
public final class OrderedTasks<T> {
  private static final int QUERIES_MAX = 64;
  private static final int REQUESTS_MAX = 32;

  public interface Receiver<T> {
    void accept(T result) throws IOException;
  }

  private final Threads threads;
  private final int limit;
  private final boolean drainsAfterFailure;
  private final Receiver<T> receiver;
  private final ArrayDeque<RunningTask<T>> running = new ArrayDeque<>();

  OrderedTasks(Threads threads, int limit, boolean drainsAfterFailure, Receiver<T> receiver) {
    this.threads = threads;
    this.limit = limit;
    this.drainsAfterFailure = drainsAfterFailure;
    this.receiver = receiver;
  }

  /** Runs up to 64 queries. The receiver gets no result after a failed one. */
  public static <T> OrderedTasks<T> ofQueries(Host host, Receiver<T> receiver) {
    return new OrderedTasks<>(host.threads(), QUERIES_MAX, false, receiver);
  }

  /**
   * Runs up to 32 requests. After a failure, those in flight may still take effect, so the receiver
   * gets their results before the error is thrown.
   */
  public static <T> OrderedTasks<T> ofRequests(Host host, Receiver<T> receiver) {
    return new OrderedTasks<>(host.threads(), REQUESTS_MAX, true, receiver);
  }

  /** Starts a call. Throws the error of an earlier one if it has to wait for that. */
  public void add(BlockingCall<T> call) throws IOException {
    deliverUntil(limit - 1);
    running.add(new RunningTask<>(threads, "ordered task", call));
  }

  /** Waits for the remaining results. */
  public void finish() throws IOException {
    deliverUntil(0);
  }

  /** Waits until no call runs, and drops the results. */
  void abandon() {
    RunningTask.awaitAllOrInterrupt(running);
  }

  private void deliverUntil(int remaining) throws IOException {
    IOException failure = null;
    while (running.size() > (failure == null ? remaining : 0)) {
      T result;
      try {
        result = running.element().join();
      } catch (IOException e) {
        if (!drainsAfterFailure) {
          throw e;
        }
        failure = failure == null ? e : failure;
        running.remove();
        continue;
      }
      running.remove();
      receiver.accept(result);
    }
    if (failure != null) {
      throw failure;
    }
  }
}
