package io.sandstore.mount;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a series of requests from one caller on one reader thread. The kernel wakes blocked readers
 * in turn, and for a request that needs no round trip, that wake-up costs more than the work.
 * During a series the other readers therefore stand by, and the remaining one polls briefly before
 * it blocks.
 *
 * <p>A second caller's request ends the series. So does any request that waits behind a slow one,
 * within two checks, which bounds the added delay. Thread-safe.
 */
final class SerialRequests {

  static final int SERIES_MIN = 32;

  /** Checks without a request after which a series ends. Enough for a commit across a network. */
  static final int IDLE_CHECKS_MAX = 20;

  private static final Duration CHECK = Duration.ofMillis(1);

  /** On a single processor, polling would only delay the caller. */
  private static final long POLL_NANOS =
      Runtime.getRuntime().availableProcessors() > 1 ? 30_000 : 0;

  private final BooleanSupplier readable;
  private final LongSupplier nanos;
  private final Duration check;

  /** Held by the standby reader that checks for progress, so that the others need no timer. */
  private final ReentrantLock watching = new ReentrantLock();

  private volatile @Nullable Thread watcher;

  // Guarded by this.
  private int caller;
  private long length;
  private @Nullable Thread reader;

  /**
   * @param readable tells whether a request waits for a reader
   */
  SerialRequests(BooleanSupplier readable) {
    this(readable, System::nanoTime, CHECK);
  }

  SerialRequests(BooleanSupplier readable, LongSupplier nanos, Duration check) {
    this.readable = readable;
    this.check = check;
    this.nanos = nanos;
  }

  /**
   * Records a request.
   *
   * @param thread the caller's ID, or 0 if it is unknown
   */
  synchronized void arrived(int opcode, int thread, boolean large) {
    boolean continues =
        switch (opcode) {
          case Fuse.RELEASE, Fuse.RELEASEDIR, Fuse.FORGET, Fuse.BATCH_FORGET -> true; // No caller.
          // Like large writes, these can overlap for one caller.
          case Fuse.READ -> isCaller(thread) && (length < SERIES_MIN || !readable.getAsBoolean());
          default -> !large && isCaller(thread);
        };
    if (!continues) {
      caller = thread;
      end();
    }
  }

  private boolean isCaller(int thread) {
    return thread != 0 && thread == caller;
  }

  /** Returns when the calling reader, which has finished a request, should read again. */
  void awaitTurn() {
    long now = nanos.getAsLong();
    Thread chosen = choose();
    if (Thread.currentThread().equals(chosen)) {
      while (nanos.getAsLong() - now < POLL_NANOS && !readable.getAsBoolean()) {
        Thread.onSpinWait();
      }
    } else if (chosen != null) {
      standBy();
    }
  }

  private synchronized @Nullable Thread choose() {
    if (++length >= SERIES_MIN && reader == null) {
      reader = Thread.currentThread();
    }
    return reader;
  }

  private void standBy() {
    watching.lock();
    try {
      watcher = Thread.currentThread();
      long seen = 0;
      for (int idle = 0; ; LockSupport.parkNanos(check.toNanos())) {
        long now = seriesLength();
        idle = now == seen ? idle + 1 : 0;
        if (now == 0 || idle == IDLE_CHECKS_MAX || (idle > 0 && readable.getAsBoolean())) {
          end();
          return;
        }
        seen = now;
      }
    } finally {
      watcher = null;
      watching.unlock();
    }
  }

  /** Returns 0 if there is no series. */
  private synchronized long seriesLength() {
    return reader == null ? 0 : length;
  }

  private synchronized void end() {
    boolean inSeries = reader != null;
    length = 0;
    reader = null;
    if (inSeries && !Thread.currentThread().equals(watcher)) {
      LockSupport.unpark(watcher);
    }
  }
}
