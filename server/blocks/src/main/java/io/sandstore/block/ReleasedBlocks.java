package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Frame;
import io.sandstore.host.Mailbox;
import io.sandstore.replication.Catalog;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Blocks that no file refers to any more. They stay for a few seconds, for readers that use an
 * earlier layout, unless their space is needed. Thread-safe.
 */
final class ReleasedBlocks {

  /** More than these are deleted early. Beyond twice as many, the periodic scan finds the rest. */
  private static final int WAITING_MAX = 1 << 16;

  static final Duration READERS_GRACE = Duration.ofSeconds(5);

  private static final long LOW_SPACE_BYTES_MAX = 256 << 20;
  private static final int LOW_SPACE_DIVISOR = 16;

  private record Released(long block, long atNanos) {}

  private final Clock clock;
  private final Catalog catalog;
  private final BlockStore store;
  private final Deleter deleter;
  private final Queue<Released> waiting = new LinkedBlockingQueue<>(2 * WAITING_MAX);
  private final Mailbox<Boolean> added;
  private final AtomicLong total = new AtomicLong();
  private final ReentrantLock deleting = new ReentrantLock();

  /** Deletes a block, which may have moved to another disk since its release. */
  interface Deleter {
    void delete(long block) throws IOException;
  }

  ReleasedBlocks(Clock clock, Catalog catalog, BlockStore store, Deleter deleter) {
    this.deleter = deleter;
    this.clock = clock;
    this.catalog = catalog;
    this.store = store;
    this.added = new Mailbox<>(clock, 1);
  }

  int size() {
    return waiting.size();
  }

  /** Returns the number of blocks released since the start. */
  long total() {
    return total.get();
  }

  void add(List<Long> blocks) {
    long now = clock.nanos();
    blocks.forEach(block -> waiting.offer(new Released(block, now)));
    if (!blocks.isEmpty()) {
      total.addAndGet(blocks.size());
      added.offer(true);
    }
  }

  void awaitMore(Duration limit) throws InterruptedException {
    added.take(limit);
  }

  void deleteDue() throws IOException {
    while (isDue()) {
      deleteOldest();
    }
  }

  private boolean isDue() throws IOException {
    Released oldest = waiting.peek();
    return oldest != null
        && (clock.nanos() - oldest.atNanos >= READERS_GRACE.toNanos()
            || waiting.size() > WAITING_MAX
            || isSpaceLow());
  }

  /**
   * Leaves a margin for other nodes on the same disk: they cannot delete this node's blocks when
   * their own writes find no space.
   */
  private boolean isSpaceLow() throws IOException {
    long margin = Math.min(LOW_SPACE_BYTES_MAX, store.totalBytes() / LOW_SPACE_DIVISOR);
    return store.availableBytes() < margin || !store.hasRoom(Frame.PAYLOAD_BYTES_MAX);
  }

  /** Returns false if no block was waiting and no other thread is still deleting one. */
  boolean deleteOldest() throws IOException {
    deleting.lock();
    try {
      Released oldest = waiting.poll();
      if (oldest != null && catalog.blockLength(oldest.block) == 0) {
        deleter.delete(oldest.block);
      }
      return oldest != null;
    } finally {
      deleting.unlock();
    }
  }
}
