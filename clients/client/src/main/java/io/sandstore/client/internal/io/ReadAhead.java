package io.sandstore.client.internal.io;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.PendingRead;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Clock;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Fetches chunks of one file before they are read, as far as {@link ReadStreams} or an announced
 * range directs. Blocks are immutable and each read uses the current layout, so a chunk that was
 * fetched early hides no acknowledged write.
 *
 * <p>A chunk waits in a receive buffer, for which it needs one of the client's read-ahead permits.
 * A single stream releases the chunks that it has passed. With interleaved streams, a chunk stays
 * until all of it was read or no stream approaches it. Not thread-safe: the file's lock guards it.
 */
public final class ReadAhead {

  /** How far ahead of the reader. */
  static final int WINDOW_BYTES = 4 << 20;

  /** Measured: 1 MiB gives two thirds of the rate. */
  static final int CHUNK_BYTES = 512 << 10;

  /** The most chunks that all readers of a client keep on the heap between reads: 32 MiB. */
  public static final int COPIES_MAX = 64;

  /** Of one window. Small extents shorten it, since a chunk never spans two. */
  private static final int CHUNKS_MAX = WINDOW_BYTES / CHUNK_BYTES;

  /** A reader that has streamed this far gets this window, in larger chunks. */
  static final int STREAMING_BYTES = 8 << 20;

  static final int STREAMING_CHUNK_BYTES = 2 << 20;

  /** Replace those two while reads are quick, since each request costs CPU time at both ends. */
  private static final int QUICK_BYTES = 12 << 20;

  private static final int QUICK_CHUNK_BYTES = 4 << 20;

  /** Of all streams of one handle. It leaves other files a quarter of a mount's permits. */
  public static final int INTERLEAVED_CHUNKS_MAX = 12;

  /** A part of a block that is fetched as one. */
  private record Chunk(long block, ByteString capability, int from, int to) {

    boolean isOf(Extent extent) {
      return block == extent.getBlock() && capability.equals(extent.getCapability());
    }

    ReadBlock request() {
      return ReadBlock.newBuilder()
          .setBlock(block)
          .setCapability(capability)
          .setOffset(from)
          .setLength(to - from)
          .setUnchecked(true)
          .build();
    }
  }

  /** A reader that was not heard of for so long gives everything back when others want it. */
  public static final Duration IDLE_AFTER = Duration.ofMillis(500);

  private final Clock clock;
  private final ClusterClient cluster;
  private final Semaphore readAheadPermits;
  private final Semaphore readCopyPermits;
  private final Semaphore loanPermits;
  private final BufferReclaimer reclaimer;
  private final long handleId;

  /** In the order of their requests. */
  private final List<Part> parts = new ArrayList<>(0);

  /** Chunks for which a permit is held; others look at it. */
  private final AtomicInteger held = new AtomicInteger();

  private long usedNanos;

  /** Counts the calls of {@link #read}, which measure the age of a chunk. */
  private long reads;

  /** The announced range of the file. Without one, the end is {@link Long#MAX_VALUE}. */
  private long rangeStart;

  private long rangeEnd = Long.MAX_VALUE;

  public ReadAhead(
      Clock clock,
      ClusterClient cluster,
      Semaphore readAheadPermits,
      Semaphore readCopyPermits,
      Semaphore loanPermits,
      BufferReclaimer reclaimer,
      long handleId) {
    this.clock = clock;
    this.cluster = cluster;
    this.readAheadPermits = readAheadPermits;
    this.readCopyPermits = readCopyPermits;
    this.loanPermits = loanPermits;
    this.reclaimer = reclaimer;
    this.handleId = handleId;
  }

  /**
   * Returns how far ahead a layout must reach if the file continues with extents like these. Small
   * ones shorten the window, and a layout of all that follow would cost more than the read.
   */
  static long reach(List<Extent> extents) {
    if (extents.isEmpty()) {
      return STREAMING_BYTES;
    }
    Extent last = extents.getLast();
    long covered = last.getOffset() + last.getLength() - extents.getFirst().getOffset();
    return Math.min(
        STREAMING_BYTES, Math.min(STREAMING_BYTES, covered / extents.size()) * 2 * CHUNKS_MAX);
  }

