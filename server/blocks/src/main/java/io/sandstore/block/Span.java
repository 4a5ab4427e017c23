package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Telemetry;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.nio.ByteBuffer;
import java.util.function.IntUnaryOperator;

/**
 * Whole chunks around some bytes of a block: what has to be read to check them.
 *
 * @param start of the first chunk, within the block
 * @param end of the last one
 */
record Span(int start, int end) {

  /** How many chunks a block of this length has. */
  static int chunks(int length) {
    return (length + BlockStore.CHUNK_BYTES - 1) / BlockStore.CHUNK_BYTES;
  }

  /**
   * The chunks that these bytes are in.
   *
   * @throws PosixException EINVAL if the block does not have them all
   */
  static Span of(long id, int offset, int length, int blockLength) throws PosixException {
    if (offset < 0 || length <= 0 || offset > blockLength - length) {
      throw new PosixException(
          Errno.EINVAL,
          "the range at offset %d with length %d is outside block %d"
              .formatted(offset, length, id));
    }
    int end = Math.min(blockLength, chunks(offset + length) * BlockStore.CHUNK_BYTES);
    return new Span(offset / BlockStore.CHUNK_BYTES * BlockStore.CHUNK_BYTES, end);
  }

  int length() {
    return end - start;
  }

  /** Returns a buffer for these chunks. A single chunk does not occupy one of the pool. */
  BufferPool.Lease takeBuffer(BufferPool pool) {
    return length() <= BlockStore.CHUNK_BYTES
        ? new BufferPool.Lease(ByteBuffer.allocate(length()), () -> {})
        : pool.take(length());
  }

  int firstChunk() {
    return start / BlockStore.CHUNK_BYTES;
  }

  /**
   * Compares what was read with what is known of it.
   *
   * @param bytes of these chunks, from position 0 on
   * @param crcs by the number of a chunk in its block
   */
  void check(long id, ByteBuffer bytes, IntUnaryOperator crcs, Telemetry telemetry)
      throws CorruptBlockException {
    for (int at = start, chunk = firstChunk(); at < end; at += BlockStore.CHUNK_BYTES, chunk++) {
      int part = Math.min(BlockStore.CHUNK_BYTES, end - at);
      int crc = Crc32c.of(bytes.slice(at - start, part), telemetry);
      if (crc != crcs.applyAsInt(chunk)) {
        throw new CorruptBlockException("block %d is corrupt at offset %d".formatted(id, at));
      }
    }
  }
}
