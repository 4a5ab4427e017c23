package io.sandstore.backup.internal.write;

import static io.sandstore.host.ChunkSums.CHUNK_BYTES;

import io.sandstore.client.TreeReader;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;

/**
 * The parts of a damaged block that the cluster can still read. Nodes verify each chunk by itself,
 * and fail a request if any of its chunks is corrupt.
 */
final class IntactChunks {

  /** After this many timeouts and no success, all holders are taken to be down. */
  private static final int TIMEOUTS_MAX = 2;

  private final byte[] bytes;
  private final BitSet intact = new BitSet();
  private int timeouts;

  /** Requests each chunk that the block's ranges use, once. */
  IntactChunks(TreeReader tree, LiveBlock block) throws IOException {
    bytes = new byte[block.ranges().getLast().end()];
    BitSet wanted = new BitSet();
    for (LiveBlock.Range range : block.ranges()) {
      wanted.set(range.start() / CHUNK_BYTES, Math.ceilDiv(range.end(), CHUNK_BYTES));
    }
    while (!wanted.isEmpty() && (timeouts < TIMEOUTS_MAX || !intact.isEmpty())) {
      // A corrupt chunk also times out while another node is down, so continue far from it.
      int chunk = timeouts == 0 ? wanted.nextSetBit(0) : wanted.length() - 1;
      wanted.clear(chunk);
      read(tree, block.sample(), chunk);
    }
  }

  private void read(TreeReader tree, Extent block, int chunk) throws IOException {
    int start = chunk * CHUNK_BYTES;
    int length = Math.min(CHUNK_BYTES, bytes.length - start);
    try {
      System.arraycopy(tree.read(block, start, length), 0, bytes, start, length);
      intact.set(chunk);
    } catch (PosixException e) {
      if (e.errno() != Errno.EIO) {
        throw e;
      }
      if (e.getCause() instanceof PosixException cause && cause.errno() == Errno.ETIMEDOUT) {
        timeouts++;
      }
    }
  }

  boolean contains(LiveBlock.Range range) {
    return intact.nextClearBit(range.start() / CHUNK_BYTES) * CHUNK_BYTES >= range.end();
  }

  /** Returns the bytes of a range that this {@link #contains}. */
  byte[] copy(LiveBlock.Range range) {
    return Arrays.copyOfRange(bytes, range.start(), range.end());
  }
}
