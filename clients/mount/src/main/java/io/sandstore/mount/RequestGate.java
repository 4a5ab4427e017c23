package io.sandstore.mount;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * Ensures before a handover that every request read from the kernel is either answered or set aside
 * for the successor. Thread-safe.
 *
 * <p>A lock wait is set aside too. It may never end, and the kernel would turn a response of EINTR
 * without a signal into the error 512.
 */
final class RequestGate {

  /** Once this much is set aside, further requests are served instead. */
  static final int DEFERRED_BYTES_MAX = 32 << 20;

  /** Admitted requests that may wait for the kernel to drop pages. */
  private final AtomicInteger calls = new AtomicInteger();

  /** Admitted requests that the kernel may need for that. */
  private final AtomicInteger transfers = new AtomicInteger();

  /** Each waiting request, followed by its interrupt if it has one. Not counted in calls. */
  private final Map<Long, List<FuseRequest>> lockWaits = new ConcurrentHashMap<>();

  // Guarded by this.
  private final List<byte[]> deferred = new ArrayList<>();
  private int deferredBytes;

  private volatile boolean closing;

  /**
   * If this returns true, the caller serves the request and then calls {@link #leave}. Otherwise
   * the request has been copied for the successor.
   */
  boolean enter(FuseRequest request) {
    counter(request).incrementAndGet(); // First, so that close() sees every admitted request.
    if (closing && !request.transfersPages() && tryDefer(request)) {
      leave(request);
      return false;
    }
    if (request.opcode() == Fuse.SETLKW) {
      lockWaits.put(request.unique(), List.of(request));
      leave(request);
    }
    return true;
  }

  /** Records an interrupt, which the kernel sends only once. */
  void interruptLockWait(long unique, FuseRequest interrupt) {
    lockWaits.computeIfPresent(unique, (_, wait) -> List.of(wait.getFirst(), interrupt));
  }

  /** Returns false for a lock wait that the successor answers. Call once, before {@link #leave}. */
  boolean mayAnswer(FuseRequest request) {
    if (request.opcode() != Fuse.SETLKW) {
      return true;
    }
    calls.incrementAndGet();
    return lockWaits.remove(request.unique()) != null;
  }

  void leave(FuseRequest request) {
    counter(request).decrementAndGet();
  }

  private AtomicInteger counter(FuseRequest request) {
    return request.transfersPages() ? transfers : calls;
  }

  private synchronized boolean tryDefer(FuseRequest request) {
    if (deferredBytes >= DEFERRED_BYTES_MAX) {
      return false;
    }
    deferred.add(request.bytes());
    deferredBytes += deferred.getLast().length;
    return true;
  }

  /**
   * Waits for the running requests, and returns the unanswered ones in order. Returns nothing if
   * one is still running at the limit.
   *
   * @param stopReading called until it returns true, when no more requests are read
   */
  Optional<List<byte[]>> close(BooleanSupplier stopReading, Duration limit)
      throws InterruptedException {
    long deadline = System.nanoTime() + limit.toNanos();
    closing = true;
    if (!await(() -> calls.get() == 0, deadline) || !await(stopReading, deadline)) {
      return Optional.empty();
    }
    List<byte[]> unanswered = new ArrayList<>();
    for (long unique : List.copyOf(lockWaits.keySet())) {
      List<FuseRequest> wait = lockWaits.remove(unique);
      if (wait != null) {
        wait.forEach(request -> unanswered.add(request.bytes()));
      }
    }
    synchronized (this) {
      unanswered.addAll(deferred);
    }
    return await(() -> calls.get() == 0 && transfers.get() == 0, deadline)
        ? Optional.of(unanswered)
        : Optional.empty();
  }

  private static boolean await(BooleanSupplier condition, long deadlineNanos)
      throws InterruptedException {
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - deadlineNanos > 0) {
        return false;
      }
      Thread.sleep(1);
    }
    return true;
  }
}
