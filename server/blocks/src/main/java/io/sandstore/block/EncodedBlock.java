package io.sandstore.block;

import static io.sandstore.block.BlockStore.CHUNK_BYTES;

import io.sandstore.component.BlockCodec;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Writes and reads the format of a block whose chunks a codec has encoded (decision 119).
 *
 * <pre>
 *   version 1 | length 4 | (crc 4 | end 4) per chunk | crc of all that 4 | chunks
 * </pre>
 *
 * <p>The length and the chunks' checksums are those of the original bytes. A chunk's end counts
 * from the first chunk. A chunk that has its original length is not encoded.
 *
 * <p>An instance is a view of the original bytes that decodes them as they are read, so a response
 * to a slow client holds two chunks at most. Not thread-safe.
 */
final class EncodedBlock implements StoredBlock.SharedFile {

  static final int VERSION = 1;
  private static final int PREFIX_BYTES = 5;
  private static final int ROW_BYTES = 8;

  private final Host host;
  private final BlockCodec codec;
  private final StoredBlock stored;
  private final ByteBuffer table;
  private final ThrottledWarning faults;

  /** The latest chunk, and the first one: a link reads the end of a region before sending it. */
  private final Map<Integer, byte[]> decoded = new HashMap<>();

  private int latest = -1;

  private EncodedBlock(Host host, BlockCodec codec, StoredBlock stored, ThrottledWarning faults)
      throws IOException {
    this.host = host;
    this.codec = codec;
    this.stored = stored;
    this.faults = faults;
    this.table = readTable(stored);
  }

  /** Returns the original of an encoded block. Closing it closes {@code stored}. */
  static StoredBlock open(Host host, BlockCodec codec, StoredBlock stored, ThrottledWarning faults)
      throws IOException {
    EncodedBlock view = new EncodedBlock(host, codec, stored, faults);
    List<Integer> crcs =
        IntStream.range(0, Span.chunks(view.length())).mapToObj(view::crc).toList();
    return new StoredBlock(stored.id(), view, 0, view.length(), crcs, false);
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

  private int length() {
    return table.getInt(1);
  }

  private int crc(int chunk) {
    return table.getInt(PREFIX_BYTES + ROW_BYTES * chunk);
  }

  private int end(int chunk) {
    return chunk < 0 ? 0 : table.getInt(PREFIX_BYTES + ROW_BYTES * chunk + 4);
  }

  @Override
  public long size() {
    return length();
  }

  @Override
  public void willRead(long position, int bytes) {
    int start = end((int) position / CHUNK_BYTES - 1);
    stored.willRead(table.limit() + start, end(Span.chunks((int) position + bytes) - 1) - start);
  }

  @Override
  public int read(ByteBuffer into, long position) throws IOException {
    if (position >= length()) {
      return -1;
    }
    int chunk = (int) position / CHUNK_BYTES;
    byte[] bytes = decoded.get(chunk);
    if (bytes == null) {
      bytes = decode(chunk);
      decoded.remove(latest);
      latest = decoded.isEmpty() ? -1 : chunk;
      decoded.put(chunk, bytes);
    }
    int offset = (int) position % CHUNK_BYTES;
    int count = Math.min(into.remaining(), bytes.length - offset);
    into.put(bytes, offset, count);
    return count;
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
      byte[] original = bytes.length == length ? bytes : codec.decode(bytes, length);
      if (original.length != length
          || Crc32c.of(ByteBuffer.wrap(original), host.telemetry()) != crc(chunk)) {
        throw new IOException("chunk " + chunk + " has a wrong checksum");
      }
      return original;
    } catch (IOException | RuntimeException | LinkageError | StackOverflowError e) {
      requireStoredBytesIntact();
      throw faults.report(
          "the codec cannot decode intact block " + stored.id() + "; restore the jar that wrote it",
          e);
    }
  }

  /** Reads single chunks, which need no pooled buffer: the caller may hold one. */
  private void requireStoredBytesIntact() throws IOException {
    for (int at = 0; at < stored.length(); at += CHUNK_BYTES) {
      stored.read(host, at, 1).close();
    }
  }

  @Override
  public void close() throws IOException {
    stored.close();
  }
}
