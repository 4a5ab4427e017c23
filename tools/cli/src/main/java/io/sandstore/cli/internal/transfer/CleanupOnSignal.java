package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.output.Output;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** Runs an action if SIGTERM, SIGINT or SIGHUP arrives before this object is closed. */
final class CleanupOnSignal implements AutoCloseable {
  /** An unreachable cluster delays the exit by at most this long. */
  private static final Duration LIMIT = Duration.ofSeconds(10);

  private final Thread hook;

  CleanupOnSignal(Runnable cleanup) {
    hook = new Thread(() -> runWithinLimit(cleanup), "remove temporary files");
    Runtime.getRuntime().addShutdownHook(hook);
  }

  private static void runWithinLimit(Runnable cleanup) {
    try {
      if (!Thread.ofPlatform().daemon().start(cleanup).join(LIMIT)) {
        Output.error("timed out removing the unfinished files");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Does not return after a signal: the caller would close the client, which the action needs. */
  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException shuttingDown) {
      while (true) {
        LockSupport.park();
      }
    }
  }
}
