package io.sandstore.client.internal.io;

import static io.sandstore.client.internal.io.ReadAhead.CHUNK_BYTES;
import static io.sandstore.client.internal.io.ReadAhead.STREAMING_BYTES;
import static io.sandstore.client.internal.io.ReadAhead.STREAMING_CHUNK_BYTES;
import static io.sandstore.client.internal.io.ReadAhead.WINDOW_BYTES;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the sequential streams among the reads of one handle, and sizes their read-ahead. Threads
 * that share a descriptor or a mapping interleave their streams, so it remembers several ranges. A
 * read that starts at the end of one continues a stream, and any other read is a seek.
 *
 * <p>Pure. Not thread-safe: the file's lock guards it.
 */
final class ReadStreams {

  /** The number of ranges that it remembers, and so of streams that it can follow. */
  static final int RANGES_MAX = 64;

  /** A stream that alternates with others gets read-ahead after this many bytes. */
  static final int STREAM_BYTES_MIN = 128 << 10;

  /** A file is read densely if this many of the last 32 reads continued a stream. */
  private static final int DENSE_READS = 20;

  /** Readers of a header, a footer and then the data get the full window immediately. */
  private static final int FREE_SEEKS = 3;

  /** The mean length of a stream is taken over at most this many seeks. */
  private static final int SEEKS_MAX = 32;

  /** What is read ahead at the end of a stream is wasted, so it is this fraction of the stream. */
  private static final int WINDOWS_PER_STREAM = 8;

  /**
   * Adjacent reads, from {@code start} to before {@code end}.
   *
   * @param streamBytes the length of the stream at its end, without the streams that joined it
   */
  private record Range(long start, long end, long streamBytes) {}

  /** Disjoint and not adjacent. The most recently read is last. */
  private final List<Range> ranges = new ArrayList<>(0);

  /** The end of the last read. */
  private long nextOffset = -1;

  /** The number of bytes that consecutive reads have covered up to {@link #nextOffset}. */
  private long consecutiveBytes;

  /** One bit for each of the last reads, set if it continued a stream. */
  private int continued;

  /** The number of further reads for which the handle counts as interleaved. */
  private int interleavedReads;

  private int seeks;

  /** Streams that have reached the next range since the first of {@link #seeks}. */
  private int joins;

  /** Read since the first of {@link #seeks}. */
  private long bytes;

  /** Returns whether a read at this offset continues the previous read. */
  boolean isConsecutive(long offset) {
    return offset == nextOffset;
  }

  /**
   * Returns the read-ahead for the next read. Changes nothing.
   *
   * @param startAfter consecutive reads get read-ahead after this many bytes
   */
  ReadWindow window(long offset, int length, long startAfter) {
    long end = offset + Math.min(length, Long.MAX_VALUE - offset);
    Range stream = endingAt(offset);
    boolean interleaved = interleavedReads > 0 || isEarlier(stream);
    long streamBytes = stream == null ? 0 : stream.streamBytes;
    long meanBytes = bytes / Math.max(1, seeks);
    // Random reads also meet an earlier one at times, so one match proves no stream.
    boolean dense = Integer.bitCount(continued) >= DENSE_READS && meanBytes >= CHUNK_BYTES;
    boolean sequential =
        (isConsecutive(offset) && consecutiveBytes >= startAfter)
            || (dense && streamBytes >= STREAM_BYTES_MIN);
    // The caller, or its page cache, already has the next range.
    long limit = startOfNext(end);
    long gap = limit - end;
    if (length < WINDOW_BYTES && (!sequential || gap == 0)) {
      return ReadWindow.none(interleaved);
    }

    streamBytes = Math.max(streamBytes, isConsecutive(offset) ? consecutiveBytes : 0) + length;
    long share = Math.max(streamBytes, meanBytes) / WINDOWS_PER_STREAM;
    long ahead;
    int chunkBytes;
    if (dense && 3 * joins >= seeks && gap <= Math.min(meanBytes, WINDOW_BYTES)) {
      ahead = gap; // One part of a parallel copy, which ends where the next one began.
      chunkBytes = STREAMING_CHUNK_BYTES;
    } else if (seeks <= FREE_SEEKS) {
      ahead = streamBytes < STREAMING_BYTES ? WINDOW_BYTES : STREAMING_BYTES;
      chunkBytes = streamBytes < STREAMING_BYTES ? CHUNK_BYTES : STREAMING_CHUNK_BYTES;
    } else if (!interleaved || length >= WINDOW_BYTES) {
      ahead = Math.clamp(share, CHUNK_BYTES, STREAMING_BYTES);
      chunkBytes = Math.clamp(Long.highestOneBit(ahead / 2), CHUNK_BYTES, STREAMING_CHUNK_BYTES);
    } else if (share >= Math.max(length, 2 * STREAM_BYTES_MIN)) {
      ahead = share / 2; // The other streams hide the latency, so large chunks matter more.
      chunkBytes = (int) Math.min(Long.highestOneBit(share), STREAMING_CHUNK_BYTES);
    } else {
      return ReadWindow.none(true);
    }
    // Interleaved streams share the handle's chunks.
    ahead = Math.min(ahead, interleaved ? STREAMING_CHUNK_BYTES : STREAMING_BYTES);
    return new ReadWindow(chunkBytes, end + Math.min(ahead, gap), limit, interleaved);
  }

  /** Records a read of at least one byte. */
  void record(long offset, int length) {
    Range stream = endingAt(offset);
    interleavedReads = isEarlier(stream) ? RANGES_MAX : Math.max(0, interleavedReads - 1);
    boolean continues = stream != null || isConsecutive(offset);
    continued = (continued << 1) | (continues ? 1 : 0);
    if (!continues) {
      countSeek();
    }
    bytes += length;
    consecutiveBytes = (isConsecutive(offset) ? consecutiveBytes : 0) + length;
    nextOffset = offset + length;

    long start = stream == null ? offset : stream.start;
    long end = nextOffset;
    long streamBytes = (stream == null ? 0 : stream.streamBytes) + length;
    for (int i = ranges.size() - 1; i >= 0; i--) {
      // An adjacent range is merged. One that is read again is forgotten: it was not cached.
      Range range = ranges.get(i);
      if (range.end >= offset && range.start <= nextOffset) {
        if (range.start == nextOffset) {
          end = range.end;
          streamBytes = range.streamBytes;
          joins += continues ? 1 : 0;
        }
        ranges.remove(i);
      }
    }
    if (ranges.size() == RANGES_MAX) {
      ranges.removeFirst();
    }
    ranges.add(new Range(start, end, streamBytes));
  }

  private void countSeek() {
    // One long scan must not make the random reads after it look like long streams.
    bytes = Math.min(bytes, (long) seeks * WINDOWS_PER_STREAM * WINDOW_BYTES);
    if (++seeks > SEEKS_MAX) {
      seeks /= 2;
      joins /= 2;
      bytes /= 2;
    }
  }

  private boolean isEarlier(@Nullable Range stream) {
    return stream != null && !stream.equals(ranges.getLast());
  }

  private @Nullable Range endingAt(long offset) {
    for (Range range : ranges) {
      if (range.end == offset) {
        return range;
      }
    }
    return null;
  }

  private long startOfNext(long offset) {
    long next = Long.MAX_VALUE;
    for (Range range : ranges) {
      if (range.start >= offset) {
        next = Math.min(next, range.start);
      }
    }
    return next;
  }
}
