package io.sandstore.client.internal.io;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * The read path of one open file. Serves a read from the contents that arrived with the open, from
 * read-ahead, from the small-read cache or directly from a replica. It sees only committed data;
 * {@link UnflushedView} adds the rest.
 *
 * <p>The caller must hold the file's lock, except where a method states otherwise.
 */
public final class HandleReader {

  /** The client verifies the checksums of reads of at least this size; nodes verify the others. */
  public static final int CLIENT_VERIFIED_BYTES = 256 << 10;

  /** How often to retry a block that no reachable node has. */
  private static final Duration MISSING_BLOCK_RETRY = Duration.ofMillis(200);

  private static final byte[] ZEROS = new byte[4096];

  private final Clock clock;
  private final ClusterClient cluster;
  private final LayoutSource layouts;
  private final ReadAhead readAhead;
  private final ReadStreams streams = new ReadStreams();

  /** The file's lock, if a read may release it while it waits for a replica. */
  private @Nullable Lock releasable;

  private boolean closed;

  /** Whether the last read was a {@link FragmentedRead}, which needs no layout for read-ahead. */
  private boolean fragmented;

  /** How far beyond a sequential read its layout should reach, for read-ahead. */
  private long layoutAheadBytes = ReadAhead.STREAMING_BYTES;

  /** The size in the layout of the last read. */
  private volatile long lastSize;

  /** Null if small reads are not cached. */
  private @Nullable ReadPieces smallReadCache;

  /** Null if small files are not prefetched. */
  private @Nullable FilePrefetcher prefetcher;

  private boolean hasRead;

  /** The whole file as it was when it was opened, or null. */
  private volatile @Nullable AsOpened contents;

  /** {@link #contents} is valid while this version is leased. 0 means until the file is closed. */
  private long contentsVersion;

  public HandleReader(
      Clock clock, ClusterClient cluster, LayoutSource layouts, ReadAhead readAhead) {
    this.clock = clock;
    this.cluster = cluster;
    this.layouts = layouts;
    this.readAhead = readAhead;
  }

  /**
   * Lets other threads use the handle while a read waits for bytes that were not read ahead. Only
   * for a handle that cannot write. A caller that holds the lock twice still excludes them.
   */
  public void allowConcurrentReads(Lock fileLock) {
    releasable = fileLock;
  }

  /** Serves small reads from a shared cache. Call this before the first read. */
  public void useSmallReadCache(ReadPieces cache) {
    smallReadCache = cache;
  }

  /** Call this before the first read. */
  public void usePrefetcher(FilePrefetcher shared) {
    prefetcher = shared;
  }

  /**
   * Serves reads from the contents that arrived with the open. Call this before the first read.
   *
   * @param bytes null if no contents arrived
   * @param version of their layout; 0 if they never expire
   */
  public void useContents(@Nullable AsOpened bytes, long version) {
    contents = bytes;
    contentsVersion = version;
  }

  /** See {@code SandFile.willRead}. */
  public void willRead(long start, long end) {
    readAhead.restrictTo(start, end);
  }

  /** Reads from an offset. Returns the number of bytes, or -1 at or after the end of the file. */
  public int read(ByteBuffer into, long offset) throws IOException {
    if (!into.hasRemaining()) {
      return 0;
    }
    AsOpened cached = contents;
    if (cached != null) {
      if (contentsVersion == 0 || layouts.isLeasedAt(contentsVersion)) {
        return cached.read(into, offset);
      }
      contents = null;
      cached.close();
    }
    int length = into.remaining();
    if (readLastWrite(into, offset)) {
      return length;
    }
    try {
      return readExtents(into, offset);
    } finally {
      if (closed) { // By another thread, while this one waited without the lock.
        readAhead.clear();
      }
    }
  }

