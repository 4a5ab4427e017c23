package io.sandstore.trees.copy;

import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** Tracks the temporary files of a copy, so that a signal does not leave them. Thread-safe. */
final class TemporaryFiles {
  private final Map<String, IoTask> removals = new ConcurrentHashMap<>();
  private final ReadWriteLock creating = new ReentrantReadWriteLock();
  private boolean stopped;

  /** Creates a file that is removed on a signal, until {@link #forget} is called for it. */
  <T> T create(String path, IoCall<T> creation, IoTask removal) throws IOException {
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

  /** Removes the files, including those being created now, and rejects new ones. */
  void removeAll(CopyListener listener) {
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
          } catch (IOException e) {
            listener.notice("cannot remove the unfinished " + path + ": " + e.getMessage());
          }
        });
  }
}
