package io.sandstore.client.internal.io;

import io.sandstore.wire.FileRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The unflushed bytes of a file, at any offsets, in one buffer. A write replaces buffered bytes in
 * place and appends the others, so the buffer has no unused bytes and can be uploaded as a block.
 *
 * <p>Not thread-safe, except for {@link #memory}.
 */
final class DirtyRanges {

  /** Keeps the command for one block small. */
  static final int RANGES_MAX = 2048;

  /** The buffer has this capacity per range, so that the index takes less heap than the buffer. */
  private static final int BYTES_PER_RANGE = 256;

  /** Bytes that are contiguous both in the file and in the buffer. */
  private record Range(long offset, int position, int length) {
    long end() {
      return offset + length;
    }
  }

  /** By file offset. They do not overlap, and together they fill the used part of the buffer. */
  private final TreeMap<Long, Range> ranges = new TreeMap<>();

  /** Its position is the number of buffered bytes. */
  private volatile ByteBuffer memory;

  private long writtenBytes;

  /** The modification time that was reported for these bytes; 0 if none was. */
  private long reportedMs;

  /**
   * @param memory an empty buffer
   */
  DirtyRanges(ByteBuffer memory) {
    this.memory = memory;
  }

  /** Returns the buffer, for its owner to upload or release. */
  ByteBuffer memory() {
    return memory;
  }

  /** Continues in an empty, larger buffer, and returns the old one. */
  ByteBuffer moveTo(ByteBuffer larger) {
    ByteBuffer old = memory;
    memory = larger.put(old.flip());
    return old;
  }

  int bytes() {
    return memory.position();
  }

  /** Returns the number of bytes that were written, including those that were replaced since. */
  long writtenBytes() {
    return writtenBytes;
  }

  /** Returns the lowest buffered offset. There must be one. */
  long start() {
    return ranges.firstKey();
  }

  /** Returns the offset after the highest buffered byte, or 0 if there is none. */
  long end() {
    return ranges.isEmpty() ? 0 : ranges.lastEntry().getValue().end();
  }

  /** Returns true if there is no gap between {@link #start} and {@link #end}. */
  boolean isContiguous() {
    return end() - start() == bytes();
  }

  long reportedMs() {
    return reportedMs;
  }

  /** Records a modification time, which is valid until the next write. */
  void setReportedMs(long timeMs) {
    reportedMs = timeMs;
  }

  /**
   * Takes bytes from the start of {@code from}, until it has none left or the buffer or its index
   * is full. The write must end at or before {@link Long#MAX_VALUE}.
   */
  void write(ByteBuffer from, long offset) {
    long at = offset;
    while (from.hasRemaining()) {
      Range before = floor(at);
      int count =
          before != null && at < before.end() ? replace(before, from, at) : add(before, from, at);
      if (count == 0 && !coalesce()) {
        return;
      }
      from.position(from.position() + count);
      at += count;
      writtenBytes += count;
      reportedMs = 0;
    }
  }

  private @Nullable Range floor(long offset) {
    Map.Entry<Long, Range> entry = ranges.floorEntry(offset);
    return entry == null ? null : entry.getValue();
  }

  private int replace(Range range, ByteBuffer from, long at) {
    int count = (int) Math.min(from.remaining(), range.end() - at);
    memory.put(range.position + (int) (at - range.offset), from, from.position(), count);
    return count;
  }

  /** Fills the gap up to the next range. Returns the number of bytes, or 0 if there is no space. */
  private int add(@Nullable Range before, ByteBuffer from, long at) {
    long gap = Objects.requireNonNullElse(ranges.higherKey(at), Long.MAX_VALUE) - at;
    int count = (int) Math.min(Math.min(from.remaining(), memory.remaining()), gap);
    if (count == 0) {
      return 0;
    }
    int position = bytes();
    if (before != null && before.end() == at && before.position + before.length == position) {
      ranges.put(before.offset, new Range(before.offset, before.position, before.length + count));
    } else if (ranges.size() < rangesMax()) {
      ranges.put(at, new Range(at, position, count));
    } else {
      return 0;
    }
    memory.put(position, from, from.position(), count).position(position + count);
    return count;
  }

  private int rangesMax() {
    return Math.clamp(memory.capacity() / BYTES_PER_RANGE, 2, RANGES_MAX);
  }

  /** Frees half of a full index if it can, as after writes that alternate between two places. */
  private boolean coalesce() {
    if (!memory.hasRemaining() || joined().size() > rangesMax() / 2) {
      return false;
    }
    sort();
    return true;
  }

  /** Returns the ranges as they are once the buffer is in file order. */
  private List<Range> joined() {
    List<Range> joined = new ArrayList<>();
    int position = 0;
    for (Range range : ranges.values()) {
      boolean adjacent = !joined.isEmpty() && joined.getLast().end() == range.offset;
      Range first = adjacent ? joined.removeLast() : new Range(range.offset, position, 0);
      joined.add(new Range(first.offset, first.position, first.length + range.length));
      position += range.length;
    }
    assert position == bytes() : "every buffered byte belongs to one range";
    return joined;
  }

  /**
   * Puts the buffer into file order, and returns the ranges that its bytes fill. Bytes that were
   * written in ascending order are not copied.
   */
  List<FileRange> sort() {
    if (!isSorted()) {
      ByteBuffer sorted = ByteBuffer.allocate(bytes());
      ranges.values().forEach(range -> sorted.put(memory.slice(range.position, range.length)));
      memory.put(0, sorted.array());
    }
    List<Range> joined = joined();
    ranges.clear();
    joined.forEach(range -> ranges.put(range.offset, range));
    return joined.stream()
        .map(
            range -> FileRange.newBuilder().setOffset(range.offset).setLength(range.length).build())
        .toList();
  }

  private boolean isSorted() {
    int position = 0;
    for (Range range : ranges.values()) {
      if (range.position != position) {
        return false;
      }
      position += range.length;
    }
    return true;
  }

  /** Returns true if any byte of a range of the file is buffered. */
  boolean overlaps(long offset, int length) {
    Range last = floor(offset + length - 1);
    return last != null && last.end() > offset;
  }

  /** Returns true if every byte of a range of the file is buffered. */
  boolean covers(long offset, int length) {
    long covered = offset;
    for (Range range : near(offset, length)) {
      if (range.offset > covered) {
        return false;
      }
      covered = Math.max(covered, range.end());
    }
    return covered >= offset + length;
  }

  /**
   * Copies the buffered bytes over a range of the file, and leaves its other bytes as they are.
   *
   * @param window holds the file from {@code offset} on, between index 0 and its limit
   */
  void copyTo(ByteBuffer window, long offset) {
    for (Range range : near(offset, window.limit())) {
      long start = Math.max(offset, range.offset);
      long end = Math.min(offset + window.limit(), range.end());
      if (start < end) {
        int position = range.position + (int) (start - range.offset);
        window.put((int) (start - offset), memory, position, (int) (end - start));
      }
    }
  }

  /** Returns the ranges that overlap a range of the file, and possibly the one before them. */
  private Collection<Range> near(long offset, int length) {
    long first = Objects.requireNonNullElse(ranges.floorKey(offset), offset);
    return ranges.subMap(first, offset + length).values();
  }
}
