package io.sandstore.mount.internal.rpc;

import java.nio.ByteBuffer;
import java.util.function.Supplier;

/** The programs behind an {@link RpcListener}. Implementations are thread-safe. */
public interface RpcService {

  /** The way in which a call gets its reply. */
  sealed interface Response {}

  /** A reply that took no work. Unauthenticated peers get no other kind. */
  record Immediate(ByteBuffer reply) implements Response {}

  /**
   * The work for an authenticated call. It may block, and must be run exactly once.
   *
   * @param small whether the call and its reply take at most a quarter of the largest record
   */
  record Deferred(Supplier<ByteBuffer> work, boolean small) implements Response {

    /** This many small calls count as one against the limit on calls in flight. */
    public static final int SMALL_PER_CALL = 4;

    public Deferred(Supplier<ByteBuffer> work) {
      this(work, false);
    }

    int permits() {
      return small ? 1 : SMALL_PER_CALL;
    }
  }

  /** The connection on which a record has arrived. */
  interface Peer {

    /**
     * Makes this the one connection that is served, for a call with valid credentials.
     *
     * @return false if it may not be; it is then closed
     */
    boolean admit();
  }

  /**
   * Examines a record without waiting for its work. A connection's records arrive in their order.
   * The result is {@link Deferred} only if the peer was admitted.
   */
  Response accept(byte[] record, Peer peer);
}
