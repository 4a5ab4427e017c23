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
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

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
   * @param position of its bytes in the ring
   * @param overdue lookups do not wait for this fill any longer
   */
  private record Queued(
      Fill fill, int position, CompletableFuture<Boolean> done, Deadline overdue) {}

  private final Clock clock;
  private final ArrayDeque<Queued> queue = new ArrayDeque<>();
  private final Mailbox<Boolean> wakeups;
  private boolean dropping;

  /** Held while a fill is copied, so that the fills are in the order of their positions. */
  private final Object copying = new Object();

  /** Holds the copies. On the heap they would outlive young collections and make it grow. */
  private @Nullable ByteBuffer ring;

  FillQueue(Clock clock) {
    this.clock = clock;
    this.wakeups = new Mailbox<>(clock, 1);
  }

  private static int weight(Fill fill) {
    return Math.max(WEIGHT_MIN, fill.range().length());
  }

  /** Queues a copy of a fill, or drops it. */
  void add(Fill borrowed) throws InterruptedException {
    Deadline deadline = clock.deadline(WAIT_MAX);
    while (!tryAdd(borrowed)) {
      Queued oldest;
      synchronized (this) {
        dropping |= deadline.passed();
        if (dropping) {
          return;
        }
        oldest = queue.peekFirst();
      }
      if (oldest != null) {
        Waits.succeeds(clock, oldest.done, deadline.left());
      }
    }
    wake();
  }

  private boolean tryAdd(Fill borrowed) {
    synchronized (copying) {
      OptionalInt free = freePosition(weight(borrowed));
      if (free.isEmpty()) {
        return false;
      }
      if (ring == null) {
        ring = ByteBuffer.allocateDirect(BYTES_MAX);
      }
      int length = borrowed.range().length();
      ByteBuffer copy = ring.slice(free.getAsInt(), length).put(0, borrowed.bytes(), 0, length);
      Fill fill =
          new Fill(
              borrowed.range(), copy, borrowed.witness(), borrowed.running(), borrowed.evicts());
      synchronized (this) {
        queue.add(
            new Queued(fill, free.getAsInt(), new CompletableFuture<>(), clock.deadline(WAIT_MAX)));
      }
      return true;
    }
  }

  /** Returns a place in the ring between the newest fill and the oldest, if one is large enough. */
  private synchronized OptionalInt freePosition(int bytes) {
    if (queue.isEmpty()) {
      return OptionalInt.of(0);
    }
    int oldest = queue.getFirst().position;
    int next = queue.getLast().position + weight(queue.getLast().fill);
    if (next + bytes <= (next > oldest ? BYTES_MAX : oldest)) {
      return OptionalInt.of(next);
    }
    return next > oldest && bytes <= oldest ? OptionalInt.of(0) : OptionalInt.empty();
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

  /** Returns the oldest fills, whose bytes are valid until {@link #remove}. */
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
