package io.sandstore.block;

import io.sandstore.block.SegmentFormat.Batch;
import io.sandstore.block.SegmentFormat.Entry;
import io.sandstore.block.SegmentFormat.Label;
import io.sandstore.block.SegmentSpace.Found;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.Telemetry;
import io.sandstore.host.internal.CrcPolynomial;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends batches of blocks to segments, in whole pages and through the page cache. The index gets
 * a block's new place after the write, and a segment is full only when all of it is durable. Used
 * by one thread at a time. A failed fsync halts the process, and the next start tests that segment.
 */
final class SegmentWriter {

  private static final Logger log = LoggerFactory.getLogger(SegmentWriter.class);

  static final String DIRECTORY = "blocks";
  static final String SUFFIX = ".segment";

  /** What is written at once: the largest block and what describes it, or many small ones. */
  private static final int BATCH_BYTES_MAX = Frame.PAYLOAD_BYTES_MAX + (64 << 10);

  /** No more than this and one batch is ever written without a force. */
  private static final int UNFORCED_BYTES_MAX = 16 << 20;

  /** What a crash may have torn: so much before the end of a segment that was not full. */
  static final int DOUBTFUL_BYTES = UNFORCED_BYTES_MAX + BATCH_BYTES_MAX;

  /** A footer, or what is written again, in pieces that need little memory. */
  private static final int PIECE_BYTES = 1 << 20;

  /** From this size on, copying a block costs more than two further system calls. */
  private static final int UNCOPIED_BYTES_MIN = 256 << 10;

  /** Where little room is left, no smaller share of a segment is begun. */
  private static final int CRUMB_SHARE = 16;

  private static final int PAGE = SegmentFormat.PAGE;
  private static final byte[] ZEROS = new byte[PAGE];

  /** What stays together: new blocks go soon, or stay for long. */
  enum Kind {
    FRESH,

    /** Blocks that outlived what they were written with. */
    COLD
  }

  private final Host host;
  private final Disk disk;
  private final Reserve reserve;
  private final SegmentSpace space;
  private final int segmentBytes;
  private final Map<Kind, Segment> open = new EnumMap<>(Kind.class);
  private final List<Runnable> written = new ArrayList<>();
  private ByteBuffer buffer = DiskFile.wholeBlocks(SegmentFormat.PAGE);
  private long nextSequence = 1;

  /** Where new blocks go, for those who only look. */
  private volatile @Nullable Segment fresh;

  /**
   * @param segmentBytes of a new file, if there is room and no block is larger
   */
  SegmentWriter(Host host, Disk disk, Reserve reserve, SegmentSpace space, int segmentBytes) {
    this.host = host;
    this.disk = disk;
    this.reserve = reserve;
    this.space = space;
    this.segmentBytes = segmentBytes;
  }

  static String path(int number) {
    return "%s/%05d%s".formatted(DIRECTORY, number, SUFFIX);
  }

  /** A number that this one has seen, or a later one. */
  void saw(long sequence) {
    nextSequence = Math.max(nextSequence, sequence + 1);
  }

  /** Bytes that wait for what else is written, and room for them. */
  private ByteBuffer buffer(int bytes) {
    if (buffer.capacity() < bytes) {
      buffer =
          DiskFile.wholeBlocks(Math.max(bytes, Math.min(2 * buffer.capacity(), BATCH_BYTES_MAX)));
    }
    return buffer.clear().limit(bytes);
  }

  // --- Blocks ---

  /**
   * Writes blocks, in their order, until there is no room for one.
   *
   * @param durable if they have to be when this returns
   * @return how many were written
   */
  int write(Kind kind, List<Put> blocks, boolean durable) throws IOException {
    try {
      int done = 0;
      while (done < blocks.size()) {
        Optional<Segment> segment =
            roomFor(kind, SegmentFormat.blockBytes(blocks.get(done).length));
        if (segment.isEmpty()) {
          break;
        }
        done += append(segment.get(), blocks.subList(done, blocks.size()));
      }
      if (durable) {
        force();
      }
      settle();
      fresh = open.get(Kind.FRESH);
      return done;
    } finally {
      written.clear();
    }
  }

  /** True if a new block that is so long with its entry goes where the last one went. */
  boolean fits(int bytes) {
    Segment last = fresh;
    return last != null && last.fits(bytes, 1);
  }

  /** Returns the bytes that can still be written as {@link Kind#COLD}. */
  long roomToMove() throws IOException {
    Segment cold = open.get(Kind.COLD);
    long unused = cold == null ? 0 : cold.size - cold.end;
    return unused + space.freeBytes() + Math.max(0, reserve.forMoves(2));
  }

