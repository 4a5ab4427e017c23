package io.sandstore.block;

import io.sandstore.block.SegmentFormat.Entry;
import io.sandstore.block.SegmentFormat.Label;
import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** One use of a file that has many blocks. Used again, the file is another segment. */
final class Segment {

  private static final int READ_ATTEMPTS = 4;
  private static final int READ_BYTES = 1 << 20;

  /** Number of the file. */
  final int number;

  final String path;
  final DiskFile file;
  final int size;
  final long salt;

  // --- Of whoever writes ---

  /** Where its batches end. */
  int end;

  /** Blocks that were ever written to it, the dead included. */
  int blocks;

  /** The range of their ids, which limits the search for them in the index. */
  long lowestId = Long.MAX_VALUE;

  long highestId = Long.MIN_VALUE;

  /** Bytes that were written since the last force. */
  int unforced;

  // --- Guarded by SegmentSpace ---

  /** No more is written to it. */
  boolean full;

  /** The file has bad sectors. It is never written, and stays so that no other file gets them. */
  boolean retired;

  /** Bytes of blocks that are found here. */
  long living;

  /** The number of those blocks. */
  int indexed;

  /** Who is reading and must not see it used again. */
  int readers;

  /** What a start would find in it, all of it garbage, is gone. */
  boolean blank;

  Segment(int number, DiskFile file, int size, long salt, int end) {
    this.number = number;
    this.path = SegmentWriter.path(number);
    this.file = file;
    this.size = size;
    this.salt = salt;
    this.end = end;
  }

  /**
   * True if a batch fits, and the footer still will.
   *
   * @param bytes of its entries and data
   * @param more blocks that it has
   */
  boolean fits(int bytes, int more) {
    int batch = SegmentFormat.batchBytes(bytes);
    return (long) end + batch + SegmentFormat.footerBytes(blocks + more) <= size;
  }

  /** What describes a block; none if that is damaged or cannot be read. */
  Optional<Entry> entry(Place place) {
    return entry(place, file);
  }

  /** As {@link #entry(Place)}, through another descriptor of this segment's file. */
  Optional<Entry> entry(Place place, DiskFile source) {
    ByteBuffer bytes = ByteBuffer.allocate(SegmentFormat.entryBytes(place.length()));
    readInto(source, place.entry(), bytes);
    return Entry.of(bytes.flip(), salt, place.entry())
        .filter(entry -> entry.length() == place.length());
  }

  /**
   * The newer of the labels that a file has, the first and the last one.
   *
   * @throws IOException if a later release wrote it
   */
  static Optional<Label> label(DiskFile file, int size) throws IOException {
    Optional<Label> first = Label.of(read(file, 0, SegmentFormat.LABEL_BYTES));
    Optional<Label> last =
        Label.of(read(file, size - SegmentFormat.LABEL_BYTES, SegmentFormat.LABEL_BYTES));
    boolean newer =
        first.isEmpty() || (last.isPresent() && last.get().sequence() >= first.get().sequence());
    return newer ? last : first;
  }

  /** Returns false if a label may exist that the disk does not return. Tries each only once. */
  boolean hasReadableLabels() {
    int bytes = SegmentFormat.LABEL_BYTES;
    try {
      file.readFully(ByteBuffer.allocate(bytes), 0);
      file.readFully(ByteBuffer.allocate(bytes), (long) size - bytes);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** The same as {@link #readInto}, into new memory. */
  static ByteBuffer read(DiskFile file, int position, int length) {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    readInto(file, position, bytes);
    return bytes.flip();
  }

  /**
   * Fills a buffer up to its limit. An error of the disk may pass, so it is asked several times;
   * what it does not give then is zeros: whoever reads finds by a checksum that this is damaged.
   */
  static void readInto(DiskFile file, int position, ByteBuffer into) {
    readInto(file, position, into, READ_BYTES);
  }

  /** In pieces that need little memory of the system's, and the smallest where one fails. */
  private static void readInto(DiskFile file, int position, ByteBuffer into, int pieceBytes) {
    int begin = into.position();
    int limit = into.limit();
    while (into.position() < limit) {
      int at = into.position();
      // Ends at a page boundary, so that a bad page costs no bytes of its neighbors.
      into.limit(Math.min(limit, at + pieceBytes - (position + at - begin) % SegmentFormat.PAGE));
      if (isRead(file, position + at - begin, into)) {
        continue;
      }
      if (pieceBytes > SegmentFormat.PAGE) {
        readInto(file, position + at - begin, into, SegmentFormat.PAGE);
      } else {
        while (into.hasRemaining()) {
          into.put((byte) 0);
        }
      }
    }
    into.limit(limit);
  }

  private static boolean isRead(DiskFile file, int position, ByteBuffer into) {
    int begin = into.position();
    for (int attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
      try {
        file.readFully(into, position);
        return true;
      } catch (IOException e) {
        into.position(begin);
      }
    }
    return false;
  }
}
