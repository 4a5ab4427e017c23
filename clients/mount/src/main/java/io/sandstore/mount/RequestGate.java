package io.sandstore.mount;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Stops admitting requests before a handover. A request that is not admitted gets no response, so
 * the kernel resends it to the successor. Thread-safe.
 */
final class RequestGate {

  private enum State {
    OPEN,
    PAGES_ONLY,
    CLOSED
  }

  private static final Duration REQUESTS_END_WITHIN = Duration.ofSeconds(20);
  private static final Duration PAGES_END_WITHIN = Duration.ofSeconds(5);

  private final AtomicInteger running = new AtomicInteger();
  private volatile State state = State.OPEN;

  /** If this returns true, the caller serves the request and then calls {@link #leave}. */
  boolean enter(FuseRequest request) {
    running.addAndGet(weight(request)); // First, so that close() sees every admitted request.
    State now = state;
    if (now == State.OPEN || (now == State.PAGES_ONLY && request.transfersPages())) {
      return true;
    }
    leave(request);
    return false;
  }

  void leave(FuseRequest request) {
    running.addAndGet(-weight(request));
  }

  /** A lock wait may never end, and an interrupt changes nothing, so neither is awaited. */
  private static int weight(FuseRequest request) {
    return request.opcode() == Fuse.SETLKW || request.opcode() == Fuse.INTERRUPT ? 0 : 1;
  }

  /**
   * Waits for the running requests. Pages are served meanwhile, because a running request may wait
   * for the kernel to drop them.
   */
  void close() throws InterruptedException {
    state = State.PAGES_ONLY;
    awaitIdle(REQUESTS_END_WITHIN);
    state = State.CLOSED;
    awaitIdle(PAGES_END_WITHIN);
  }

  private void awaitIdle(Duration limit) throws InterruptedException {
    long begin = System.nanoTime();
    while (running.get() > 0 && System.nanoTime() - begin < limit.toNanos()) {
      Thread.sleep(1);
    }
  }
}