  int held() {
    return held.get();
  }

  /** Fetches only this range of the file from now on, and in the larger chunks. */
  void restrictTo(long start, long end) {
    clear();
    rangeStart = Math.max(0, start);
    rangeEnd = Math.clamp(end, 0, Long.MAX_VALUE - 1);
  }

  /** Returns whether a read is inside the announced range. If not, lifts the restriction. */
  boolean staysInRange(long offset, int length) {
    if (isRestricted() && (offset < rangeStart || length > rangeEnd - offset)) {
      clear();
      rangeStart = 0;
      rangeEnd = Long.MAX_VALUE;
    }
    return isRestricted();
  }

  /** Returns the window of a read for which {@link #staysInRange} is true. */
  ReadWindow announcedWindow() {
    return new ReadWindow(STREAMING_CHUNK_BYTES, rangeEnd, rangeEnd, false);
  }

  private boolean isRestricted() {
    return rangeEnd != Long.MAX_VALUE;
  }

  /** Returns the position in an extent's block that is nearest to an offset in the file. */
  private static int inBlock(Extent extent, long fileOffset) {
    return extent.getBlockOffset()
        + Math.clamp(fileOffset - extent.getOffset(), 0, extent.getLength());
  }

  /** Gives back what is furthest ahead, down to a share, or all if the reader is idle. */
  void share(int share) {
    boolean idle = clock.nanos() - usedNanos >= IDLE_AFTER.toNanos();
    while (held.get() > (idle ? 0 : share)) {
      drop(parts.getLast());
    }
  }

  /**
   * Copies the start of a range of an extent's block from chunks, and requests the window.
   *
   * @param following the file's extents after this one, as far as they are known
   * @return the position in the block up to which it copied. If that is before {@code to}, the
   *     caller must fetch the bytes from there to {@link #nextChunk} itself
   * @throws IOException if a chunk could not be fetched; nothing was copied of it
   */
  int read(
      ByteBuffer into, Extent extent, int from, int to, List<Extent> following, ReadWindow window)
      throws IOException {
    reads++;
    if (window.interleaved()) {
      dropAbandoned();
    }
    int at = from;
    while (at < to) {
      lookAhead(extent, at, following, window);
      Part part = find(extent, at);
      if (part == null && !needsHeapChunk(to - at, window)) {
        if (!window.interleaved()) {
          clear(); // The only stream has moved elsewhere.
        }
        break;
      }
      if (part == null) {
        // Without a copy permit, the rest of the chunk could not stay for the next read.
        int limit = readCopyPermits.availablePermits() == 0 ? to : inBlock(extent, window.limit());
        part = new Part(chunk(extent, at, CHUNK_BYTES, limit), null);
        parts.add(part);
      }
      while (!window.interleaved() && parts.indexOf(part) > 0) {
        drop(parts.getFirst());
      }
      usedNanos = clock.nanos();
      Chunk chunk = part.chunk;
      int count = Math.min(to, chunk.to) - at;
      into.put(part.bytes(extent.getHoldersList()).slice(at - chunk.from, count));
      at += count;
      part.wantedAtRead = reads;
      part.unreadBytes -= count;
      if (part.unreadBytes <= 0 || (at == chunk.to && !window.interleaved()) || !part.retain()) {
        drop(part);
      }
    }
    return at;
  }

  /**
   * Returns whether a stream without a read-ahead permit should fetch a chunk and copy it. That
   * happens under the file's lock, so one of several streams does it only to save requests.
   */
  private boolean needsHeapChunk(int wantedBytes, ReadWindow window) {
    return window.prefetches()
        && (!window.interleaved()
            || (wantedBytes <= CHUNK_BYTES / 4 && parts.size() < INTERLEAVED_CHUNKS_MAX));
  }

