package io.sandstore.node.internal.extent;

import io.sandstore.host.ChunkSums;
import io.sandstore.wire.ReadBlock;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A range of a block that covers several nearby parts. A store reads and verifies whole chunks, so
 * one read of the range costs far less than one per part. A gap in it is shorter than a chunk, so
 * it has no chunk that the parts do not need.
 */
public record JoinedRange(long block, int offset, int length, List<Part> parts) {

  /**
   * Bytes of a block.
   *
   * @param index identifies the part for the caller
   * @param position where the bytes belong in the caller's buffer
   */
  public record Part(int index, long block, int offset, int length, int position) {
    private long end() {
      return (long) offset + length;
    }
  }

  private static final Comparator<Part> IN_BLOCK_ORDER =
      Comparator.comparingLong(Part::block).thenComparingInt(Part::offset);

  /** Joins parts, which may overlap and be in any order. There must be at most a few thousand. */
  public static List<JoinedRange> of(List<Part> parts) {
    List<Part> sorted = new ArrayList<>(parts);
    sorted.sort(IN_BLOCK_ORDER);
    List<JoinedRange> joined = new ArrayList<>();
    for (int from = 0, to = 0; from < sorted.size(); from = to) {
      Part first = sorted.get(from);
      long end = first.offset;
      for (; to < sorted.size(); to++) {
        Part next = sorted.get(to);
        if (next.block != first.block || next.offset - end >= ChunkSums.CHUNK_BYTES) {
          break;
        }
        end = Math.max(end, next.end());
      }
      int length = Math.toIntExact(end - first.offset);
      joined.add(new JoinedRange(first.block, first.offset, length, sorted.subList(from, to)));
    }
    return joined;
  }

  public ReadBlock.Builder request() {
    return ReadBlock.newBuilder().setBlock(block).setOffset(offset).setLength(length);
  }

  /** Copies each part from the bytes of this range to its position. No buffer's position moves. */
  public void scatter(ByteBuffer bytes, ByteBuffer into) {
    for (Part part : parts) {
      into.put(part.position, bytes, bytes.position() + part.offset - offset, part.length);
    }
  }
}
