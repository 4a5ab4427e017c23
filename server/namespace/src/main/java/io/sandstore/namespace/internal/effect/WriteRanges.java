package io.sandstore.namespace.internal.effect;

import io.sandstore.wire.FileRange;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Write;
import java.util.ArrayList;
import java.util.List;

/** Lists the ranges of a file that the data of a {@link Write} fills, in the order of that data. */
public final class WriteRanges {
  private WriteRanges() {}

  static List<FileRange> ofBlock(NewExtent block) {
    return block.getRangesCount() > 0
        ? block.getRangesList()
        : single(block.getOffset(), block.getLength());
  }

  /** Returns an empty list if the command has no inline data. */
  static List<FileRange> ofInlineData(Write op) {
    return op.getInlineRangesCount() > 0 || op.getInlineData().isEmpty()
        ? op.getInlineRangesList()
        : single(op.getInlineOffset(), op.getInlineData().size());
  }

  /** Returns the ranges of all blocks, followed by those of the inline data. */
  public static List<FileRange> all(Write op) {
    List<FileRange> ranges = new ArrayList<>();
    op.getExtentsList().forEach(block -> ranges.addAll(ofBlock(block)));
    ranges.addAll(ofInlineData(op));
    return ranges;
  }

  private static List<FileRange> single(long offset, int length) {
    return List.of(FileRange.newBuilder().setOffset(offset).setLength(length).build());
  }
}
