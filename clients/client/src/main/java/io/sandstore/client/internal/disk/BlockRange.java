package io.sandstore.client.internal.disk;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A range of bytes in a block.
 *
 * @param cluster a hash of the cluster's ID
 */
public record BlockRange(long cluster, long block, int offset, int length) {

  /** The index groups entries by regions of this size. No entry spans two. */
  static final int REGION_BYTES = 512 << 10;

  int end() {
    return offset + length;
  }

  /** Returns another range of the same block. */
  BlockRange between(int from, int to) {
    return new BlockRange(cluster, block, from, to - from);
  }

  boolean overlaps(BlockRange other) {
    return block == other.block
        && cluster == other.cluster
        && offset < other.end()
        && other.offset < end();
  }

  boolean contains(BlockRange other) {
    return overlaps(other) && offset <= other.offset && other.end() <= end();
  }

  /** Splits this range at the boundaries of regions. */
  List<BlockRange> byRegion() {
    List<BlockRange> parts = new ArrayList<>();
    for (int at = offset; at < end(); at = parts.getLast().end()) {
      parts.add(between(at, Math.min(end(), (at / REGION_BYTES + 1) * REGION_BYTES)));
    }
    return parts;
  }

  /** Returns the bytes of a part, given a buffer that has this range at index 0. */
  ByteBuffer slice(ByteBuffer bytes, BlockRange part) {
    return bytes.slice(part.offset - offset, part.length);
  }
}
