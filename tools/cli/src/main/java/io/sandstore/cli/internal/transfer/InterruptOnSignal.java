package io.sandstore.cli.internal.transfer;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Turns SIGTERM, SIGINT and SIGHUP into an interrupt of the creating thread, and delays the exit
 * until that thread has cleaned up and closed this object, or for five seconds.
 */
final class InterruptOnSignal implements AutoCloseable {

  private static final long CLEANUP_SECONDS = 5;

  private final Thread worker = Thread.currentThread();
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Thread hook = new Thread(this::interruptAndWait, "interrupt on signal");

  InterruptOnSignal() {
    Runtime.getRuntime().addShutdownHook(hook);
  }

  private void interruptAndWait() {
    worker.interrupt();
    try {
      var _ = closed.await(CLEANUP_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Does not return after a signal, so that the process exits with that signal's status. */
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
