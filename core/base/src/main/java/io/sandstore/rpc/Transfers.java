package io.sandstore.rpc;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/**
 * Congestion control for the blocks that one process sends, or fetches. Many blocks that share a
 * slow link all miss a fixed time limit, are all sent again, and none ever arrives. So, after
 * Jacobson ("Congestion Avoidance and Control", 1988), a window keeps as much under way as arrives
 * in a second and a half, and the time limit of an attempt follows what attempts took lately.
 *
 * <p>Thread-safe. Transfers begin in the order in which they came.
 */
public final class Transfers {

  private static final long PATIENCE_MIN_NANOS = 3_000_000_000L;
  private static final long TARGET_NANOS = PATIENCE_MIN_NANOS / 2;
  private static final long WINDOW_BYTES_MIN = 1 << 20;
  private static final long WINDOW_BYTES_AT_FIRST = 4 << 20;

  /** 33 kB/s: what is slower than this is taken for silent. */
  private static final long NANOS_PER_BYTE_MAX = 30_000;

  /** A block, or a part of one, with all attempts at it. */
  public interface Transfer<T> {
    T run(Deadline deadline) throws IOException, InterruptedException;
  }

  private record Waiter(int bytes, CompletableFuture<Boolean> admitted) {}

  private final Clock clock;
  private final long patienceMaxNanos;
  private final ArrayDeque<Waiter> waiting = new ArrayDeque<>();
  private long window = WINDOW_BYTES_AT_FIRST;
  private long underWay;
  private long arrived;
  private long arrivedAtNanos;
  private long longestNanos;
  private long longestAtNanos;

  /**
   * @param timeout of a transfer; an attempt leaves half of it to the next, but has 3 s at least
   */
  public Transfers(Clock clock, Duration timeout) {
    this.clock = clock;
    this.patienceMaxNanos = timeout.toNanos() / 2;
  }

  /**
   * Runs a transfer when the window has room for it.
   *
   * @param deadline is put off for as long as it waits behind others that arrive
   * @throws PosixException ETIMEDOUT if nothing arrived for all of that time
   */
  public <T> T run(int bytes, Deadline deadline, Transfer<T> transfer)
      throws IOException, InterruptedException {
    Deadline putOff = enter(bytes, deadline);
    long begin = clock.nanos();
    long before = arrived();
    boolean done = false;
    try {
      T result = transfer.run(putOff);
      done = true;
      return result;
    } finally {
      adapt(done ? bytes : 0, before, begin);
      leave(bytes);
    }
  }

  /** Of a wait that began then: so long after that, or after something arrived last. */
  public synchronized Deadline withoutProgress(long sinceNanos, Duration limit) {
    return new Deadline(clock, Math.max(sinceNanos, arrivedAtNanos) + limit.toNanos());
  }

  /** True while the link is full: what is asked for past the window only holds up the rest. */
  public synchronized boolean isCongested() {
    return longest() >= TARGET_NANOS / 4 && window < WINDOW_BYTES_AT_FIRST;
  }

  /** How long one attempt may take: three times the longest of late, within bounds. */
  public synchronized Duration patience(int bytes) {
    long most = Math.min(patienceMaxNanos, PATIENCE_MIN_NANOS + bytes * NANOS_PER_BYTE_MAX);
    return Duration.ofNanos(Math.max(PATIENCE_MIN_NANOS, Math.min(3 * longest(), most)));
  }

  /** An attempt that began then is over, with an answer or without. */
  public synchronized void attempted(long beginNanos) {
    long now = clock.nanos();
    if (now - beginNanos >= longest()) {
      longestNanos = now - beginNanos;
      longestAtNanos = now;
    }
  }

  /** It fades by a second in four. */
  private long longest() {
    return Math.min(longestNanos, patienceMaxNanos) - (clock.nanos() - longestAtNanos) / 4;
  }

  private synchronized long arrived() {
    return arrived;
  }

  private Deadline enter(int bytes, Deadline deadline) throws PosixException, InterruptedException {
    Waiter waiter;
    synchronized (this) {
      if (waiting.isEmpty() && underWay < window) {
        underWay += bytes;
        return deadline;
      }
      waiter = new Waiter(bytes, new CompletableFuture<>());
      waiting.addLast(waiter);
    }
    long since = clock.nanos();
    Duration limit = deadline.left();
    try {
      await(waiter.admitted, limit);
      return withoutProgress(since, limit);
    } catch (ExecutionException | TimeoutException e) {
      withdraw(waiter);
      throw new PosixException(Errno.ETIMEDOUT, "timed out waiting for a block in flight");
    } catch (InterruptedException e) {
      withdraw(waiter);
      throw e;
    }
  }

  /**
   * Waits for something that is behind transfers.
   *
   * @throws TimeoutException if none of them arrived for so long
   */
  public <T> T await(CompletableFuture<T> result, Duration limit)
      throws ExecutionException, TimeoutException, InterruptedException {
    long since = clock.nanos();
    while (true) {
      try {
        return clock.await(result, withoutProgress(since, limit).left());
      } catch (TimeoutException e) {
        if (withoutProgress(since, limit).passed()) {
          throw e;
        }
      }
    }
  }

  private synchronized void withdraw(Waiter waiter) {
    if (!waiting.remove(waiter)) {
      leave(waiter.bytes); // it was admitted just now
    }
  }

  /** By the rate of all that arrived while this one was under way; upwards by slow start. */
  private synchronized void adapt(int bytes, long arrivedBefore, long beginNanos) {
    long now = clock.nanos();
    if (bytes > 0) {
      arrived += bytes;
      arrivedAtNanos = now;
    }
    long took = Math.max(1, now - beginNanos);
    long fits = (long) ((double) (arrived - arrivedBefore) * TARGET_NANOS / took);
    window = Math.clamp(fits, took > TARGET_NANOS ? WINDOW_BYTES_MIN : window, window + bytes);
  }

  private synchronized void leave(int bytes) {
    underWay -= bytes;
    while (!waiting.isEmpty() && underWay < window) {
      Waiter next = waiting.removeFirst();
      underWay += next.bytes;
      next.admitted.complete(true);
    }
  }
}