  /** Fills the buffer without a layout, as when a database reads the header that it has written. */
  private boolean readLastWrite(ByteBuffer into, long offset) {
    ReadPieces cache = smallReadCache;
    Optional<LastWrite> last = cache == null ? Optional.empty() : layouts.lastWrite(cache);
    Optional<ByteString> data = last.flatMap(write -> write.find(offset, into.remaining()));
    if (data.isPresent()) {
      lastSize = last.orElseThrow().file().getSize();
      data.get().copyTo(into);
    }
    return data.isPresent();
  }

  private int readExtents(ByteBuffer into, long offset) throws IOException {
    boolean consecutive = streams.isConsecutive(offset);
    boolean announced = readAhead.staysInRange(offset, into.remaining());
    long startAfter = smallReadCache == null ? 0 : ReadStreams.STREAM_BYTES_MIN;
    ReadWindow window =
        announced
            ? readAhead.announcedWindow()
            : streams.window(offset, into.remaining(), startAfter);
    ReadWindow none = ReadWindow.none(window.interleaved());
    Deadline deadline = cluster.deadline();
    List<Extent> failedExtents = List.of();
    while (true) {
      long ahead = window.prefetches() && !fragmented ? layoutAheadBytes : 0;
      Answer layout =
          announced
              ? layouts.getShared(offset, into.remaining(), ahead)
              : layouts.get(offset, into.remaining() + ahead, window.prefetches());
      long size = layout.getAttributes().getSize();
      lastSize = size;
      layoutAheadBytes = ReadAhead.reach(layout.getExtentsList());
      if (offset >= size) {
        return -1;
      }
      long covered = layout.getMore() ? LayoutSource.endOfExtents(layout) : size;
      int length = (int) Math.min(into.remaining(), covered - offset);
      if (failedExtents.isEmpty()) {
        streams.record(offset, length);
      }
      FilePrefetcher small = FilePrefetcher.isSmall(layout) ? prefetcher : null;
      boolean first = !hasRead;
      hasRead = true;
      if (small != null && first) {
        small.firstRead(layout, layouts.caller());
      }
      if (small != null && small.read(into, layout, (int) offset, length)) {
        return length;
      }
      long startNanos = clock.nanos();
      int mark = into.position();
      FilePrefetcher missing = first ? small : null;
      if (missing != null) {
        missing.missStarted(length);
      }
      try {
        // The kernel splits a few bytes off a large read whose buffer is not page-aligned. What
        // they would read ahead, the next fragmented read would discard.
        boolean remainder = fragmented && length < ReadPieces.PIECE_BYTES;
        fragmented = failedExtents.isEmpty() && fillFragmented(into, offset, length, layout);
        if (!fragmented) {
          fill(into, offset, length, layout, remainder ? none : window, consecutive);
        }
        if (missing != null) {
          missing.missed(clock.nanos() - startNanos);
        }
        return length;
      } catch (PosixException e) {
        // ENOENT usually means that the file changed and a block of this layout was deleted.
        readAhead.clear();
        layouts.invalidate();
        int copied = into.position() - mark;
        if (e.errno() == Errno.ENOENT && copied > 0) {
          return copied; // The remaining bytes would come from a later version of the file.
        }
        if (e.errno() != Errno.ENOENT || deadline.passed()) {
          throw e;
        }
        window = none; // Fetch the first block alone, before it too is overwritten.
        if (layout.getExtentsList().equals(failedExtents)) {
          // The layout is unchanged: the block is lost or its replicas are down.
          Waits.sleep(clock, MISSING_BLOCK_RETRY);
        }
        failedExtents = layout.getExtentsList();
      } finally {
        if (missing != null) {
          missing.missEnded(length);
        }
      }
    }
  }

