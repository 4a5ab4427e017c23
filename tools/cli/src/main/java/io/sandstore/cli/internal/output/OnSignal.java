package io.sandstore.cli.internal.output;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs an action if SIGTERM, SIGINT or SIGHUP arrives before this object is closed. The process
 * exits with the signal's status when the action returns.
 */
public final class OnSignal implements AutoCloseable {

  private static final long INTERRUPT_SECONDS = 5;

  private final Thread hook;
  private final CountDownLatch closed;

  private OnSignal(Runnable action, CountDownLatch closed) {
    this.hook = new Thread(action, "on signal");
    this.closed = closed;
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** Runs the action on a signal, and also when the process exits by itself. */
  public static void orExit(Runnable action) {
    var _ = run(action);
  }

  public static OnSignal run(Runnable action) {
    return new OnSignal(action, new CountDownLatch(1));
  }

  /** As {@link #run}, but after the limit the process prints the error and exits. */
  public static OnSignal runWithin(Duration limit, String error, Runnable action) {
    return run(
        () -> {
          try {
            if (!Thread.ofPlatform().daemon().start(action).join(limit)) {
              Output.error(error);
            }
          } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
          }
        });
  }

  /**
   * Turns a signal into an interrupt of the calling thread, and delays the exit until that thread
   * has cleaned up and closed the result, or for five seconds.
   */
  public static OnSignal interrupt() {
    Thread worker = Thread.currentThread();
    CountDownLatch closed = new CountDownLatch(1);
    return new OnSignal(
        () -> {
          worker.interrupt();
          try {
            var _ = closed.await(INTERRUPT_SECONDS, TimeUnit.SECONDS);
          } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
          }
        },
        closed);
  }

  /**
   * Does not return after a signal: the caller would close what the action needs, or exit with
   * another status.
   */
  @Override
  public void close() {
    closed.countDown();
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException shuttingDown) {
      while (true) {
        var _ = Thread.interrupted();
        LockSupport.park();
      }
    }
  }
}
