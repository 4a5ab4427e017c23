package io.sandstore.block;

import io.sandstore.host.Crc32c;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Frame;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What segments look like on a disk. Pages are of 4 KiB, numbers big-endian.
 *
 * <pre>
 *   segment  label, to a page | batches | free | footer | label, the last bytes of the file
 *   label    magic 8 | version 4 | crc 4 | sequence 8 | salt 8 | end of batches 4 | blocks 4
 *            | crc of the footer 4 | 0 4
 *   batch    magic 8 | crc 4 | bytes of entries 4 | of all 4 | 0 4 | sequence 8 | entries | data
 *            | to a page
 *   entry    id 8 | sequence 8 | length 4 | position of data 4 | crc 4 | crc per chunk | to 16
 *   footer   (id 8 | position of entry 4 | length 4) for each block
 * </pre>
 *
 * <p>Both labels are written before a segment is used; the last one again, with the footer, when it
 * is full. The newer one counts, by its sequence, a number that grows with everything that is
 * written. The crcs of batches and entries also cover the segment's salt and their position in it:
 * nothing that an earlier use of the file left is taken for a part of this one.
 *
 * <p>The highest bit of an entry's length is set if the data is an {@link EncodedBlock}.
 */
final class SegmentFormat {

  static final int VERSION = 1;
  static final int PAGE = DiskFile.BLOCK_BYTES;
  static final int LABEL_BYTES = 48;
  static final int BATCH_HEADER_BYTES = 32;
  static final int FOOTER_ENTRY_BYTES = 16;

  /** Blocks of the label of a segment that has no footer yet. */
  static final int NOT_FULL = -1;

  private static final long LABEL_MAGIC = 0x53414E4453454731L; // SANDSEG1
  private static final long BATCH_MAGIC = 0x53414E4442415431L; // SANDBAT1
  private static final int ENTRY_FIXED_BYTES = 28;
  private static final int ENCODED = 1 << 31;

  private SegmentFormat() {}

  static int toPages(int bytes) {
    return (bytes + PAGE - 1) / PAGE * PAGE;
  }

  /** Room that the footer of so many blocks takes, with its label. */
  static int footerBytes(int blocks) {
    return toPages(blocks * FOOTER_ENTRY_BYTES + LABEL_BYTES);
  }

  /** Length of a batch with so many bytes of entries and data. */
  static int batchBytes(int bytes) {
    return toPages(BATCH_HEADER_BYTES + bytes);
  }

  /** Length of a segment that has one batch with so many bytes, of one block. */
  static int segmentBytes(int bytes) {
    return PAGE + batchBytes(bytes) + footerBytes(1);
  }

  /**
   * Of a number that covers all but itself, and more.
   *
   * @param at where the number is
   */
  private static int crc(long salt, long position, ByteBuffer bytes, int at) {
    ByteBuffer covered = ByteBuffer.allocate(16 + bytes.limit() - 4).putLong(salt);
    covered.putLong(position).put(bytes.slice(0, at));
    covered.put(bytes.slice(at + 4, bytes.limit() - at - 4));
    return Crc32c.of(covered.flip(), Telemetry.NONE);
  }

  /**
   * What says how to read a segment.
   *
   * @param sequence everything that was written before has a smaller one
   * @param end of its batches, if it is full
   * @param blocks in its footer, or {@link #NOT_FULL}
   */
  record Label(long sequence, long salt, int end, int blocks, int footerCrc) {

    boolean isFull() {
      return blocks != NOT_FULL;
    }

    ByteBuffer encoded() {
      ByteBuffer label = ByteBuffer.allocate(LABEL_BYTES).putLong(LABEL_MAGIC).putInt(VERSION);
      label.putInt(0).putLong(sequence).putLong(salt);
      label.putInt(end).putInt(blocks).putInt(footerCrc);
      label.rewind();
      return label.putInt(12, crc(0, 0, label, 12));
    }

