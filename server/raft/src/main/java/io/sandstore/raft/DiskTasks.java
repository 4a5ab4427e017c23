package io.sandstore.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Clock;
import io.sandstore.rpc.PosixException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks work on a member's directory outside the Raft and apply threads, so that closing the
 * member waits for it. Thread-safe.
 */
final class DiskTasks {

  private static final Logger log = LoggerFactory.getLogger(DiskTasks.class);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  /** A running task. */
  interface Task extends AutoCloseable {
    @Override
    void close();
  }

  private final Clock clock;
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

  @GuardedBy("this")
  private int running;

  @GuardedBy("this")
  private boolean closed;

  DiskTasks(Clock clock) {
    this.clock = clock;
  }

  /** Registers a task, or fails with EAGAIN if the member is closed. */
  synchronized Task begin() throws PosixException {
    if (closed) {
      throw RaftInbox.busy("this node is stopping");
    }
    running++;
    return this::end;
  }

  private synchronized void end() {
    running--;
    if (closed && running == 0) {
      ended.complete(true);
    }
  }

  /** Rejects new tasks and waits a few seconds for the running ones. */
  void close() {
    synchronized (this) {
      closed = true;
      if (running == 0) {
        return;
      }
    }
    try {
      clock.await(ended, STOP_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      log.warn(
          "a snapshot transfer or disk probe did not stop within {} s", STOP_TIMEOUT.toSeconds());
    }
  }
}
