package io.sandstore.chain;

import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** The reads that wait until the core confirms their read index. Thread-safe. */
final class ReadBarriers {

  private final Map<Long, CompletableFuture<Boolean>> waiting = new ConcurrentHashMap<>();
  private final AtomicLong lastId = new AtomicLong();

  /**
   * Returns the ID of a new barrier, which the caller must remove.
   *
   * @param reached completes with whether the read index was applied
   */
  long add(CompletableFuture<Boolean> reached) {
    long id = lastId.incrementAndGet();
    waiting.put(id, reached);
    return id;
  }

  void remove(long id) {
    waiting.remove(id);
  }

  void complete(long id, boolean applied) {
    CompletableFuture<Boolean> barrier = waiting.remove(id);
    if (barrier != null) {
      barrier.complete(applied);
    }
  }

  void reject(long id) {
    CompletableFuture<Boolean> barrier = waiting.remove(id);
    if (barrier != null) {
      barrier.completeExceptionally(
          new PosixException(
              Errno.NOT_PRIMARY, "this member does not hold leases from the other members"));
    }
  }

  void failAll(LostException lost) {
    waiting.values().forEach(barrier -> barrier.completeExceptionally(lost));
  }
}
