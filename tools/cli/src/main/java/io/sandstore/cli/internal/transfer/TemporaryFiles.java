package io.sandstore.cli.internal.transfer;

import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.testkit.ErrorText;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * Tracks the temporary files of a copy, so that a signal does not leave them behind. Thread-safe.
 */
public final class TemporaryFiles {

  /** An unreachable cluster delays the exit by at most this long. */
  private static final Duration CLEANUP_LIMIT = Duration.ofSeconds(10);

  interface Action {
    void run() throws IOException, InterruptedException;
  }

  private final Map<String, Action> removals = new ConcurrentHashMap<>();
  private final ReadWriteLock creating = new ReentrantReadWriteLock();
  private boolean stopped;

  /** Creates a file that is removed on a signal, until {@link #forget} is called for it. */
  <T> T create(String path, Uninterrupted.Action<T> creation, Action removal) throws IOException {
    creating.readLock().lock();
    try {
      if (stopped) {
        throw new InterruptedIOException("the copy was interrupted");
      }
      removals.put(path, removal);
      return creation.run();
    } finally {
      creating.readLock().unlock();
    }
  }

  void forget(String path) {
    removals.remove(path);
  }

  /** Runs a copy. If SIGTERM, SIGINT or SIGHUP arrives meanwhile, this method does not return. */
  void removeOnSignalDuring(Action copy) throws IOException, InterruptedException {
    Thread hook = new Thread(this::removeAllWithinLimit, "remove temporary files");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      copy.run();
    } finally {
      try {
        Runtime.getRuntime().removeShutdownHook(hook);
      } catch (IllegalStateException shuttingDown) {
        // Returning would close the client, which the hook needs, and halt the JVM.
        while (true) {
          LockSupport.park();
        }
      }
    }
  }

  private void removeAllWithinLimit() {
    try {
      if (!Thread.ofPlatform().daemon().start(this::removeAll).join(CLEANUP_LIMIT)) {
        System.err.println("sandstore: timed out removing " + String.join(", ", removals.keySet()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Removes the files, including those being created now, and rejects new ones. */
  void removeAll() {
    creating.writeLock().lock();
    try {
      stopped = true;
    } finally {
      creating.writeLock().unlock();
    }
    removals.forEach(
        (path, removal) -> {
          try {
            removal.run();
            forget(path);
          } catch (IOException | InterruptedException e) {
            System.err.println("sandstore: cannot remove " + path + ": " + ErrorText.of(e));
          }
        });
  }

  /** Returns a random file name that shows which command left it behind. */
  public static String name(String command) {
    return ".sandstore-%s-%016x".formatted(command, ThreadLocalRandom.current().nextLong());
  }
}