  /** Writes the first blocks, of which one has room, and as many as go with it; how many. */
  private int append(Segment segment, List<Put> all) throws IOException {
    int count = 0;
    int bytes = 0;
    for (Put block : all) {
      int more = bytes + SegmentFormat.blockBytes(block.length);
      if (count > 0 && (more > BATCH_BYTES_MAX || !segment.fits(more, count + 1))) {
        break;
      }
      bytes = more;
      count++;
    }
    append(segment, all.subList(0, count), bytes);
    return count;
  }

  /** Writes a batch of blocks that are so long with their entries. */
  private void append(Segment segment, List<Put> blocks, int bytes) throws IOException {
    int all = SegmentFormat.batchBytes(bytes);
    ByteBuffer batch = buffer(all);
    int entries = blocks.stream().mapToInt(b -> SegmentFormat.entryBytes(b.length)).sum();
    long sequence = nextSequence++;
    int entry = SegmentFormat.BATCH_HEADER_BYTES;
    int data = entry + entries;
    List<Pages> uncopied = new ArrayList<>();
    for (Put block : blocks) {
      int length = block.length;
      fill(batch, data, block).ifPresent(uncopied::add);
      new Entry(block.id, sequence, length, segment.end + data, block.crcs, block.encoded)
          .encode(batch, entry, segment.salt, segment.end + entry);
      Place place = new Place(segment.number, segment.end + entry, length);
      written.add(() -> block.written(place));
      entry += SegmentFormat.entryBytes(length);
      data += length;
    }
    batch.position(data).put(ZEROS, 0, all - data);
    new Batch(entries, all, sequence).encode(batch, segment.salt, segment.end);
    int at = 0;
    for (Pages pages : uncopied) {
      segment.file.write(batch.slice(at, pages.offset - at), (long) segment.end + at);
      at = pages.offset + pages.data.remaining();
      segment.file.write(pages.data, (long) segment.end + pages.offset);
    }
    segment.file.write(batch.slice(at, all - at), (long) segment.end + at);
    segment.end += all;
    segment.blocks += blocks.size();
    segment.unforced += all;
    if (segment.unforced > UNFORCED_BYTES_MAX) {
      force(segment);
    }
  }

  /** Whole pages of a batch that are written from a block's own buffer. */
  private record Pages(int offset, ByteBuffer data) {}

  /**
   * Copies a block into a batch, except for the pages that it returns. Partial pages are always
   * copied, because the kernel would read them from the disk before it writes to them.
   */
  private static Optional<Pages> fill(ByteBuffer batch, int offset, Put block) {
    if (block.length < UNCOPIED_BYTES_MIN || block.nativeData.isEmpty()) {
      block.source.accept(batch.slice(offset, block.length));
      return Optional.empty();
    }
    ByteBuffer data = block.nativeData.get();
    int from = SegmentFormat.toPages(offset) - offset;
    int to = block.length - (offset + block.length) % PAGE;
    batch.put(offset, data, 0, from).put(offset + to, data, to, block.length - to);
    return Optional.of(new Pages(offset + from, data.slice(from, to - from)));
  }

  /** What was written is found there from now on. */
  private void settle() {
    written.forEach(Runnable::run);
    written.clear();
  }

  /** Makes all that was written durable. */
  void force() {
    open.values().forEach(this::force);
  }

  private void force(Segment segment) {
    if (segment.unforced == 0) {
      return;
    }
    try {
      segment.file.force();
      segment.unforced = 0;
    } catch (IOException e) {
      markSuspect(segment);
      throw halted(path(segment.number), e);
    }
  }

  private static String suspectMarker(Segment segment) {
    return path(segment.number) + ".suspect";
  }

  /** The marker needs no fsync: if it is lost, the next failure creates it again. */
  private void markSuspect(Segment segment) {
    try {
      disk.open(suspectMarker(segment), true).close();
    } catch (IOException e) {
      log.warn("cannot create {}: {}", suspectMarker(segment), Failures.describe(e));
    }
  }

  /** The kernel may have dropped the pages and call them clean: a second force would lie. */
  private IllegalStateException halted(String path, IOException e) {
    host.halt().halt("cannot fsync blocks in " + path + ": " + e.getMessage(), e);
    return new IllegalStateException("the process was halted", e);
  }

  // --- Segments ---

