package io.sandstore.client.internal.disk;

import io.sandstore.host.Threads;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Platform threads that read the cache. A file read on a caller's virtual thread would block its
 * carrier, which also renews leases, and an interrupt would close the file for all. Thread-safe.
 */
final class ReaderPool {

  static final int THREADS_MAX = 32;

  private final Threads threads;
  private final Supplier<RangeReads> readers;
  private final ArrayDeque<Consumer<RangeReads>> tasks = new ArrayDeque<>();
  private final ArrayDeque<CompletableFuture<Boolean>> idle = new ArrayDeque<>();
  private int started;
  private boolean closed;

  ReaderPool(Threads threads, Supplier<RangeReads> readers) {
    this.threads = threads;
    this.readers = readers;
  }

  /**
   * Runs a task, which must not throw. Callers wait for their tasks, which bounds the queue.
   *
   * @return false if the pool is closed
   */
  boolean submit(Consumer<RangeReads> task) {
    CompletableFuture<Boolean> sleeper;
    boolean start;
    synchronized (this) {
      if (closed) {
        return false;
      }
      tasks.add(task);
      sleeper = idle.pollLast();
      start = sleeper == null && started < THREADS_MAX;
      started += start ? 1 : 0;
    }
    if (sleeper != null) {
      sleeper.complete(true);
    } else if (start) {
      threads.startDedicated("cache reader", this::work);
    }
    return true;
  }

  private void work() {
    RangeReads reads = readers.get();
    for (var task = next(); task.isPresent(); task = next()) {
      task.get().accept(reads);
    }
  }

  private Optional<Consumer<RangeReads>> next() {
    while (true) {
      CompletableFuture<Boolean> wakeup = new CompletableFuture<>();
      synchronized (this) {
        if (!tasks.isEmpty() || closed) {
          return Optional.ofNullable(tasks.poll());
        }
        idle.add(wakeup);
      }
      wakeup.join();
    }
  }

  /** The threads exit after the queued tasks. */
  void close() {
    List<CompletableFuture<Boolean>> sleepers;
    synchronized (this) {
      closed = true;
      sleepers = List.copyOf(idle);
      idle.clear();
    }
    sleepers.forEach(sleeper -> sleeper.complete(true));
  }
}