  /** Returns the start of the first chunk after a position in a block, or else {@code limit}. */
  int nextChunk(Extent extent, int at, int limit) {
    int next = limit;
    for (Part part : parts) {
      if (part.chunk.isOf(extent) && part.chunk.from > at) {
        next = Math.min(next, part.chunk.from);
      }
    }
    return next;
  }

  /**
   * Hands over the rest of a chunk of the announced range, and asks for what follows. The loan
   * keeps the chunk's read-ahead permit, which no other reader can reclaim meanwhile.
   *
   * @return empty if the chunk is not in a receive buffer, or no loan permit is free
   */
  Optional<BufferPool.Lease> lend(Extent extent, int from, List<Extent> following)
      throws IOException {
    assert isRestricted() : "the caller wants all of the chunk";
    usedNanos = clock.nanos();
    lookAhead(extent, from, following, announcedWindow());
    Part part = find(extent, from);
    // A chunk of another extent of the same block can be longer than this one.
    if (part == null || part.chunk.to > inBlock(extent, rangeEnd)) {
      return Optional.empty();
    }
    Chunk chunk = part.chunk;
    ByteBuffer bytes = part.bytes(extent.getHoldersList());
    Frame frame = part.answer;
    if (frame == null || !loanPermits.tryAcquire()) {
      return Optional.empty();
    }
    parts.remove(part);
    held.decrementAndGet();
    AtomicBoolean returned = new AtomicBoolean();
    return Optional.of(
        new BufferPool.Lease(
            bytes.slice(from - chunk.from, chunk.to - from),
            () -> {
              if (returned.compareAndSet(false, true)) {
                frame.close();
                readAheadPermits.release();
                loanPermits.release();
              }
            }));
  }

  /** Releases all chunks. */
  void clear() {
    parts.forEach(Part::close);
    parts.clear();
  }

  private void drop(Part part) {
    parts.remove(part);
    part.close();
  }

  private void dropAbandoned() {
    for (int i = parts.size() - 1; i >= 0; i--) {
      if (reads - parts.get(i).wantedAtRead > ReadStreams.RANGES_MAX) {
        drop(parts.get(i));
      }
    }
  }

  private @Nullable Part find(Extent extent, int at) {
    for (Part part : parts) {
      if (part.chunk.isOf(extent) && part.chunk.from <= at && at < part.chunk.to) {
        return part;
      }
    }
    return null;
  }

  /** Returns a chunk that ends at a multiple of its size, the limit or the next chunk. */
  private Chunk chunk(Extent extent, int at, int bytes, int limit) {
    int end = nextChunk(extent, at, Math.min(at / bytes * bytes + bytes, limit));
    return new Chunk(extent.getBlock(), extent.getCapability(), at, end);
  }

  /** Requests the missing ones among the first chunks of a window. */
  private void lookAhead(Extent first, int from, List<Extent> following, ReadWindow window) {
    if (!window.prefetches() || cluster.downloads().isCongested()) {
      return;
    }
    boolean quick =
        window.chunkBytes() == STREAMING_CHUNK_BYTES
            && !window.interleaved()
            && cluster.cachedReads().isEmpty() // Whole blocks would overrun its queue.
            && cluster.hasQuickReads();
    int chunkBytes = quick ? QUICK_CHUNK_BYTES : window.chunkBytes();
    int whole = quick ? QUICK_BYTES : Math.min(CHUNKS_MAX * chunkBytes, STREAMING_BYTES);
    int left = whole;
    for (int i = -1; i < following.size() && left > 0; i++) {
      Extent extent = i < 0 ? first : following.get(i);
      if (extent.getOffset() >= window.until()) {
        return;
      }
      int at = i < 0 ? from : extent.getBlockOffset();
      while (at < inBlock(extent, window.until()) && left > 0) {
        Part part = find(extent, at);
        if (part == null) {
          Chunk chunk = chunk(extent, at, chunkBytes, inBlock(extent, window.limit()));
          if (!makeRoom(window) || !ask(chunk, extent.getHoldersList())) {
            return;
          }
          part = parts.getLast();
        }
        part.wantedAtRead = reads;
        left -= Math.max(part.chunk.to - part.chunk.from, whole / CHUNKS_MAX);
        at = part.chunk.to;
      }
    }
  }