  /** A segment that has room for a block that is so long with its entry; none if there is none. */
  private Optional<Segment> roomFor(Kind kind, int bytes) throws IOException {
    Segment current = open.get(kind);
    if (current != null && current.fits(bytes, 1)) {
      return Optional.of(current);
    }
    Optional<Segment> next = begin(kind, SegmentFormat.segmentBytes(bytes));
    if (next.isEmpty()) {
      // What is moved makes more room than it takes: wherever there is some.
      return Optional.ofNullable(open.get(Kind.FRESH))
          .filter(other -> kind == Kind.COLD && other.fits(bytes, 1));
    }
    if (current != null) {
      force();
      settle();
      finish(current);
    }
    open.put(kind, next.get());
    return next;
  }

  /**
   * Begins a segment of this size at least, in a used file if there is one. New blocks leave a
   * segment's room free, so that others can always be moved; what moves may take half of the
   * reserve.
   */
  private Optional<Segment> begin(Kind kind, int needed) throws IOException {
    boolean moves = kind == Kind.COLD;
    List<Segment> free = space.free();
    long held = free.stream().mapToLong(segment -> segment.size).sum();
    long room = moves ? reserve.forMoves(2) : reserve.beyond();
    long spare = moves ? 0 : segmentBytes;
    for (Segment used : free) {
      if (used.size >= needed && (moves || Math.max(0, room) + held - used.size >= spare)) {
        try {
          return Optional.of(label(used.number, used.file, used.size));
        } catch (IOException e) {
          log.warn("cannot reuse {}: {}", path(used.number), Failures.describe(e));
          delete(used);
          return begin(kind, needed);
        }
      }
    }
    long most = room - Math.max(0, spare - held);
    if (most >= Math.max(needed, segmentBytes / CRUMB_SHARE)
        && (moves ? reserve.hasFilesToLend() : reserve.hasFiles())) {
      return create((int) Math.max(needed, Math.min(segmentBytes, most) / PAGE * PAGE));
    }
    if (free.isEmpty()) {
      return Optional.empty();
    }
    for (Segment small : free) {
      delete(small);
    }
    return begin(kind, needed);
  }

  private Optional<Segment> create(int size) throws IOException {
    int number = space.unusedNumber();
    if (number >= Place.SEGMENTS_MAX) {
      return Optional.empty();
    }
    try {
      disk.allocate(path(number), size);
    } catch (NoRoomException e) {
      return Optional.empty();
    }
    forceNames();
    DiskFile file = disk.open(path(number), false);
    try {
      return Optional.of(label(number, file, size));
    } catch (IOException e) {
      file.close(); // nobody would know of it, and it would take room until the next start
      disk.delete(path(number));
      throw e;
    }
  }

  /** Makes the names of segments durable. */
  void forceNames() {
    try {
      disk.forceDirectory(DIRECTORY);
    } catch (IOException e) {
      throw halted(DIRECTORY, e);
    }
  }

  /**
   * Begins a new use of a file. Whatever is in it counts no more; the next force makes that sure.
   */
  private Segment label(int number, DiskFile file, int size) throws IOException {
    Segment segment = new Segment(number, file, size, host.random().nextLong(), PAGE);
    writeLabels(segment);
    space.add(segment);
    return segment;
  }

  private void writeLabels(Segment segment) throws IOException {
    Label label = new Label(nextSequence++, segment.salt, 0, SegmentFormat.NOT_FULL, 0);
    for (int at : new int[] {0, PAGE - SegmentFormat.LABEL_BYTES}) {
      ByteBuffer page = buffer(PAGE).put(ZEROS, 0, PAGE).position(at).put(label.encoded()).rewind();
      segment.file.write(page, at == 0 ? 0 : segment.size - PAGE);
    }
    segment.unforced += 2 * PAGE;
  }

  /**
   * Writes what a start reads instead of all batches, all of which are durable. If the disk does
   * not take it, a start reads those.
   */
  private void finish(Segment segment) {
    space.removals.lock();
    try {
      writeFooter(segment);
    } catch (IOException e) {
      log.warn("cannot write the footer of {}: {}", path(segment.number), Failures.describe(e));
    } finally {
      space.removals.unlock();
    }
    force(segment);
    space.full(segment);
  }

