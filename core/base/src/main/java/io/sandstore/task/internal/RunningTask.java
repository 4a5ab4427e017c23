package io.sandstore.task.internal;

import io.sandstore.host.Threads;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** A call on its own thread. Waits have no time limit, because each request has a deadline. */
final class RunningTask<T> {
  final CompletableFuture<T> result;
  private volatile @Nullable Thread thread;
  private volatile boolean interrupted;

  RunningTask(Threads threads, String name, BlockingCall<T> call) {
    this.result = Waits.start(threads, name, () -> run(call));
  }

  private T run(BlockingCall<T> call) throws IOException {
    thread = Thread.currentThread();
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return Waits.interruptibly(call);
  }

  private void interrupt() {
    interrupted = true;
    Thread started = thread;
    if (started != null) {
      started.interrupt();
    }
  }

  boolean isDone() {
    return result.isDone();
  }

  /** Returns or throws what the call did. */
  T join() throws IOException {
    try {
      return result.get();
    } catch (ExecutionException e) {
      throw Waits.failure(e);
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  /** Waits until one of the tasks has ended, with or without an error. */
  static void awaitAny(Collection<? extends RunningTask<?>> tasks) throws IOException {
    await(CompletableFuture.anyOf(results(tasks)));
  }

  /** Waits until all tasks have ended, with or without an error. */
  static void awaitAll(Collection<? extends RunningTask<?>> tasks) throws IOException {
    await(CompletableFuture.allOf(results(tasks)));
  }

  /**
   * Like {@link #awaitAll}, but passes an interrupt on to the tasks, which may be waiting out an
   * outage, and continues to wait. The caller keeps its interrupt status.
   */
  static void awaitAllOrInterrupt(Collection<? extends RunningTask<?>> tasks) {
    try {
      awaitAll(tasks);
    } catch (IOException interrupt) {
      tasks.forEach(RunningTask::interrupt);
      var _ = CompletableFuture.allOf(results(tasks)).handle((_, _) -> true).join();
    }
  }

  private static CompletableFuture<?>[] results(Collection<? extends RunningTask<?>> tasks) {
    return tasks.stream().map(task -> task.result).toArray(CompletableFuture<?>[]::new);
  }

  private static void await(CompletableFuture<?> event) throws IOException {
    try {
      event.get();
    } catch (ExecutionException _) {
      // join() throws it.
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }
}