  /** Streams never evict each other's chunks: too many of them would fetch each several times. */
  private boolean makeRoom(ReadWindow window) {
    if (!window.interleaved() && parts.size() > CHUNKS_MAX) {
      drop(parts.getFirst()); // The reader has skipped it.
    }
    return parts.size() < INTERLEAVED_CHUNKS_MAX;
  }

  private boolean ask(Chunk chunk, List<String> holders) {
    if (!reclaimer.tryAcquireReadAhead(handleId)) {
      return false;
    }
    held.incrementAndGet();
    try {
      parts.add(new Part(chunk, cluster.begin(chunk.request(), holders, cluster.deadline())));
      return true;
    } catch (RuntimeException e) {
      giveBack();
      throw e;
    }
  }

  private void giveBack() {
    held.decrementAndGet();
    readAheadPermits.release();
  }

  /** A chunk that was asked for ahead, and its bytes when somebody has waited for them. */
  private final class Part {
    private final Chunk chunk;
    private @Nullable PendingRead call;
    private @Nullable Frame answer;
    private @Nullable ByteBuffer bytes;
    private boolean hasCopyPermit;
    private int unreadBytes;

    /** The last of {@link #reads} that used it, or had it in its window. */
    private long wantedAtRead = reads;

    /**
     * @param call under way, for which an "ahead" was taken; null: none
     */
    Part(Chunk chunk, @Nullable PendingRead call) {
      this.chunk = chunk;
      this.call = call;
      this.unreadBytes = chunk.to - chunk.from;
    }

    ByteBuffer bytes(List<String> holders) throws IOException {
      try {
        if (bytes == null) {
          ByteBuffer early = awaited(holders);
          bytes = early == null ? fetched(holders) : early;
        }
        return bytes;
      } catch (InterruptedException e) {
        throw Waits.interrupted(e);
      }
    }

    /** Returns true if the bytes may be kept until the next read. */
    boolean retain() {
      if (answer == null && !hasCopyPermit) {
        hasCopyPermit = readCopyPermits.tryAcquire();
      }
      return answer != null || hasCopyPermit;
    }

    /** What was asked for ahead; null if that did not work. */
    private @Nullable ByteBuffer awaited(List<String> holders)
        throws IOException, InterruptedException {
      PendingRead begun = call;
      if (begun == null) {
        return null;
      }
      try {
        Frame came = cluster.await(begun, holders);
        call = null;
        answer = came;
        ByteBuffer asked = ClusterClient.asked(came, chunk.request());
        return asked.remaining() == chunk.to - chunk.from ? asked : null;
      } catch (PosixException e) {
        if (e.errno() == Errno.ENOENT) {
          throw e; // and nobody else has it
        }
        return null;
      } catch (IOException e) {
        return null; // asked for once more, with all that can be done about it
      }
    }

    /** Copied, so that the link's buffer is free again however long the reader takes. */
    private ByteBuffer fetched(List<String> holders) throws IOException, InterruptedException {
      close();
      ReadBlock request = chunk.request();
      try (Frame came = cluster.fetch(request, holders, cluster.deadline())) {
        return ByteBuffer.allocate(request.getLength())
            .put(ClusterClient.asked(came, request))
            .flip();
      }
    }

    void close() {
      PendingRead begun = call;
      Frame came = answer;
      call = null;
      answer = null;
      if (begun != null) {
        begun.giveUp();
      }
      if (came != null) {
        came.close();
      }
      if (begun != null || came != null) {
        giveBack();
      }
      if (hasCopyPermit) {
        hasCopyPermit = false;
        readCopyPermits.release();
      }
    }
  }
}
