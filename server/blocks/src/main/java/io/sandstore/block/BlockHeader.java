package io.sandstore.block;

import io.sandstore.host.Crc32c;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Frame;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes and parses the header that precedes a block in its own file, or in a medium.
 *
 * <pre>
 *   magic 8 | version 4 | length 4 | id 8 | chunk bytes 4 | crc 4 | crc per chunk | data
 * </pre>
 *
 * <p>In every version, the CRC covers the rest of the header, so a corrupt version is not taken for
 * another one. In version 2, the data is an {@link EncodedBlock}.
 */
final class BlockHeader {

  static final int VERSION_PLAIN = 1;
  static final int VERSION_ENCODED = 2;
  private static final long MAGIC = 0x53414E44424C4B31L; // SANDBLK1
  private static final int FIXED_BYTES = 32;

  static final int BYTES_MAX = FIXED_BYTES + 4 * Span.chunks(Frame.PAYLOAD_BYTES_MAX);

  private BlockHeader() {}

  static ByteBuffer of(long id, Payload payload) {
    ByteBuffer header = ByteBuffer.allocate(FIXED_BYTES + 4 * payload.sums().crcs().size());
    header.putLong(MAGIC).putInt(payload.encoded() ? VERSION_ENCODED : VERSION_PLAIN);
    header.putInt(payload.length()).putLong(id).putInt(BlockStore.CHUNK_BYTES).putInt(0);
    payload.sums().crcs().forEach(header::putInt);
    header.flip();
    return header.putInt(28, crc(header));
  }

  private static int crc(ByteBuffer header) {
    ByteBuffer covered = ByteBuffer.allocate(header.limit() - 4);
    covered.put(header.slice(0, 28)).put(header.slice(32, header.limit() - 32)).flip();
    return Crc32c.of(covered, Telemetry.NONE);
  }

  /**
   * Returns the block that a file contains.
   *
   * @param start the file's first {@link #BYTES_MAX} bytes, or all of them
   */
  static StoredBlock parse(long id, DiskFile file, ByteBuffer start) throws IOException {
    if (start.limit() < FIXED_BYTES) {
      throw new CorruptBlockException("block " + id + " is truncated");
    }
    int length = start.getInt(12);
    boolean sane =
        start.getLong(0) == MAGIC
            && start.getLong(16) == id
            && start.getInt(24) == BlockStore.CHUNK_BYTES
            && length > 0
            && length <= Frame.PAYLOAD_BYTES_MAX;
    int bytes = sane ? FIXED_BYTES + 4 * Span.chunks(length) : 0;
    if (!sane || bytes > start.limit() || crc(start.slice(0, bytes)) != start.getInt(28)) {
      throw new CorruptBlockException("block " + id + " has a corrupt header");
    }
    int version = start.getInt(8);
    if (version != VERSION_PLAIN && version != VERSION_ENCODED) {
      throw new IOException(
          "block %d has format version %d; this release reads versions %d and %d"
              .formatted(id, version, VERSION_PLAIN, VERSION_ENCODED));
    }
    List<Integer> crcs = new ArrayList<>();
    for (int at = FIXED_BYTES; at < bytes; at += 4) {
      crcs.add(start.getInt(at));
    }
    return new StoredBlock(id, file, bytes, length, crcs, version == VERSION_ENCODED);
  }
}
