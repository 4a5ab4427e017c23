package io.sandstore.block;

import io.sandstore.block.BlockStore.Chunks;
import io.sandstore.host.BufferPool;
import io.sandstore.host.FileRegion;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Reads and verifies chunks before they are sent. A connection sends one response at a time, so a
 * read during the send would make the other disks wait. Verifying lets another copy on the node
 * take over, and keeps back the bytes of an abandoned write, whose buffer may have been reused.
 */
final class LoadedChunks {

  private static final int PIECE_BYTES = 4 * BlockStore.CHUNK_BYTES;

  private LoadedChunks() {}

  /**
   * Returns the chunks in a buffer if the disk has a free one, and otherwise in the page cache.
   *
   * @param offset of a byte in the first chunk
   * @param found is closed with the result, or when this throws
   */
  static Chunks of(long id, int offset, Chunks found, BlockDisk disk) throws IOException {
    FileRegion region = found.region();
    if (region == null) {
      return found;
    }
    Optional<BufferPool.Lease> whole = disk.responses.tryTake(region.length());
    try {
      ByteBuffer buffer =
          whole
              .map(lease -> lease.buffer().slice())
              .orElseGet(() -> ByteBuffer.allocate(Math.min(PIECE_BYTES, region.length())));
      int first = offset / BlockStore.CHUNK_BYTES;
      for (int at = 0; at < region.length(); at += buffer.limit()) {
        buffer.clear().limit(Math.min(buffer.capacity(), region.length() - at));
        StoredBlock.readFully(id, region.file(), buffer, region.position() + at);
        int start = first * BlockStore.CHUNK_BYTES + at;
        new Span(start, start + buffer.limit())
            .check(
                id, buffer.flip(), chunk -> found.crcs().get(chunk - first), disk.host.telemetry());
      }
      if (whole.isEmpty()) {
        return found;
      }
      found.close();
      return Chunks.inMemory(whole.get(), found.crcs());
    } catch (IOException | RuntimeException | Error e) {
      whole.ifPresent(BufferPool.Lease::close);
      found.close();
      throw e;
    }
  }
}
