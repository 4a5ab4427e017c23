package io.sandstore.rpc;

import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Semaphore;

/**
 * What one who is no admin may have under way at a server, over all its links. Beyond that they are
 * not read from, and the others' are. Thread-safe.
 */
final class Shares {

  static final int REQUESTS_MAX = 512;

  /** One link's way to its caller's share; for the thread that reads it. */
  interface Use extends AutoCloseable {

    /** Before memory is taken for a payload. */
    default void awaitPayload() {}

    /** When a frame is whole. Returns what ends it, on any thread. */
    default Runnable awaitRequest() {
      return () -> {};
    }

    @Override
    default void close() {}
  }

  private final class Share {
    final Semaphore requests = new Semaphore(REQUESTS_MAX, true);
    final Semaphore payloads = new Semaphore(payloadsMax, true);

    /** Links, and requests, which may outlast theirs. */
    int users;
  }

  private final int payloadsMax;
  private final Map<String, Share> shares = new HashMap<>();

  /**
   * @param buffers for payloads of all clients, of which one gets half
   */
  Shares(int buffers, Telemetry telemetry) {
    this.payloadsMax = Math.max(1, buffers / 2);
    telemetry.queue("links beyond their share", this::waiting);
  }

  synchronized int waiting() {
    return shares.values().stream()
        .mapToInt(share -> share.requests.getQueueLength() + share.payloads.getQueueLength())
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

    /** 1 while a payload arrives. */
    private int arriving;

    Limited(String name) {
      this.name = name;
      this.share = enter(name);
    }

    @Override
    public void awaitPayload() {
      share.payloads.acquireUninterruptibly();
      arriving = 1;
    }

    @Override
    public Runnable awaitRequest() {
      enter(name).requests.acquireUninterruptibly();
      int payloads = arriving;
      arriving = 0;
      return () -> {
        share.payloads.release(payloads);
        share.requests.release();
        leave(name);
      };
    }

    @Override
    public void close() {
      share.payloads.release(arriving);
      leave(name);
    }
  }
}