    /**
     * Reads one; none if it is damaged or there never was one.
     *
     * @throws IOException if a later release wrote it
     */
    static Optional<Label> of(ByteBuffer label) throws IOException {
      if (label.getLong(0) != LABEL_MAGIC || label.getInt(12) != crc(0, 0, label, 12)) {
        return Optional.empty();
      }
      if (label.getInt(8) != VERSION) {
        throw new IOException(
            "a block segment has format version %d; this release reads version %d"
                .formatted(label.getInt(8), VERSION));
      }
      return Optional.of(
          new Label(
              label.getLong(16),
              label.getLong(24),
              label.getInt(32),
              label.getInt(36),
              label.getInt(40)));
    }
  }

  /**
   * Begin of what was written at once.
   *
   * @param entries their bytes, behind the header
   * @param bytes of all, whole pages
   */
  record Batch(int entries, int bytes, long sequence) {

    void encode(ByteBuffer into, long salt, int position) {
      ByteBuffer header = into.slice(0, BATCH_HEADER_BYTES);
      header.putLong(BATCH_MAGIC).putInt(0).putInt(entries).putInt(bytes).putInt(0);
      header.putLong(sequence);
      header.putInt(8, crc(salt, position, header, 8));
    }

    /** Reads one; none if it is damaged, or something else. */
    static Optional<Batch> of(ByteBuffer header, long salt, int position) {
      Batch batch = new Batch(header.getInt(12), header.getInt(16), header.getLong(24));
      boolean sane =
          header.getLong(0) == BATCH_MAGIC
              && header.getInt(8) == crc(salt, position, header, 8)
              && batch.entries > 0
              && batch.bytes % PAGE == 0
              && batch.entries <= batch.bytes - BATCH_HEADER_BYTES;
      return sane ? Optional.of(batch) : Optional.empty();
    }
  }

  /** Bytes of a block of this length and its entry. */
  static int blockBytes(int length) {
    return entryBytes(length) + length;
  }

  /** Bytes of the entry of a block of this length. */
  static int entryBytes(int length) {
    int bytes = ENTRY_FIXED_BYTES + 4 * Span.chunks(length);
    return (bytes + Place.ALIGNMENT - 1) / Place.ALIGNMENT * Place.ALIGNMENT;
  }

  /**
   * What describes a block.
   *
   * @param data position of its data in the segment
   */
  record Entry(long id, long sequence, int length, int data, List<Integer> crcs, boolean encoded) {

    /**
     * @param at in the buffer
     * @param position in the segment
     */
    void encode(ByteBuffer into, int at, long salt, int position) {
      ByteBuffer entry = into.slice(at, entryBytes(length));
      entry.putLong(id).putLong(sequence).putInt(encoded ? length | ENCODED : length);
      entry.putInt(data).putInt(0);
      crcs.forEach(entry::putInt);
      while (entry.hasRemaining()) {
        entry.put((byte) 0);
      }
      entry.putInt(24, crc(salt, position, entry, 24));
    }

    /** Reads one from the buffer's begin; none if it is damaged, or something else. */
    static Optional<Entry> of(ByteBuffer bytes, long salt, int position) {
      if (bytes.limit() < ENTRY_FIXED_BYTES) {
        return Optional.empty();
      }
      boolean encoded = (bytes.getInt(16) & ENCODED) != 0;
      int length = bytes.getInt(16) & ~ENCODED;
      if (length <= 0
          || length > Frame.PAYLOAD_BYTES_MAX
          || entryBytes(length) > bytes.limit()
          || bytes.getInt(24) != crc(salt, position, bytes.slice(0, entryBytes(length)), 24)) {
        return Optional.empty();
      }
      List<Integer> crcs = new ArrayList<>(Span.chunks(length));
      for (int chunk = 0; chunk < Span.chunks(length); chunk++) {
        crcs.add(bytes.getInt(ENTRY_FIXED_BYTES + 4 * chunk));
      }
      return Optional.of(
          new Entry(bytes.getLong(0), bytes.getLong(8), length, bytes.getInt(20), crcs, encoded));
    }
  }
}
