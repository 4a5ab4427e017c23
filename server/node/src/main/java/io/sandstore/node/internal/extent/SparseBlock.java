package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.wire.Compact;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** A block and the extents that refer to it, which may leave parts of it unused. Immutable. */
final class SparseBlock {

  /** A block is rewritten when more than 1/7 of it is dead: the rest stay within 7/6 of live. */
  private static final int DEAD_SHARE = 7;

  /** Live bytes of the block. Extents that overlap or touch form one range. */
  private record Range(int start, int end, List<Piece> pieces) {}

  private final long id;
  private final int length;
  private final List<Range> ranges = new ArrayList<>();
  private final int liveBytes;

  /**
   * @param pieces extents of one block, at least one
   */
  SparseBlock(int length, List<Piece> pieces) {
    this.id = pieces.getFirst().block();
    this.length = length;
    List<Piece> sorted = new ArrayList<>(pieces);
    sorted.sort(Comparator.comparingInt(Piece::blockOffset));
    for (int from = 0, to = 0; from < sorted.size(); from = to) {
      int start = sorted.get(from).blockOffset();
      int end = start;
      for (; to < sorted.size() && sorted.get(to).blockOffset() <= end; to++) {
        end = Math.max(end, sorted.get(to).blockOffset() + sorted.get(to).length());
      }
      ranges.add(new Range(start, end, sorted.subList(from, to)));
    }
    this.liveBytes = ranges.stream().mapToInt(range -> range.end - range.start).sum();
  }

  long id() {
    return id;
  }

  int liveBytes() {
    return liveBytes;
  }

  int extents() {
    return ranges.stream().mapToInt(range -> range.pieces.size()).sum();
  }

  int deadBytes() {
    return length - liveBytes;
  }

  boolean isWorthRewriting() {
    return deadBytes() > length / DEAD_SHARE;
  }

  /** Returns the offset of the first live byte. */
  int start() {
    return ranges.getFirst().start;
  }

  /** Returns the offset after the last live byte. */
  int end() {
    return ranges.getLast().end;
  }

  Piece firstPiece() {
    return ranges.getFirst().pieces.getFirst();
  }

  List<Long> inodes() {
    return ranges.stream()
        .flatMap(range -> range.pieces.stream())
        .map(Piece::inode)
        .distinct()
        .toList();
  }

  /**
   * Appends the live bytes to a new block. Bytes that several files share are appended once.
   *
   * @param bytes of this block, from {@link #start} to {@link #end}
   */
  void appendTo(ByteBuffer newBlock, ByteBuffer bytes) {
    for (Range range : ranges) {
      newBlock.put(bytes.slice(bytes.position() + range.start - start(), range.end - range.start));
    }
  }

  /** Returns the moves that point the extents at live bytes that start here in a new block. */
  List<Compact.Move> movesTo(int newOffset) {
    List<Compact.Move> moves = new ArrayList<>();
    int at = newOffset;
    for (Range range : ranges) {
      for (Piece piece : range.pieces) {
        moves.add(
            Compact.Move.newBuilder()
                .setInode(piece.inode())
                .setOffset(piece.offset())
                .setLength(piece.length())
                .setOldBlock(id)
                .setOldOffset(piece.blockOffset())
                .setNewOffset(at + piece.blockOffset() - range.start)
                .build());
      }
      at += range.end - range.start;
    }
    return moves;
  }
}
