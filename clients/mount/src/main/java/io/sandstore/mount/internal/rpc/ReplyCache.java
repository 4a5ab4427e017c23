package io.sandstore.mount.internal.rpc;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.zip.CRC32C;

/**
 * Gives a retransmitted call the reply of the original, also while that is still running, so that
 * the two have one effect. Thread-safe.
 */
public final class ReplyCache {

  /** Far more than can be unanswered when a connection breaks. A reply takes about 500 bytes. */
  static final int REPLIES_MAX = 4096;

  /** The checksum tells a retransmission from a new call that reuses a transaction ID. */
  private record Key(int xid, int procedure, int length, long checksum) {
    static Key of(RpcCall call) {
      CRC32C crc = new CRC32C();
      crc.update(call.body().duplicate());
      return new Key(call.xid(), call.procedure(), call.body().remaining(), crc.getValue());
    }
  }

  private final Predicate<ByteBuffer> isFinal;

  // Guarded by this.
  private final Map<Key, CompletableFuture<ByteBuffer>> running = new HashMap<>();
  private final SequencedMap<Key, CompletableFuture<ByteBuffer>> finished = new LinkedHashMap<>();

  /**
   * @param isFinal false for a reply that asks the client to try again
   */
  public ReplyCache(Predicate<ByteBuffer> isFinal) {
    this.isFinal = isFinal;
  }

  /** Returns the reply to a call, and runs {@code work} only if the call is new. */
  public ByteBuffer once(RpcCall call, Supplier<ByteBuffer> work) {
    Key key = Key.of(call);
    CompletableFuture<ByteBuffer> own = new CompletableFuture<>();
    CompletableFuture<ByteBuffer> original = register(key, own);
    if (original == own) {
      try {
        own.complete(work.get());
      } finally {
        own.cancel(false); // Has an effect only if the work threw.
        finish(key, own);
      }
    }
    return original.join().duplicate();
  }

  private synchronized CompletableFuture<ByteBuffer> register(
      Key key, CompletableFuture<ByteBuffer> own) {
    CompletableFuture<ByteBuffer> earlier = finished.get(key);
    return earlier != null ? earlier : running.computeIfAbsent(key, _ -> own);
  }

  private synchronized void finish(Key key, CompletableFuture<ByteBuffer> reply) {
    running.remove(key);
    if (!reply.isCancelled() && isFinal.test(reply.join())) {
      finished.put(key, reply);
    }
    if (finished.size() > REPLIES_MAX) {
      finished.pollFirstEntry();
    }
  }
}
