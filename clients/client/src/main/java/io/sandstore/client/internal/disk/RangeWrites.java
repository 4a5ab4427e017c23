package io.sandstore.client.internal.disk;

import io.sandstore.client.internal.disk.CacheIndex.Slot;
import io.sandstore.client.internal.disk.Segments.Segment;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;

/**
 * Stores ranges and evicts segments. Not thread-safe.
 *
 * <p>A new range evicts the least recently used segment. A range that was evicted before does so
 * only if it has been missed twice since that segment was last used. In repeated epochs every
 * segment is used in between, whatever their order, so the cache keeps its contents.
 */
final class RangeWrites {

  /**
   * Bytes from the cluster.
   *
   * @param bytes has the range at index 0
   * @param running tests whether the witness of an entry is still running
   * @param evicts false if the bytes may use only free space, because the cache already has them
   */
  record Fill(
      BlockRange range, ByteBuffer bytes, long witness, LongPredicate running, boolean evicts) {}

  private static final int SEGMENTS = Segments.COUNT_MAX / 2;
  private static final int SEGMENT_BYTES_MIN = 256 << 10;

  /** Ghosts are kept until the cache's contents have been replaced this often. */
  private static final int GHOST_TURNOVERS = 4;

  /** A segment that was unused for this long yields to any range. */
  private static final long IDLE_MICROS = Duration.ofDays(1).toMillis() * 1000;

  private static final long CLOCK_SKEW_MICROS = Duration.ofMinutes(1).toMillis() * 1000;

  /** Covers the usage file and the index pages of one write. */
  private static final int SLACK_BYTES = 64 << 10;

  /** The cache leaves a twentieth of its file system free, or this much if that is less. */
  private static final long RESERVE_BYTES_MAX = 4L << 30;

  private static final long INDEX_BYTES_MAX = 1L << 40;

  private final ByteBuffer page = ByteBuffer.allocate(CacheIndex.PAGE_BYTES);
  private final CacheFiles files;
  private final Telemetry telemetry;
  private final long capacity;

  /** The capacity, or less if the file system is short of space. */
  private long limit;

  RangeWrites(CacheFiles files, Telemetry telemetry, long capacity) {
    this.files = files;
    this.telemetry = telemetry;
    this.capacity = capacity;
  }

  long limit() {
    return limit;
  }

  /** Adapts to the free space and to other processes. Call this before the first write, too. */
  void maintain() throws IOException {
    try (var _ = files.directory.lock()) {
      files.catchUp();
      files.segments.refresh();
      long reserve = Math.min(files.directory.totalBytes() / 20, RESERVE_BYTES_MAX);
      limit = Math.clamp(files.bytes() + files.directory.freeBytes() - reserve, 0, capacity);
      try {
        files.segments.exchangeUsage(files.now() + CLOCK_SKEW_MICROS);
      } finally {
        files.segments.assumeUsed(files.now());
        makeRoom(0, Long.MAX_VALUE); // A full disk needs this most.
      }
    }
  }

  void write(List<Fill> fills) throws IOException {
    try (var _ = files.directory.lock()) {
      files.catchUp();
      int newest = files.nextSegment() - 1;
      if (files.segments.get(newest) != null) {
        files.segments.open(newest, false); // Another process may have appended to it.
      }
      for (Fill fill : fills) {
        for (BlockRange part : fill.range.byRegion()) {
          write(fill, part);
        }
      }
    }
  }

