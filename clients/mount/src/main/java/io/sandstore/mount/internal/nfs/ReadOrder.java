package io.sandstore.mount.internal.nfs;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Runs a READ after the one in flight that it continues. A client sends several at a time, and if
 * their threads overtook each other, read-ahead would take the stream for random reads. Other reads
 * run concurrently. Thread-safe.
 */
final class ReadOrder {

  private record Position(long inode, long offset) {}

  /** The reads in flight, by their end. */
  private final Map<Position, CompletableFuture<Boolean>> running = new ConcurrentHashMap<>();

  /** Returns {@code read} with its place in the order. Call this in the order of arrival. */
  Supplier<ByteBuffer> enqueue(long inode, long offset, long count, Supplier<ByteBuffer> read) {
    CompletableFuture<Boolean> previous = running.get(new Position(inode, offset));
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    Position end = new Position(inode, offset + count);
    running.put(end, done);
    return () -> {
      try {
        if (previous != null) {
          previous.join();
        }
        return read.get();
      } finally {
        running.remove(end, done);
        done.complete(true);
      }
    };
  }
}
