package io.sandstore.backup.internal;

import java.io.IOException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Runs one task at a time, while the caller prepares the next. Not thread-safe. */
public final class Background implements AutoCloseable {

  public interface Task {
    void run() throws IOException, InterruptedException;
  }

  private final @Nullable ExecutorService threads;
  private @Nullable Future<?> running;

  /**
   * @param parallel 1 runs each task on the caller's thread, as in {@link Parallel}
   */
  public Background(int parallel) {
    this.threads = parallel == 1 ? null : Executors.newVirtualThreadPerTaskExecutor();
  }

  /** Starts a task after {@link #await}. */
  public void start(Task task) throws IOException, InterruptedException {
    await();
    if (threads == null) {
      task.run();
      return;
    }
    running =
        threads.submit(
            () -> {
              task.run();
              return null;
            });
  }

  /** Waits for the last task, and throws its error. */
  public void await() throws IOException, InterruptedException {
    try {
      if (running != null) {
        running.get();
      }
    } catch (ExecutionException e) {
      throw Parallel.failure(e);
    } catch (InterruptedException e) {
      if (threads != null) {
        threads.shutdownNow();
      }
      throw e;
    }
  }

  /** Waits until no task runs. If the caller was interrupted, so is the task. */
  @Override
  public void close() {
    if (threads != null) {
      threads.close();
    }
  }
}
