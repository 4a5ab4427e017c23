package io.sandstore.mount;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a series of quick requests from one caller on one reader thread. The kernel wakes blocked
 * readers in turn, and for a request that needs no round trip, that wake-up costs more than the
 * work. During a series the other readers therefore stand by, and the remaining one polls briefly
 * before it blocks.
 *
 * <p>A second caller's request ends the series. A slow request or a pause ends it within two
 * checks, which bounds the added delay. Thread-safe.
 */
final class SerialRequests {

  static final int SERIES_MIN = 32;
  private static final long QUICK_NANOS = 500_000;
  private static final Duration CHECK = Duration.ofMillis(1);

  /** On a single processor, polling would only delay the caller. */
  private static final long POLL_NANOS =
      Runtime.getRuntime().availableProcessors() > 1 ? 30_000 : 0;

  private final LongSupplier nanos;
  private final Duration check;

  /** Held by the standby reader that checks for progress, so that the others need no timer. */
  private final ReentrantLock watching = new ReentrantLock();

  private volatile @Nullable Thread watcher;

  // Guarded by this.
  private int caller;
  private long length;
  private @Nullable Thread reader;

  SerialRequests() {
    this(System::nanoTime, CHECK);
  }

  SerialRequests(LongSupplier nanos, Duration check) {
    this.check = check;
    this.nanos = nanos;
  }

  /**
   * Records a request and returns its arrival time.
   *
   * @param thread the caller's ID, or 0 if it is unknown
   */
  synchronized long arrived(int opcode, int thread, boolean large) {
    boolean continues =
        switch (opcode) {
          case Fuse.RELEASE, Fuse.RELEASEDIR, Fuse.FORGET, Fuse.BATCH_FORGET -> true; // No caller.
          case Fuse.READ -> false; // Like large writes, these can overlap for one caller.
          default -> !large && thread != 0 && thread == caller;
        };
    if (!continues) {
      caller = thread;
      end();
    }
    return nanos.getAsLong();
  }

  /** Returns when the calling reader, which has finished a request, should read again. */
  void awaitTurn(long arrivedNanos, BooleanSupplier readable) {
    long now = nanos.getAsLong();
    Thread chosen = choose(now - arrivedNanos);
    if (Thread.currentThread().equals(chosen)) {
      while (nanos.getAsLong() - now < POLL_NANOS && !readable.getAsBoolean()) {
        Thread.onSpinWait();
      }
    } else if (chosen != null) {
      standBy();
    }
  }

  private synchronized @Nullable Thread choose(long tookNanos) {
    if (tookNanos > QUICK_NANOS) {
      end();
    } else if (++length >= SERIES_MIN && reader == null) {
      reader = Thread.currentThread();
    }
    return reader;
  }

  private void standBy() {
    watching.lock();
    try {
      watcher = Thread.currentThread();
      for (long seen = progress(0); seen > 0; seen = progress(seen)) {
        LockSupport.parkNanos(check.toNanos());
      }
    } finally {
      watcher = null;
      watching.unlock();
    }
  }

  /** Returns the series' length if it has grown. Otherwise ends the series and returns 0. */
  private synchronized long progress(long seen) {
    if (reader != null && length <= seen) {
      end();
    }
    return reader == null ? 0 : length;
  }

  private void end() {
    boolean inSeries = reader != null;
    length = 0;
    reader = null;
    if (inSeries && !Thread.currentThread().equals(watcher)) {
      LockSupport.unpark(watcher);
    }
  }
}
