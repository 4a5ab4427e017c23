package io.sandstore.client.internal.shard;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Finds the lines that start in one part of a text file, so that a file of any size is indexed in
 * bounded steps. A record is a line with more than spaces, tabs and carriage returns.
 *
 * <pre>table: lines 4 | first bytes of the part 12 | offset of each record in the part 4</pre>
 */
public final class LineScanner {

  public static final int PART_BYTES = 64 << 20;

  /** A line that is still blank this far beyond its part counts as a record. */
  static final int LOOKAHEAD_BYTES = 4096;

  static final int RECORDS_MAX = 8_000_000;

  private static final int HEAD_BYTES = 12;
  private static final int BYTE_ORDER_MARK = 0xBFBBEF;
  private static final long ONES = 0x0101_0101_0101_0101L;

  private final TarParser.Source file;
  private final long limit;
  private final ByteBuffer buffer = littleEndian(ShardScanner.BUFFER_BYTES).limit(0);
  private long bufferOffset;

  private LineScanner(TarParser.Source file, long start, long limit) {
    this.file = file;
    this.limit = limit;
    bufferOffset = firstByte(start);
  }

  /** Returns the first byte on which the table of a part depends. */
  public static long firstByte(long start) {
    return Math.max(0, start - 1);
  }

  /** Returns the end of the bytes on which the table of a part depends. */
  public static long endByte(long start, long size) {
    return Math.min(size, start + PART_BYTES + LOOKAHEAD_BYTES);
  }

  /**
   * Returns an index whose samples are the table of lines.
   *
   * @param start a multiple of {@link #PART_BYTES} below the size
   */
  public static ShardTables scan(TarParser.Source file, long size, long start) throws IOException {
    Table lines = new LineScanner(file, start, endByte(start, size)).table(start, size);
    return new ShardTables(lines, new Table(new byte[0], false));
  }

  private Table table(long start, long size) throws IOException {
    long end = Math.min(size, start + PART_BYTES);
    byte[] head = new byte[HEAD_BYTES];
    int first = index(firstByte(start)) + (start == 0 ? 0 : 1);
    buffer.get(first, head, 0, Math.min(HEAD_BYTES, buffer.limit() - first));
    ChunkedBytes table = new ChunkedBytes();
    table.append(new byte[Integer.BYTES]); // The place of the count.
    table.append(head);

    boolean hasMark = (littleEndian(HEAD_BYTES).put(head).getInt(0) & 0xFF_FFFF) == BYTE_ORDER_MARK;
    long line = start > 0 ? nextLine(start - 1, end) : hasMark ? 3 : 0;
    ByteBuffer offset = ByteBuffer.allocate(Integer.BYTES);
    offset.order(ByteOrder.LITTLE_ENDIAN);
    int lines = 0;
    for (int records = 0; line < end; lines++) {
      long text = skipSpace(line);
      if (text == limit ? limit < size : buffer.get(index(text)) != '\n') {
        if (++records > RECORDS_MAX) {
          return Table.error(
              "over %d lines start in the %d bytes from byte %d: split the file"
                  .formatted(RECORDS_MAX, PART_BYTES, start));
        }
        offset.putInt(0, (int) (line - start));
        table.append(offset.array());
      }
      line = nextLine(text, end);
    }
    byte[] bytes = table.take();
    ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).putInt(lines);
    return new Table(bytes, false);
  }

  private long skipSpace(long from) throws IOException {
    for (long at = from; at < limit; at++) {
      byte next = buffer.get(index(at));
      if (next != ' ' && next != '\t' && next != '\r') {
        return at;
      }
    }
    return limit;
  }

  /**
   * Returns the offset after the next line feed, or at least the end if there is none before it.
   */
  private long nextLine(long from, long end) throws IOException {
    for (long at = from; at < end; at = bufferOffset + buffer.limit()) {
      int i = index(at);
      while (i + Long.BYTES <= buffer.limit() && !hasLineFeed(buffer.getLong(i))) {
        i += Long.BYTES;
      }
      while (i < buffer.limit()) {
        if (buffer.get(i++) == '\n') {
          return bufferOffset + i;
        }
      }
    }
    return end;
  }

  private static boolean hasLineFeed(long word) {
    long differences = word ^ ('\n' * ONES);
    return ((differences - ONES) & ~differences & (ONES << 7)) != 0;
  }

  /** Returns an offset's position in the buffer, after reading it. Offsets must not decrease. */
  private int index(long offset) throws IOException {
    if (offset >= bufferOffset + buffer.limit()) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), limit - offset));
      while (buffer.hasRemaining()) {
        file.read(buffer, offset + buffer.position());
      }
      buffer.flip();
      bufferOffset = offset;
    }
    return (int) (offset - bufferOffset);
  }

  private static ByteBuffer littleEndian(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }
}