  /** See {@code SandFile.borrow}. Leaves holes, small extents and retries to {@link #read}. */
  public Optional<BufferPool.Lease> borrow(long offset) throws IOException {
    if (contents != null || fragmented || !readAhead.staysInRange(offset, 1)) {
      return Optional.empty();
    }
    List<Extent> extents = layouts.getShared(offset, 1, layoutAheadBytes).getExtentsList();
    for (int i = 0; i < extents.size() && extents.get(i).getOffset() <= offset; i++) {
      Extent extent = extents.get(i);
      long skipped = offset - extent.getOffset();
      if (skipped < extent.getLength() && extent.getLength() >= CLIENT_VERIFIED_BYTES) {
        int from = extent.getBlockOffset() + (int) skipped;
        try {
          return readAhead.lend(extent, from, extents.subList(i + 1, extents.size()));
        } catch (PosixException e) {
          if (e.errno() != Errno.ENOENT) {
            throw e;
          }
          readAhead.clear();
          layouts.invalidate();
        }
      }
    }
    return Optional.empty();
  }

  /** See {@code SandFile.sizeWhenRead}. Needs no lock. */
  public long lastSize() {
    return lastSize;
  }

  /** Copies a range of the file if it has many small extents. Otherwise returns false. */
  private boolean fillFragmented(ByteBuffer into, long offset, int length, Answer layout)
      throws IOException {
    if (layout.getExtentsCount() < FragmentedRead.EXTENTS_MIN) {
      return false;
    }
    FragmentedRead read = new FragmentedRead(layout.getExtentsList(), offset, length);
    if (!read.isWorthwhile()) {
      return false;
    }
    readAhead.clear();
    read.copyTo(into, cluster);
    return true;
  }

  /** Copies a range of the file into the buffer. Holes read as zeros. */
  private void fill(
      ByteBuffer into,
      long offset,
      int length,
      Answer layout,
      ReadWindow window,
      boolean consecutive)
      throws IOException {
    long end = offset + length;
    long at = offset;
    List<Extent> extents = layout.getExtentsList();
    for (int i = 0; i < extents.size(); i++) {
      Extent extent = extents.get(i);
      long start = Math.max(extent.getOffset(), at);
      long stop = Math.min(extent.getOffset() + extent.getLength(), end);
      if (start >= stop) {
        continue;
      }
      putZeros(into, start - at);
      int from = extent.getBlockOffset() + (int) (start - extent.getOffset());
      int to = from + (int) (stop - start);
      List<Extent> following = extents.subList(i + 1, extents.size());
      while (from < to) {
        from = readAhead.read(into, extent, from, to, following, window);
        if (from < to) {
          int next = readAhead.nextChunk(extent, from, to);
          readBlock(into, extent, from, next - from, consecutive);
          from = next;
        }
      }
      at = stop;
    }
    putZeros(into, end - at);
  }

  static void putZeros(ByteBuffer into, long count) {
    for (long left = count; left > 0; left -= ZEROS.length) {
      into.put(ZEROS, 0, (int) Math.min(left, ZEROS.length));
    }
  }

  private void readBlock(
      ByteBuffer into, Extent extent, int offset, int length, boolean consecutive)
      throws IOException {
    ReadPieces cache = smallReadCache;
    Lock lock = releasable;
    if (lock != null) {
      lock.unlock();
    }
    try {
      if (cache != null && length < ReadPieces.PIECE_BYTES) {
        cache.read(into, extent, offset, offset + length, consecutive);
      } else {
        // To verify a small read here, the node would have to send the whole chunks around it.
        cluster.read(into, extent, offset, length, length >= CLIENT_VERIFIED_BYTES);
      }
    } finally {
      if (lock != null) {
        lock.lock();
      }
    }
  }

  /** Returns the number of read-ahead permits that this file holds. Needs no lock. */
  public int permitsHeld() {
    AsOpened cached = contents;
    return readAhead.held() + (cached != null && cached.holds() ? 1 : 0);
  }

  /** Releases the read-ahead permits above {@code share}, or all of them if the file is idle. */
  public void trimPermits(int share) {
    readAhead.share(share);
    AsOpened cached = contents;
    if (cached != null) {
      cached.settle();
    }
  }

  /** Releases all buffers and permits. */
  public void close() {
    closed = true;
    AsOpened cached = contents;
    if (cached != null) {
      cached.close();
    }
    readAhead.clear();
  }
}