  /**
   * Writes in pieces, because a segment can hold millions of small blocks. The label comes last.
   */
  private void writeFooter(Segment segment) throws IOException {
    int blocks = segment.indexed;
    int bytes = SegmentFormat.footerBytes(blocks);
    int position = segment.size - bytes;
    ByteBuffer piece = ByteBuffer.allocate(Math.min(bytes, PIECE_BYTES));
    piece.position(bytes - SegmentFormat.LABEL_BYTES - blocks * SegmentFormat.FOOTER_ENTRY_BYTES);
    int start = piece.position();
    long crc = 0;
    for (List<Found> some = space.in(segment, segment.lowestId);
        !some.isEmpty();
        some = space.in(segment, some.getLast().id() + 1)) {
      for (Found block : some) {
        piece.putLong(block.id()).putInt(block.place().entry()).putInt(block.place().length());
        if (!piece.hasRemaining()) {
          crc = extend(crc, piece, start);
          start = 0;
          rewrite(segment, position, piece.flip());
          position += piece.clear().capacity();
        }
      }
    }
    Label label =
        new Label(
            nextSequence++, segment.salt, segment.end, blocks, (int) extend(crc, piece, start));
    rewrite(segment, position, piece.put(label.encoded()).flip());
  }

  /** Extends an unsigned checksum by a buffer's bytes from an offset up to its position. */
  private static long extend(long crc, ByteBuffer piece, int start) {
    int length = piece.position() - start;
    long added = Integer.toUnsignedLong(Crc32c.of(piece.slice(start, length), Telemetry.NONE));
    return CrcPolynomial.CRC32C.combine(crc, added, CrcPolynomial.CRC32C.shift(length));
  }

  /** Writes whole pages, piece by piece. */
  private void rewrite(Segment segment, int position, ByteBuffer pages) throws IOException {
    while (pages.hasRemaining()) {
      int length = Math.min(pages.remaining(), PIECE_BYTES);
      ByteBuffer piece = buffer(length).put(pages.slice(pages.position(), length)).rewind();
      segment.file.write(piece, position + pages.position());
      pages.position(pages.position() + length);
    }
    segment.unforced += pages.limit();
  }

  /**
   * Goes on with a segment that an earlier process had not finished. What was found in it counts as
   * durable from now on, but that process may have ended before it forced it, or because it could
   * not; then the system may take its pages for clean. Written again, they are not.
   */
  void resume(Segment segment) {
    try {
      writeLabels(segment);
      syncTail(segment, segment.end + PAGE); // An unreadable page may have ended the scan.
    } catch (IOException e) {
      markSuspect(segment);
      retire(segment, Failures.describe(e));
      return;
    }
    for (Kind kind : Kind.values()) {
      if (open.putIfAbsent(kind, segment) == null) {
        return;
      }
    }
    finish(segment);
  }

  /**
   * If a segment's fsync has failed before, rewrites every page that may have been the cause.
   *
   * @return false if that failed too, and the segment is now retired
   */
  boolean testIfSuspect(Segment segment) throws IOException {
    if (!disk.exists(suspectMarker(segment))) {
      return true;
    }
    try {
      rewrite(segment, 0, Segment.read(segment.file, 0, PAGE));
      syncTail(segment, segment.size);
    } catch (IOException e) {
      retire(segment, Failures.describe(e));
      return false;
    }
    disk.delete(suspectMarker(segment));
    return true;
  }

  /** Rewrites and syncs the pages from the first that may not be durable up to an offset. */
  private void syncTail(Segment segment, int end) throws IOException {
    for (int at = Math.max(PAGE, segment.end - DOUBTFUL_BYTES); at < end; ) {
      int length = Math.min(PIECE_BYTES, end - at);
      rewrite(segment, at, Segment.read(segment.file, at, length));
      at += length;
    }
    segment.file.force();
    segment.unforced = 0;
  }

  /** Stops using a segment for writes until the next start. */
  void retire(Segment segment, String reason) {
    log.warn("no longer writing to {}: {}; check the disk", path(segment.number), reason);
    space.retire(segment);
  }

  /**
   * Deletes unused segments if the reserve lacks space, and otherwise empties them for reuse.
   *
   * @param shrinks delete them in any case
   */
  void tidy(boolean shrinks) throws IOException {
    if (open.values().stream().anyMatch(segment -> segment.unforced > UNFORCED_BYTES_MAX / 4)) {
      force(); // Otherwise the thread that applies the log would soon have to.
    }
    for (Segment free : space.free()) {
      if (shrinks || reserve.beyond() < 0) {
        delete(free);
      } else if (!free.blank) {
        // Else its garbage would be back after a start.
        Segment emptied = label(free.number, free.file, free.size);
        emptied.blank = true;
        space.full(emptied);
      }
    }
  }

  private void delete(Segment segment) throws IOException {
    space.drop(segment);
    segment.file.close();
    disk.delete(path(segment.number));
  }
}
