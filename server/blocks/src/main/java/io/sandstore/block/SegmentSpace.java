package io.sandstore.block;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Which block is where, and what that leaves of each segment. Only removals wait: a block is found
 * and its segment kept from being used again in one step. Thread-safe.
 */
final class SegmentSpace {

  /** With less garbage than this share of a segment, the rest is not worth a copy. */
  private static final int WORTH_SHARE = 16;

  /** Nor with less than this, which the copy may take for itself. */
  private static final int WORTH_BYTES = 4 * SegmentFormat.PAGE;

  /**
   * Garbage of up to 1/12 of the live bytes may stay. Above that, some segment exceeds {@link
   * #WORTH_SHARE}.
   */
  private static final int TOLERATED_SHARE = 12;

  /** {@link #in} returns at most this many blocks, and one slice more. */
  static final int LISTED_BLOCKS = 8192;

  /** Held while a footer is written, so that its number of blocks stays valid. */
  final ReentrantLock removals = new ReentrantLock();

  private final BlockIndex index = new BlockIndex();
  private final TreeMap<Integer, Segment> segments = new TreeMap<>();

  /** A block, where it is. */
  record Found(long id, Segment segment, Place place) {}

  /** Begins a use of a file, in the place of the one before. */
  synchronized void add(Segment segment) {
    segments.put(segment.number, segment);
  }

  /** Forgets a file. */
  synchronized void drop(Segment segment) {
    segments.remove(segment.number);
  }

  /** The lowest number that no file has. */
  synchronized int unusedNumber() {
    int number = 0;
    while (segments.containsKey(number)) {
      number++;
    }
    return number;
  }

  // --- Blocks ---

  synchronized long count() {
    return index.count();
  }

  synchronized long indexBytes() {
    return index.bytes();
  }

  /** A block lies here now; if it did elsewhere, that is garbage. */
  synchronized void put(long id, Place place) {
    long before = index.put(id, place.packed());
    Segment segment = segmentOf(place);
    segment.living += SegmentFormat.blockBytes(place.length());
    segment.indexed++;
    segment.lowestId = Math.min(segment.lowestId, id);
    segment.highestId = Math.max(segment.highestId, id);
    if (before != BlockIndex.NONE) {
      vacate(Place.of(before));
    }
  }

  /** The same unless it is gone, or elsewhere, since it was copied. */
  synchronized void move(long id, Place from, Place to) {
    if (index.get(id) == from.packed()) {
      put(id, to);
    }
  }

  void remove(long id) {
    removals.lock();
    try {
      removeFromIndex(id);
    } finally {
      removals.unlock();
    }
  }

  private synchronized void removeFromIndex(long id) {
    long before = index.remove(id);
    if (before != BlockIndex.NONE) {
      vacate(Place.of(before));
    }
  }

  private void vacate(Place place) {
    Segment segment = segmentOf(place);
    segment.indexed--;
    segment.living -= SegmentFormat.blockBytes(place.length());
  }

  private Segment segmentOf(Place place) {
    Segment segment = segments.get(place.segment());
    if (segment == null) {
      throw new IllegalStateException("no segment " + place.segment());
    }
    return segment;
  }

  private Optional<Found> found(long id, long packed) {
    if (packed == BlockIndex.NONE) {
      return Optional.empty();
    }
    Place place = Place.of(packed);
    return Optional.of(new Found(id, segmentOf(place), place));
  }

  synchronized Optional<Found> find(long id) {
    return found(id, index.get(id));
  }

  /** The same, and its segment stays what it is until {@link #unpin}. */
  synchronized Optional<Found> pin(long id) {
    Optional<Found> found = find(id);
    found.ifPresent(block -> block.segment.readers++);
    return found;
  }

  synchronized void unpin(Segment segment) {
    segment.readers--;
  }

  /** Blocks by the lowest byte of their ids. */
  synchronized List<Long> shard(int shard) {
    return index.shard(shard);
  }

  /** Visits one slice of a range of ids, as {@link BlockIndex#visit} does. */
  synchronized OptionalLong visit(long first, long last, BlockIndex.Each each) {
    return index.visit(first, last, BlockStore.SLICE_BLOCKS, each);
  }

  /** Returns a segment's next blocks from an id on, in the order of their ids. */
  List<Found> in(Segment segment, long firstId) {
    List<Found> found = new ArrayList<>();
    BlockIndex.Each collect =
        (id, packed) -> {
          Place place = Place.of(packed);
          if (place.segment() == segment.number) {
            found.add(new Found(id, segment, place));
          }
        };
    for (OptionalLong at = OptionalLong.of(firstId);
        at.isPresent() && found.size() < LISTED_BLOCKS; ) {
      at = visit(at.getAsLong(), segment.highestId, collect);
    }
    return found;
  }

  // --- Segments ---

  /** No more is written to it. */
  synchronized void full(Segment segment) {
    segment.full = true;
  }

  /** Excludes a segment from reuse, deletion and the free space. */
  synchronized void retire(Segment segment) {
    segment.retired = true;
    segment.full = false;
  }

  /** Returns the retired segments that still have blocks. */
  synchronized List<Segment> retired() {
    return segments.values().stream()
        .filter(segment -> segment.retired && segment.living > 0)
        .toList();
  }

  /** Returns true if a block is in a retired segment, where it may be in the page cache only. */
  synchronized boolean isInRetired(long id) {
    return find(id).filter(block -> block.segment.retired).isPresent();
  }

  private static boolean isFree(Segment segment) {
    return segment.full && segment.living == 0 && segment.readers == 0;
  }

  /** What a copy would leave behind: removed blocks, and what fills up pages. */
  private static long garbage(Segment segment) {
    return segment.full ? segment.end - SegmentFormat.PAGE - segment.living : 0;
  }

  /** Files of which nothing is needed any more, the smallest first. */
  synchronized List<Segment> free() {
    return segments.values().stream()
        .filter(SegmentSpace::isFree)
        .sorted(Comparator.comparingInt(segment -> segment.size))
        .toList();
  }

  /** Room in files of which nothing is needed. */
  synchronized long freeBytes() {
    return free().stream().mapToLong(segment -> segment.size).sum();
  }

  /** The same, and what is garbage in others. */
  synchronized long reusableBytes() {
    return segments.values().stream()
        .mapToLong(segment -> segment.living == 0 && segment.full ? segment.size : garbage(segment))
        .sum();
  }

  /** True if it is worth to copy what else is in a segment. */
  private static boolean isWorthIt(Segment segment) {
    return segment.full
        && segment.living > 0
        && garbage(segment) >= Math.max(WORTH_BYTES, segment.size / WORTH_SHARE);
  }

  /** Returns true if the segments in use hold more garbage than may stay. */
  synchronized boolean hasExcessGarbage() {
    long living = 0;
    long garbage = 0;
    for (Segment segment : segments.values()) {
      living += segment.living;
      garbage += segment.living > 0 ? garbage(segment) : 0;
    }
    return garbage > living / TOLERATED_SHARE;
  }

  /** What copies would win. */
  synchronized long movableBytes() {
    return segments.values().stream()
        .filter(SegmentSpace::isWorthIt)
        .mapToLong(SegmentSpace::garbage)
        .sum();
  }

  /** The full one with the largest share of garbage, if it is worth to copy what else it has. */
  synchronized Optional<Segment> emptiest() {
    return segments.values().stream()
        .filter(SegmentSpace::isWorthIt)
        .max(Comparator.comparingDouble(s -> (double) garbage(s) / s.size));
  }
}