  private void write(Fill fill, BlockRange part) throws IOException {
    List<Slot> ghosts = new ArrayList<>();
    List<BlockRange> present = new ArrayList<>();
    for (Slot slot : files.index.find(part, page)) {
      if (files.segments.get(slot.entry().segment()) == null) {
        ghosts.add(slot);
      } else if (fill.running.test(slot.entry().witness()) || confirm(slot, fill)) {
        present.add(slot.entry().range());
      }
    }
    List<BlockRange> gaps = gaps(part, present);
    if (gaps.isEmpty()) {
      return;
    }
    long wantedSince =
        ghosts.stream().mapToLong(ghost -> ghost.entry().readBefore()).min().orElse(Long.MAX_VALUE);
    if (!makeRoom(
        gaps.stream().mapToInt(BlockRange::length).sum(), fill.evicts ? wantedSince : 0)) {
      for (Slot ghost : ghosts) {
        // A scan in small steps counts as one miss: the step that reaches the ghost's end.
        if (ghost.entry().range().end() <= part.end()) {
          files.index.replace(ghost, ghost.entry().missedAt(files.now()));
        }
      }
      return;
    }
    for (Slot ghost : ghosts) {
      files.index.erase(ghost);
    }
    for (BlockRange gap : gaps) {
      append(gap, fill);
    }
  }

  /** Gives an entry a new witness if the fill has the same bytes, or erases it if they differ. */
  private boolean confirm(Slot slot, Fill fill) throws IOException {
    CacheEntry entry = slot.entry();
    if (!fill.range.contains(entry.range())) {
      return false;
    }
    if (crc(fill, entry.range()) != entry.crc()) {
      files.index.erase(slot);
      return false;
    }
    files.index.replace(slot, entry.confirmedBy(fill.witness));
    return true;
  }

  private int crc(Fill fill, BlockRange part) {
    return Crc32c.of(fill.range.slice(fill.bytes, part), telemetry);
  }

  private static List<BlockRange> gaps(BlockRange range, List<BlockRange> present) {
    present.sort(Comparator.comparingInt(BlockRange::offset));
    List<BlockRange> gaps = new ArrayList<>();
    int at = range.offset();
    for (BlockRange next : present) {
      if (next.offset() > at) {
        gaps.add(range.between(at, next.offset()));
      }
      at = Math.max(at, next.end());
    }
    if (at < range.end()) {
      gaps.add(range.between(at, range.end()));
    }
    return gaps;
  }

  /** Evicts segments that were last used before a time. Returns false if that is not enough. */
  private boolean makeRoom(int bytes, long usedBefore) throws IOException {
    while (files.bytes() + bytes + SLACK_BYTES > limit
        || files.segments.count() >= Segments.COUNT_MAX) {
      long threshold = Math.max(usedBefore, files.now() - IDLE_MICROS);
      files.segments.assumeUsed(files.now());
      // The segment that is being filled stays, unless it was sized for a much larger limit.
      int newest = files.nextSegment() - 1;
      Optional<Segment> victim =
          files
              .segments
              .leastRecentlyUsed(s -> s.number != newest || s.bytes > 2 * segmentBytes())
              .filter(segment -> segment.usedAt < threshold);
      if (victim.isEmpty()) {
        return false;
      }
      files.segments.evict(victim.get());
    }
    return true;
  }

  private long segmentBytes() {
    return Math.max(SEGMENT_BYTES_MIN, limit / SEGMENTS);
  }

  private void append(BlockRange range, Fill fill) throws IOException {
    Segment segment = files.segments.get(files.nextSegment() - 1);
    if (segment == null || segment.bytes >= segmentBytes()) {
      segment = files.startSegment();
    }
    long start = segment.bytes;
    segment.file.write(fill.range.slice(fill.bytes, range), start);
    files.segments.resize(segment, start + range.length());
    long now = files.now();
    segment.usedAt = now;

    int newest = segment.number;
    long oldestGhost = Math.max(1, newest - (GHOST_TURNOVERS + 1) * limit / segmentBytes());
    for (int at = range.offset(); at < range.end(); at += CacheEntry.DATA_BYTES_MAX) {
      BlockRange piece = range.between(at, Math.min(range.end(), at + CacheEntry.DATA_BYTES_MAX));
      long position = start + at - range.offset();
      files.index.insert(
          new CacheEntry(piece, newest, crc(fill, piece), position, fill.witness, now, 0),
          number ->
              (number >= oldestGhost && number <= newest) || files.segments.get(number) != null,
          Math.min(limit / 4, INDEX_BYTES_MAX),
          page);
    }
  }
}
