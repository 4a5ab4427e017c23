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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Asks for what a sequential reader of one file will want next, some chunks at a time. Blocks never
 * change, so bytes that were fetched early are as good as bytes fetched late; which blocks a file
 * consists of is asked anew at every read, so that no acknowledged write is missed.
 *
 * <p>Looks {@link #WINDOW_BYTES} ahead, if the client's read-ahead permits allow: what has arrived
 * waits in a buffer of the link's, and others need some too. Not thread-safe: the file's lock
 * guards it.
 */
public final class ReadAhead {

  /** How far ahead of the reader. */
  static final int WINDOW_BYTES = 4 << 20;

  /** Measured: 1 MiB gives two thirds of the rate. */
  private static final int CHUNK_BYTES = 512 << 10;

  /** The most chunks that all readers of a client keep on the heap between reads: 32 MiB. */
  public static final int COPIES_MAX = 64;

  /** Of one window. Small extents shorten it, since a chunk never spans two. */
  private static final int CHUNKS_MAX = WINDOW_BYTES / CHUNK_BYTES;

  /** A reader that has streamed this far gets this window, in larger chunks. */
  static final int STREAMING_BYTES = 8 << 20;

  private static final int STREAMING_CHUNK_BYTES = 2 << 20;

  /** A part of a block that is fetched as one. */
  private record Chunk(long block, ByteString capability, int from, int to) {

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
  private final LinkedHashMap<Chunk, Part> parts = new LinkedHashMap<>();

  /** Chunks for which a permit is held; others look at it. */
  private final AtomicInteger held = new AtomicInteger();

  private long usedNanos;
  private long streamedBytes;

  /** Extents from this file offset on are fetched in the larger chunks. */
  private long streamingFrom = Long.MAX_VALUE;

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
      drop(parts.lastEntry().getKey());
    }
  }

  /**
   * Copies a part of an extent's block, and asks for what follows.
   *
   * @param following the file's extents behind this one, as far as they are known
   * @throws IOException if a chunk could not be fetched; nothing was copied of it
   */
  void read(ByteBuffer into, Extent extent, int from, int to, List<Extent> following)
      throws IOException {
    usedNanos = clock.nanos();
    streamedBytes += to - from;
    if (streamedBytes >= STREAMING_BYTES && streamingFrom == Long.MAX_VALUE) {
      // Behind everything that has been requested in small chunks.
      streamingFrom = extent.getOffset() + extent.getLength() + WINDOW_BYTES;
    }
    for (int at = from; at < to; ) {
      lookAhead(extent, at, following);
      Chunk chunk = chunk(extent, at);
      chunk = parts.containsKey(chunk) ? chunk : chunk(extent, at, CHUNK_BYTES);
      if (!parts.containsKey(chunk) && readCopyPermits.availablePermits() == 0) {
        // The rest of the chunk could not be kept for the next read.
        chunk = new Chunk(chunk.block, chunk.capability, at, Math.min(to, chunk.to));
      }
      Part part = parts.computeIfAbsent(chunk, c -> new Part(c, null));
      ByteBuffer bytes = part.bytes(extent.getHoldersList());
      int count = Math.min(to, chunk.to) - at;
      into.put(bytes.slice(at - chunk.from, count));
      at += count;
      if (at == chunk.to || !part.retain()) {
        drop(chunk);
      }
    }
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
    lookAhead(extent, from, following);
    Chunk chunk = chunk(extent, from);
    Part part = parts.get(chunk);
    if (part == null) {
      return Optional.empty();
    }
    ByteBuffer bytes = part.bytes(extent.getHoldersList());
    Frame frame = part.answer;
    if (frame == null || !loanPermits.tryAcquire()) {
      return Optional.empty();
    }
    parts.remove(chunk);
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

  /** Forgets everything: the reader went elsewhere. */
  void clear() {
    parts.values().forEach(Part::close);
    parts.clear();
    streamedBytes = 0;
    streamingFrom = Long.MAX_VALUE;
  }

  private void drop(Chunk chunk) {
    Part part = parts.remove(chunk);
    if (part != null) {
      part.close();
    }
  }

  private boolean isStreamed(Extent extent) {
    return isRestricted() || extent.getOffset() >= streamingFrom;
  }

  private Chunk chunk(Extent extent, int at) {
    return chunk(extent, at, isStreamed(extent) ? STREAMING_CHUNK_BYTES : CHUNK_BYTES);
  }

  private Chunk chunk(Extent extent, int at, int bytes) {
    int start = at / bytes * bytes;
    return new Chunk(
        extent.getBlock(),
        extent.getCapability(),
        Math.max(start, inBlock(extent, rangeStart)),
        Math.min(start + bytes, inBlock(extent, rangeEnd)));
  }

  private void lookAhead(Extent extent, int at, List<Extent> following) throws IOException {
    if (cluster.downloads().isCongested()) {
      return;
    }
    int whole = isStreamed(extent) ? STREAMING_BYTES : WINDOW_BYTES;
    int left = ask(extent, at, whole, whole);
    for (Extent next : following) {
      left = ask(next, next.getBlockOffset(), left, whole);
    }
  }

  /** What is left of the window behind this extent; 0 if no more can be asked for now. */
  private int ask(Extent extent, int from, int window, int whole) throws IOException {
    int end = inBlock(extent, rangeEnd);
    int at = from;
    int left = window;
    while (at < end && left > 0) {
      Chunk chunk = chunk(extent, at);
      if (!parts.containsKey(chunk) && !ask(chunk, extent.getHoldersList())) {
        return 0;
      }
      left -= Math.max(chunk.to - chunk.from, whole / CHUNKS_MAX);
      at = chunk.to;
    }
    return left;
  }

  private boolean ask(Chunk chunk, List<String> holders) throws IOException {
    // What a reader jumped over is still held: the oldest makes room.
    if (parts.size() > CHUNKS_MAX) {
      drop(parts.keySet().iterator().next());
    }
    if (!reclaimer.tryAcquireReadAhead(handleId)) {
      return false;
    }
    held.incrementAndGet();
    try {
      parts.put(
          chunk, new Part(chunk, cluster.begin(chunk.request(), holders, cluster.deadline())));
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

    /**
     * @param call under way, for which an "ahead" was taken; null: none
     */
    Part(Chunk chunk, @Nullable PendingRead call) {
      this.chunk = chunk;
      this.call = call;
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
