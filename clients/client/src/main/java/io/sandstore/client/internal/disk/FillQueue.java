package io.sandstore.client.internal.disk;

import io.sandstore.client.internal.disk.RangeWrites.Fill;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Mailbox;
import io.sandstore.rpc.internal.Waits;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Copies of ranges that wait to be written. When the queue is full, readers wait for the disk, so
 * that everything they read gets cached. If the disk stalls, ranges are dropped instead until it
 * makes progress. Thread-safe, with one consumer.
 */
final class FillQueue {

  static final int BYTES_MAX = 32 << 20;
  static final Duration WAIT_MAX = Duration.ofSeconds(1);

  /** A small range counts as this long, which bounds the number of ranges. */
  private static final int WEIGHT_MIN = 16 << 10;

  /** Bounds one hold of the directory's lock, and the time until space is freed. */
  private static final int BATCH_BYTES = 1 << 20;

  /**
   * @param overdue lookups do not wait for this fill any longer
   */
  private record Queued(Fill fill, CompletableFuture<Boolean> done, Deadline overdue) {}

  private final Clock clock;
  private final ArrayDeque<Queued> queue = new ArrayDeque<>();
  private final Mailbox<Boolean> wakeups;
  private long bytes;
  private boolean dropping;

  FillQueue(Clock clock) {
    this.clock = clock;
    this.wakeups = new Mailbox<>(clock, 1);
  }

  private static int weight(Fill fill) {
    return Math.max(WEIGHT_MIN, fill.range().length());
  }

  /** Queues a copy of a fill, or drops it. */
  void add(Fill borrowed) throws InterruptedException {
    if (!reserve(weight(borrowed))) {
      return;
    }
    int length = borrowed.range().length();
    ByteBuffer copy = ByteBuffer.allocate(length).put(0, borrowed.bytes(), 0, length);
    Fill fill =
        new Fill(borrowed.range(), copy, borrowed.witness(), borrowed.running(), borrowed.evicts());
    synchronized (this) {
      queue.add(new Queued(fill, new CompletableFuture<>(), clock.deadline(WAIT_MAX)));
    }
    wake();
  }

  private boolean reserve(int weight) throws InterruptedException {
    Deadline deadline = clock.deadline(WAIT_MAX);
    while (true) {
      Queued oldest;
      synchronized (this) {
        if (bytes + weight <= BYTES_MAX) {
          bytes += weight;
          return true;
        }
        dropping |= deadline.passed();
        if (dropping) {
          return false;
        }
        oldest = queue.peekFirst();
      }
      if (oldest == null) {
        clock.sleep(Duration.ofMillis(1)); // Other threads are still copying.
      } else {
        Waits.succeeds(clock, oldest.done, deadline.left());
      }
    }
  }

  /** Waits until no part of a range is queued, so that a lookup finds what was just read. */
  void awaitWritten(BlockRange range) throws InterruptedException {
    Queued last = null;
    synchronized (this) {
      for (Queued queued : queue) {
        if (queued.fill.range().overlaps(range)) {
          last = queued;
        }
      }
    }
    if (last != null && !last.overdue.passed()) {
      Waits.succeeds(clock, last.done, last.overdue.left());
    }
  }

  /** Returns the oldest fills, which stay queued until {@link #remove}. */
  synchronized List<Fill> peek() {
    List<Fill> batch = new ArrayList<>();
    int weight = 0;
    for (var rest = queue.iterator(); rest.hasNext() && weight < BATCH_BYTES; ) {
      batch.add(rest.next().fill);
      weight += weight(batch.getLast());
    }
    return batch;
  }

  void remove(int count) {
    for (int i = 0; i < count; i++) {
      Queued oldest;
      synchronized (this) {
        oldest = queue.removeFirst();
        bytes -= weight(oldest.fill);
        dropping = false;
      }
      oldest.done.complete(true);
    }
  }

  /** Waits for a new fill or a call of {@link #wake}. */
  void await(Duration limit) throws InterruptedException {
    wakeups.take(limit);
  }

  void wake() {
    wakeups.offer(true);
  }
}
