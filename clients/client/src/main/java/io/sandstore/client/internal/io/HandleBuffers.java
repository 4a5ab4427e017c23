package io.sandstore.client.internal.io;

import io.sandstore.host.internal.ScopedLock;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;

/** Frees the buffers of an open file for other files and for background tasks. Thread-safe. */
public final class HandleBuffers {

  private final ScopedLock lock;
  private final HandleReader reader;
  private final HandleWriter writer;
  private final AtomicBoolean committing = new AtomicBoolean();

  /**
   * @param lock the file's lock
   */
  public HandleBuffers(ScopedLock lock, HandleReader reader, HandleWriter writer) {
    this.lock = lock;
    this.reader = reader;
    this.writer = writer;
  }

  /** Returns the bytes in a block buffer that another file could use, or 0 if this file is busy. */
  public int idleBytes() {
    return lock.isLocked() ? 0 : writer.blockBufferBytes();
  }

  /** Uploads a partly filled block buffer unless the file is busy. Returns whether it did. */
  public boolean tryUploadEarly() {
    if (!lock.tryLock()) {
      return false; // A write in progress yields the buffer when it returns.
    }
    try {
      return writer.uploadEarly();
    } finally {
      lock.unlock();
    }
  }

  /** Commits old uploads, so that a slow writer's data does not wait for the next full buffer. */
  public void commitBlocksSentBefore(long nanos) {
    if (!committing.compareAndSet(false, true)) {
      return;
    }
    try (var _ = lock.hold()) {
      writer.commitBlocksSentBefore(nanos);
    } catch (IOException e) {
      // The writer recorded the failure. The next write, fsync or close reports it.
    } finally {
      committing.set(false);
    }
  }

  /** Releases idle read-ahead, or the part above {@code share}, unless the file is busy. */
  public void trimReadAhead(int share) {
    if (lock.tryLock()) {
      try {
        reader.trimPermits(share);
      } finally {
        lock.unlock();
      }
    }
  }

  /** Discards unflushed data. If there was any, closing the file reports the cause. */
  public void abandon(IOException cause) {
    try (var _ = lock.hold()) {
      writer.abandon(cause);
    }
  }
}
