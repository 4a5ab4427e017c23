package io.sandstore.backup.internal.write;

import io.sandstore.wire.Extent;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** A block of the cluster, with the ranges of it that some files use. */
final class LiveBlock {

  /**
   * A range of the block.
   *
   * @param id the block ID that the index of a pack has for it
   */
  record Range(long id, int start, int end) {
    int length() {
      return end - start;
    }
  }

  private static final Comparator<Range> BY_START = Comparator.comparingInt(Range::start);
  private static final Comparator<Range> IN_ORDER = BY_START.thenComparingInt(Range::end);

  private final Extent sample;
  private final LongSupplier ids;
  private final List<Range> extents = new ArrayList<>(1);
  private List<Range> ranges = List.of();
  private List<Range> unreadable = List.of();
  private int lastOfFiles;

  /**
   * @param ids supplies the IDs for ranges that are less than the whole block
   */
  LiveBlock(Extent sample, LongSupplier ids) {
    this.ids = ids;
    this.sample = sample;
  }

  /** Returns one extent of the block, which has its ID, length and replicas. */
  Extent sample() {
    return sample;
  }

  void add(Extent extent) {
    extents.add(rangeOf(extent));
  }

  private static Range rangeOf(Extent extent) {
    int start = extent.getBlockOffset();
    return new Range(extent.getBlock(), start, start + extent.getLength());
  }

  /** Records that this is the last block to be copied for one more file. */
  void completesFile() {
    lastOfFiles++;
  }

  int completedFiles() {
    return lastOfFiles;
  }

  /**
   * Merges ranges that overlap. Adjacent ones stay apart: compaction packs many files into one
   * block, and each needs its own checksum. Call this after the last {@link #add}.
   *
   * @param readable selects the extents to merge; each other one is a range by itself
   */
  void merge(Predicate<Range> readable) {
    extents.sort(IN_ORDER);
    List<Range> merged = new ArrayList<>(1);
    unreadable = extents.stream().filter(readable.negate()).distinct().toList();
    for (Range range : extents) {
      if (!readable.test(range)) {
        continue;
      }
      if (!merged.isEmpty() && range.start < merged.getLast().end) {
        Range last = merged.removeLast();
        merged.add(new Range(last.id, last.start, Math.max(last.end, range.end)));
      } else {
        merged.add(range);
      }
    }
    merged.addAll(unreadable);
    merged.replaceAll(
        range ->
            range.length() == sample.getBlockLength()
                ? range
                : new Range(ids.getAsLong(), range.start, range.end));
    ranges = merged;
  }

  /** Returns the merged ranges in order, and then the unreadable ones. */
  List<Range> ranges() {
    return ranges;
  }

  long bytes() {
    return ranges.stream().mapToLong(Range::length).sum();
  }

  /** Returns the position in {@link #ranges} of the range that contains an extent. */
  int indexOf(Extent extent) {
    int readable = ranges.size() - unreadable.size();
    int lost = Collections.binarySearch(unreadable, rangeOf(extent), IN_ORDER);
    if (lost >= 0) {
      return readable + lost;
    }
    int found = Collections.binarySearch(ranges.subList(0, readable), rangeOf(extent), BY_START);
    return found >= 0 ? found : -found - 2;
  }
}
