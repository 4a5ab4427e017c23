package io.sandstore.client.internal.shard;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.sandstore.host.Crc32c;
import io.sandstore.host.Telemetry;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * The index of a shard, and the format in which it is stored. The samples can be read without the
 * entries, which are several times larger.
 *
 * <pre>
 * file   magic 8 | version 4 | head of samples | head of entries | crc 4 | samples | entries
 * head   is an error 4 | length 4 | crc 4
 * </pre>
 */
public record ShardTables(Table samples, Table entries) {

  private static final long MAGIC = ByteBuffer.wrap("SANDTIX1".getBytes(US_ASCII)).getLong();
  private static final int SAMPLES_HEAD = 12;
  private static final int ENTRIES_HEAD = 24;
  private static final int HEADER_CRC = 36;
  public static final int HEADER_BYTES = 40;
  private static final int OBJECT_BYTES = 288;

  /** Returns an index that has one table, in place of the samples. */
  public static ShardTables of(byte[] table) {
    return new ShardTables(new Table(table, false), new Table(new byte[0], false));
  }

  public long heapBytes() {
    return OBJECT_BYTES + storedBytes() + EntryTable.heapBytes(entries);
  }

  public long storedBytes() {
    return (long) HEADER_BYTES + samples.bytes().length + entries.bytes().length;
  }

  /** Returns the consecutive parts of the file. */
  public List<ByteBuffer> encode() {
    ByteBuffer header =
        ByteBuffer.allocate(HEADER_BYTES).putLong(MAGIC).putInt(version(entries.bytes().length));
    for (Table table : List.of(samples, entries)) {
      int length = table.bytes().length;
      header.putInt(table.isError() ? 1 : 0).putInt(length).putInt(crc(table.bytes(), length));
    }
    header.putInt(crc(header.array(), HEADER_CRC));
    return List.of(
        header.flip(), ByteBuffer.wrap(samples.bytes()), ByteBuffer.wrap(entries.bytes()));
  }

  /**
   * @throws PosixException EIO if the file is corrupt or has another version
   */
  public static ShardTables decode(TarParser.Source file, long size) throws IOException {
    ByteBuffer header = header(file, size);
    Table samples = table(file, header, SAMPLES_HEAD, HEADER_BYTES);
    Table entries = table(file, header, ENTRIES_HEAD, HEADER_BYTES + samples.bytes().length);
    require(entries.isError() || EntryTable.isWellFormed(entries.bytes()));
    return new ShardTables(samples, entries);
  }

  /** Reads only the samples, or nothing if they take more bytes. Fails as {@link #decode} does. */
  public static Optional<Table> decodeSamples(TarParser.Source file, long size, int bytesMax)
      throws IOException {
    ByteBuffer header = header(file, size);
    return length(header, SAMPLES_HEAD) > bytesMax
        ? Optional.empty()
        : Optional.of(table(file, header, SAMPLES_HEAD, HEADER_BYTES));
  }

  /** Returns how much of a file {@link #decodeSamples} reads. Fails as {@link #decode} does. */
  public static int samplesEnd(TarParser.Source file, long size) throws IOException {
    return HEADER_BYTES + length(header(file, size), SAMPLES_HEAD);
  }

  private static ByteBuffer header(TarParser.Source file, long size) throws IOException {
    require(size >= HEADER_BYTES);
    ByteBuffer header = ByteBuffer.wrap(read(file, 0, HEADER_BYTES));
    require(header.getLong() == MAGIC && header.getInt() == version(length(header, ENTRIES_HEAD)));
    require(header.getInt(HEADER_CRC) == crc(header.array(), HEADER_CRC));
    require(size == HEADER_BYTES + length(header, SAMPLES_HEAD) + length(header, ENTRIES_HEAD));
    return header;
  }

  /** An index with entries is a shard's. In version 1 it does not count hidden files. */
  private static int version(int entryBytes) {
    return entryBytes == 0 ? 1 : 2;
  }

  private static int length(ByteBuffer header, int head) throws PosixException {
    int length = header.getInt(head + Integer.BYTES);
    require(length >= 0 && length <= EntryTable.BYTES_MAX);
    return length;
  }

  private static Table table(TarParser.Source file, ByteBuffer header, int head, int offset)
      throws IOException {
    byte[] bytes = read(file, offset, length(header, head));
    require(header.getInt(head + 2 * Integer.BYTES) == crc(bytes, bytes.length));
    return new Table(bytes, header.getInt(head) != 0);
  }

  private static byte[] read(TarParser.Source file, long offset, int length) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(length);
    while (into.hasRemaining()) {
      file.read(into, offset + into.position());
    }
    return into.array();
  }

  private static int crc(byte[] bytes, int length) {
    return Crc32c.of(ByteBuffer.wrap(bytes, 0, length), Telemetry.NONE);
  }

  private static void require(boolean valid) throws PosixException {
    if (!valid) {
      throw new PosixException(Errno.EIO, "the index is corrupt or has another version");
    }
  }
}
