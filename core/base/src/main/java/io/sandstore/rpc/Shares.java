package io.sandstore.rpc;

import io.sandstore.host.Frame;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import io.sandstore.wire.Query;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/**
 * Limits what one user has in flight at a server, over all its connections. A connection that
 * exceeds a limit is not read until earlier requests end. Admins and nodes are exempt. Thread-safe.
 */
final class Shares {
  /** Applies to changes and to reads separately, so that reads continue during a disk stall. */
  static final int REQUESTS_MAX = 512;

  /** Long polls only wait, and every client may have some. */
  static final int POLLS_MAX = 4096;

  /** The smallest charge for a payload. It also bounds the small ones, which are on the heap. */
  static final int PAYLOAD_UNIT_BYTES = 256 << 10;

  /** One connection's access to its user's share; for the thread that reads it. */
  interface Use extends AutoCloseable {
    /** Reserves memory for a payload, and returns its idempotent release for any thread. */
    default Runnable awaitPayload(int bytes) {
      return () -> {};
    }

    /** Counts a request, and returns its idempotent release for any thread. */
    default Runnable awaitRequest(Header request) {
      return () -> {};
    }

    @Override
    default void close() {}
  }

  private final class Share {
    final Semaphore reads = new Semaphore(REQUESTS_MAX, true);
    final Semaphore changes = new Semaphore(REQUESTS_MAX, true);
    final Semaphore polls = new Semaphore(POLLS_MAX, true);
    final Semaphore payloads = new Semaphore(payloadUnits, true);

    /** Connections, and reservations, which may outlast theirs. */
    int users;

    Semaphore permitsFor(Header request) {
      if (isPoll(request)) {
        return polls;
      }
      return request.hasMutate() || request.hasWriteBlock() ? changes : reads;
    }
  }

  private final int payloadUnits;
  private final Map<String, Share> shares = new HashMap<>();

  /**
   * @param uploadBytes for the payloads of all clients, of which one user gets three quarters
   */
  Shares(long uploadBytes, Telemetry telemetry) {
    this.payloadUnits =
        (int) (Math.max(Frame.PAYLOAD_BYTES_MAX, uploadBytes * 3 / 4) / PAYLOAD_UNIT_BYTES);
    telemetry.queue("links beyond their share", this::waiting);
  }

  static boolean isPoll(Header request) {
    Query query = request.getAsk().getQuery();
    return request.hasKeepLeases() || query.hasWatch() || query.getGetLock().getWaitMs() > 0;
  }

  synchronized int waiting() {
    return shares.values().stream()
        .flatMap(share -> Stream.of(share.reads, share.changes, share.polls, share.payloads))
        .mapToInt(Semaphore::getQueueLength)
        .sum();
  }

  Use of(Caller caller) {
    boolean free = caller.role() == Role.NODE || caller.role() == Role.ADMIN;
    return free ? new Use() {} : new Limited(caller.name());
  }

  private synchronized Share enter(String name) {
    Share share = shares.computeIfAbsent(name, any -> new Share());
    share.users++;
    return share;
  }

  private synchronized void leave(String name) {
    shares.computeIfPresent(name, (any, share) -> --share.users == 0 ? null : share);
  }

  private final class Limited implements Use {
    private final String name;
    private final Share share;

    Limited(String name) {
      this.name = name;
      this.share = enter(name);
    }

    /** Rounds up to a power of two, which covers the gap that a payload leaves in its buffer. */
    @Override
    public Runnable awaitPayload(int bytes) {
      int units = Math.ceilDiv(bytes, PAYLOAD_UNIT_BYTES);
      return acquire(share.payloads, Integer.highestOneBit(2 * units - 1));
    }

    @Override
    public Runnable awaitRequest(Header request) {
      return acquire(share.permitsFor(request), 1);
    }

    private Runnable acquire(Semaphore permits, int count) {
      enter(name);
      permits.acquireUninterruptibly(count);
      AtomicBoolean released = new AtomicBoolean();
      return () -> {
        if (released.compareAndSet(false, true)) {
          permits.release(count);
          leave(name);
        }
      };
    }

    @Override
    public void close() {
      leave(name);
    }
  }
}
