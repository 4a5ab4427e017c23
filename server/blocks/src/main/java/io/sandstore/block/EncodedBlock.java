package io.sandstore.block;

import static io.sandstore.block.BlockStore.CHUNK_BYTES;

import io.sandstore.component.BlockCodec;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes and reads the format of a block whose chunks a codec has encoded (decision 119).
 *
 * <pre>
 *   version 1 | length 4 | (crc 4 | end 4) per chunk | crc of all that 4 | chunks
 * </pre>
 *
 * <p>The length and the chunks' checksums are those of the original bytes. A chunk's end counts
 * from the first chunk. A chunk that has its original length is not encoded.
 */
final class EncodedBlock {

  static final int VERSION = 1;
  private static final int PREFIX_BYTES = 5;
  private static final int ROW_BYTES = 8;

  private final Host host;
  private final BlockCodec codec;
  private final StoredBlock stored;
  private final ByteBuffer table;

  /** Reads the table of chunks. The caller closes {@code stored}. */
  EncodedBlock(Host host, BlockCodec codec, StoredBlock stored) throws IOException {
    this.host = host;
    this.codec = codec;
    this.stored = stored;
    this.table = readTable(stored);
  }

  /** Returns the bytes before the first chunk, for a block of this original length. */
  static int tableBytes(int length) {
    return PREFIX_BYTES + ROW_BYTES * Span.chunks(length) + 4;
  }

  /**
   * Returns the stored form of a block.
   *
   * @param sums of the original bytes
   * @param chunks each one either encoded and shorter than its original, or the original
   */
  static ByteBuffer join(int length, ChunkSums sums, List<ByteBuffer> chunks) {
    int bytes = tableBytes(length) + chunks.stream().mapToInt(ByteBuffer::remaining).sum();
    ByteBuffer block = ByteBuffer.allocate(bytes).put((byte) VERSION).putInt(length);
    for (int chunk = 0, end = 0; chunk < chunks.size(); chunk++) {
      end += chunks.get(chunk).remaining();
      block.putInt(sums.crcs().get(chunk)).putInt(end);
    }
    block.putInt(Crc32c.of(block.slice(0, block.position()), Telemetry.NONE));
    chunks.forEach(chunk -> block.put(chunk.duplicate()));
    return block.flip();
  }

  private static ByteBuffer readTable(StoredBlock stored) throws IOException {
    ByteBuffer table =
        ByteBuffer.allocate(Math.min(stored.length(), tableBytes(Frame.PAYLOAD_BYTES_MAX)));
    StoredBlock.readFully(stored.id(), stored.file(), table, stored.position());
    int length = table.limit() < PREFIX_BYTES ? 0 : table.getInt(1);
    boolean fits =
        length > 0 && length <= Frame.PAYLOAD_BYTES_MAX && tableBytes(length) <= table.limit();
    int crcAt = fits ? tableBytes(length) - 4 : 0;
    if (!fits || Crc32c.of(table.slice(0, crcAt), Telemetry.NONE) != table.getInt(crcAt)) {
      throw new CorruptBlockException("block " + stored.id() + " has a corrupt table of chunks");
    }
    if (table.get(0) != VERSION) {
      throw new IOException(
          "block %d has encoding version %d; this release reads version %d"
              .formatted(stored.id(), table.get(0), VERSION));
    }
    return table.slice(0, crcAt + 4);
  }

  /** Returns the original length. */
  int length() {
    return table.getInt(1);
  }

  private int crc(int chunk) {
    return table.getInt(PREFIX_BYTES + ROW_BYTES * chunk);
  }

  private int end(int chunk) {
    return chunk < 0 ? 0 : table.getInt(PREFIX_BYTES + ROW_BYTES * chunk + 4);
  }

  /** Decodes and verifies the chunks of a span. The caller closes the result. */
  BlockStore.Chunks load(Span span) throws IOException {
    try {
      return decode(span);
    } catch (Undecodable e) {
      // Reporting intact bytes as corrupt could have every replica written off for a faulty jar.
      stored.read(host, 0, stored.length()).close();
      throw new IOException(
          "the codec cannot decode intact block %d: restore the jar that wrote it (%s)"
              .formatted(stored.id(), e.getMessage()),
          e);
    }
  }

  private BlockStore.Chunks decode(Span span) throws IOException {
    stored.willRead(
        table.limit() + end(span.firstChunk() - 1),
        end(Span.chunks(span.end()) - 1) - end(span.firstChunk() - 1));
    BufferPool.Lease lease = span.takeBuffer(host.buffers());
    try {
      ByteBuffer bytes = lease.buffer();
      List<Integer> crcs = new ArrayList<>();
      for (int chunk = span.firstChunk(); chunk < Span.chunks(span.end()); chunk++) {
        bytes.put(decode(chunk));
        crcs.add(crc(chunk));
      }
      bytes.flip();
      return BlockStore.Chunks.inMemory(lease, crcs);
    } catch (IOException | RuntimeException e) {
      lease.close();
      throw e;
    }
  }

  private byte[] decode(int chunk) throws IOException {
    int length = Math.min(CHUNK_BYTES, length() - chunk * CHUNK_BYTES);
    int start = end(chunk - 1);
    if (start < 0
        || end(chunk) <= start
        || end(chunk) - start > length
        || end(chunk) > stored.length() - table.limit()) {
      throw new CorruptBlockException("block " + stored.id() + " has an invalid table of chunks");
    }
    byte[] bytes = new byte[end(chunk) - start];
    StoredBlock.readFully(
        stored.id(),
        stored.file(),
        ByteBuffer.wrap(bytes),
        stored.position() + table.limit() + start);
    try {
      byte[] decoded = bytes.length == length ? bytes : codec.decode(bytes, length);
      if (decoded.length == length
          && Crc32c.of(ByteBuffer.wrap(decoded), host.telemetry()) == crc(chunk)) {
        return decoded;
      }
    } catch (IOException | RuntimeException e) {
      throw new Undecodable(chunk, e.toString());
    }
    throw new Undecodable(chunk, "wrong checksum");
  }

  /** Either the stored bytes are corrupt, or the codec is faulty. */
  private static final class Undecodable extends IOException {
    private static final long serialVersionUID = 1;

    Undecodable(int chunk, String reason) {
      super("chunk " + chunk + ": " + reason);
    }
  }
}
