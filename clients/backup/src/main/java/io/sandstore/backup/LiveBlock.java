package io.sandstore.backup;

import io.sandstore.wire.Extent;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongSupplier;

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

  private final Extent sample;
  private List<Range> ranges = new ArrayList<>(1);
  private int lastOfFiles;

  LiveBlock(Extent sample) {
    this.sample = sample;
  }

  /** Returns one extent of the block, which has its ID, length and replicas. */
  Extent sample() {
    return sample;
  }

  void add(Extent extent) {
    int start = extent.getBlockOffset();
    ranges.add(new Range(extent.getBlock(), start, start + extent.getLength()));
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
   * block, and each needs its own checksum. Call this once, after the last {@link #add}.
   *
   * @param ids supplies the IDs for ranges that are less than the whole block
   */
  void merge(LongSupplier ids) {
    ranges.sort(BY_START);
    List<Range> merged = new ArrayList<>(1);
    for (Range range : ranges) {
      if (!merged.isEmpty() && range.start < merged.getLast().end) {
        Range last = merged.removeLast();
        merged.add(new Range(last.id, last.start, Math.max(last.end, range.end)));
      } else {
        merged.add(range);
      }
    }
    ranges = merged;
    if (!isWhole()) {
      ranges.replaceAll(range -> new Range(ids.getAsLong(), range.start, range.end));
    }
  }

  private boolean isWhole() {
    return ranges.getFirst().length() == sample.getBlockLength();
  }

  /** Returns the merged ranges in order. */
  List<Range> ranges() {
    return ranges;
  }

  long bytes() {
    return ranges.stream().mapToLong(Range::length).sum();
  }

  /** Returns the position in {@link #ranges} of the range that contains an extent. */
  int indexOf(Extent extent) {
    int found =
        Collections.binarySearch(ranges, new Range(0, extent.getBlockOffset(), 0), BY_START);
    return found >= 0 ? found : -found - 2;
  }
}
