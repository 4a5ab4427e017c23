package io.sandstore.host;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A fixed number of direct buffers, allocated on first use: the bound on the file data that a
 * process has in flight. Callers wait in order, which is the back-pressure on senders. Thread-safe.
 */
public final class BufferPool {
  /** A buffer on loan. Giving it back twice is harmless. */
  public record Lease(ByteBuffer buffer, Runnable release) implements AutoCloseable {
    @Override
    public void close() {
      release.run();
    }
  }

  /** The memory of one buffer. It moves between a pool and its spare pool while it is unused. */
  private static final class Slab {
    /** One bit for each page on loan. Guarded by the pool that has the slab. */
    long usedPages;

    private @Nullable ByteBuffer memory;

    synchronized ByteBuffer memory(int bytes) {
      if (memory == null) {
        memory = ByteBuffer.allocateDirect(bytes);
      }
      return memory;
    }
  }

  private record Pages(Slab slab, long mask) {}

  private record Waiter(int bytes, CompletableFuture<Pages> granted) {}

  private final int buffers;
  private final int buffersMax;
  private final int bufferBytes;
  private final int pageBytes;
  private final @Nullable BufferPool spare;
  private final ArrayDeque<Slab> free = new ArrayDeque<>();
  private final List<Slab> inUse = new ArrayList<>();
  private final ArrayDeque<Waiter> waiting = new ArrayDeque<>();

  /** Creates a pool in which every lease occupies a whole buffer. */
  public BufferPool(int buffers, int bufferBytes) {
    this(buffers, buffers, bufferBytes, bufferBytes, null);
  }

  private BufferPool(
      int buffers, int buffersMax, int bufferBytes, int pageBytes, @Nullable BufferPool spare) {
    this.buffers = buffers;
    this.buffersMax = buffersMax;
    this.bufferBytes = bufferBytes;
    this.pageBytes = pageBytes;
    this.spare = spare;
    for (int i = 0; i < buffers; i++) {
      free.add(new Slab());
    }
  }

  /** Creates a pool in which a lease occupies only the pages that it needs, of 64 per buffer. */
  public static BufferPool paged(int buffers, int bufferBytes) {
    return paged(buffers, new BufferPool(0, bufferBytes));
  }

  /**
   * Creates a paged pool that borrows from {@code spare} while its own buffers are in use.
   *
   * @param spare only for other pools to borrow from; its buffer size must be a multiple of 64
   */
  public static BufferPool paged(int buffers, BufferPool spare) {
    return paged(buffers, spare, spare.buffers);
  }

  /** Creates a paged pool that borrows only some of the spare buffers. */
  public static BufferPool paged(int buffers, BufferPool spare, int borrowedMax) {
    if (spare.bufferBytes % Long.SIZE != 0) {
      throw new IllegalArgumentException(
          "buffer size " + spare.bufferBytes + " is not a multiple of 64");
    }
    return new BufferPool(
        buffers, buffers + borrowedMax, spare.bufferBytes, spare.bufferBytes / Long.SIZE, spare);
  }

  /** Returns the number of buffers, including all that it can borrow. */
  public int size() {
    return buffersMax;
  }

  /** Returns the number of buffers of which any part is on loan. */
  public synchronized int used() {
    return inUse.size();
  }

  /** An empty buffer with its limit at {@code bytes}. Waits until one is free. */
  public Lease take(int bytes) {
    checkSize(bytes);
    Waiter waiter = new Waiter(bytes, new CompletableFuture<>());
    synchronized (this) {
      waiting.add(waiter);
      grant();
    }
    return lend(waiter.granted.join(), bytes);
  }

  /** A whole empty buffer if one is free now, and else the one that is given, as it is. */
  public Lease takeOr(ByteBuffer own) {
    return tryTake().orElseGet(() -> new Lease(own, () -> {}));
  }

  /** Returns a whole empty buffer if one is free now. */
  public Optional<Lease> tryTake() {
    return tryTake(bufferBytes);
  }

  /** Like {@link #take}, but returns nothing instead of waiting. */
  public Optional<Lease> tryTake(int bytes) {
    checkSize(bytes);
    Pages pages = reserve(bytes);
    return pages == null ? Optional.empty() : Optional.of(lend(pages, bytes));
  }

  private void checkSize(int bytes) {
    if (bytes > bufferBytes) {
      throw new IllegalArgumentException(
          "requested " + bytes + " bytes, but the buffer size is " + bufferBytes);
    }
  }

  private void grant() {
    while (!waiting.isEmpty()) {
      Pages pages = reserve(waiting.getFirst().bytes);
      if (pages == null) {
        return;
      }
      waiting.removeFirst().granted.complete(pages);
    }
  }

  /** Takes the first gap that fits, so that small leases leave whole buffers for large ones. */
  private synchronized @Nullable Pages reserve(int bytes) {
    int count = Math.max(1, Math.ceilDiv(bytes, pageBytes));
    long mask = -1L >>> (Long.SIZE - count);
    int lastStart = bufferBytes / pageBytes - count;
    for (int i = 0; lastStart > 0 && i < inUse.size(); i++) {
      Slab slab = inUse.get(i);
      for (int page = Long.numberOfTrailingZeros(~slab.usedPages); page <= lastStart; page++) {
        if ((slab.usedPages & (mask << page)) == 0) {
          slab.usedPages |= mask << page;
          return new Pages(slab, mask << page);
        }
      }
    }
    if (inUse.size() == buffersMax) {
      return null;
    }
    Slab slab = free.isEmpty() && spare != null ? spare.pollFree() : pollFree();
    if (slab == null) {
      return null;
    }
    slab.usedPages = mask;
    inUse.add(slab);
    return new Pages(slab, mask);
  }

  private synchronized @Nullable Slab pollFree() {
    return free.pollFirst();
  }

  private synchronized void addFree(Slab slab) {
    free.addFirst(slab);
  }

  private synchronized void release(Pages pages) {
    pages.slab.usedPages &= ~pages.mask;
    if (pages.slab.usedPages == 0) {
      BufferPool owner = spare != null && inUse.size() > buffers ? spare : this;
      inUse.remove(pages.slab);
      owner.addFree(pages.slab);
    }
    grant();
  }

  private Lease lend(Pages pages, int bytes) {
    try {
      int start = Long.numberOfTrailingZeros(pages.mask) * pageBytes;
      int length = Long.bitCount(pages.mask) * pageBytes;
      AtomicBoolean released = new AtomicBoolean();
      return new Lease(
          pages.slab.memory(bufferBytes).slice(start, length).limit(bytes),
          () -> {
            if (released.compareAndSet(false, true)) {
              release(pages);
            }
          });
    } catch (RuntimeException | OutOfMemoryError e) {
      release(pages);
      throw e;
    }
  }
}
