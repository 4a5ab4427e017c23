package io.sandstore.block;

import io.sandstore.block.SegmentFormat.Batch;
import io.sandstore.block.SegmentFormat.Entry;
import io.sandstore.block.SegmentFormat.Label;
import io.sandstore.block.SegmentSpace.Found;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Finds out at a start which blocks there are: from the footers of full segments, and by a look at
 * every batch of the others. What had been removed may be back; the collector finds it again.
 */
final class SegmentRecovery {

  /** Where a batch is damaged, whole ones may follow this far behind. */
  private static final int SEARCHED_BYTES = 2 * SegmentWriter.DOUBTFUL_BYTES;

  private static final int PAGE = SegmentFormat.PAGE;

  private final Disk disk;
  private final SegmentSpace space;
  private final SegmentWriter writer;

  /** A batch, where it begins. */
  private record Begun(int position, Batch batch) {}

  SegmentRecovery(Disk disk, SegmentSpace space, SegmentWriter writer) {
    this.disk = disk;
    this.space = space;
    this.writer = writer;
  }

  /** Fills space with what there is, and has the writer go on where it can. */
  void run() throws IOException {
    List<Segment> unfinished = new ArrayList<>();
    boolean any = false;
    for (String name : disk.list(SegmentWriter.DIRECTORY)) {
      if (name.matches("[0-9]{5}\\" + SegmentWriter.SUFFIX)) {
        any = true;
        open(Integer.parseInt(name.substring(0, 5))).ifPresent(unfinished::add);
      }
    }
    if (any) {
      writer.forceNames(); // who made the newest may have ended before
    }
    for (Segment segment : unfinished) {
      writer.resume(segment);
    }
  }

  /** Reads a segment; it is returned if there may be more written to it. */
  private Optional<Segment> open(int number) throws IOException {
    String path = SegmentWriter.path(number);
    DiskFile file = disk.open(path, false);
    long size = file.size() / PAGE * PAGE;
    if (number >= Place.SEGMENTS_MAX || size > Place.SEGMENT_BYTES_MAX) {
      throw new IOException(path + " is not a block segment");
    }
    if (size < SegmentFormat.segmentBytes(1)) {
      file.close(); // its making was interrupted
      disk.delete(path);
      return Optional.empty();
    }
    Optional<Label> label = Segment.label(file, (int) size);
    int end = label.filter(Label::isFull).map(Label::end).orElse(PAGE);
    long salt = label.map(Label::salt).orElse(0L);
    Segment segment = new Segment(number, file, (int) size, salt, end);
    space.add(segment);
    if (label.isPresent()) {
      writer.saw(label.get().sequence());
      if (!label.get().isFull()) {
        scan(segment, true);
      } else if (!readFooter(segment, label.get())) {
        scan(segment, false);
      }
    } else if (!segment.hasReadableLabels()) {
      writer.retire(segment, "its labels are unreadable");
      return Optional.empty();
    }
    if (!writer.testIfSuspect(segment)) {
      return Optional.empty();
    }
    if (segment.blocks > 0 && !label.map(Label::isFull).orElse(false)) {
      return Optional.of(segment);
    }
    segment.blank = segment.blocks == 0;
    space.full(segment);
    return Optional.empty();
  }

  /** True if the footer is whole. */
  private boolean readFooter(Segment segment, Label label) {
    long begin =
        segment.size
            - SegmentFormat.LABEL_BYTES
            - (long) label.blocks() * SegmentFormat.FOOTER_ENTRY_BYTES;
    if (label.blocks() < 0 || begin < PAGE) {
      return false;
    }
    int bytes = label.blocks() * SegmentFormat.FOOTER_ENTRY_BYTES;
    ByteBuffer footer = Segment.read(segment.file, (int) begin, bytes);
    if (Crc32c.of(footer, Telemetry.NONE) != label.footerCrc()) {
      return false;
    }
    while (footer.hasRemaining()) {
      found(segment, footer.getLong(), footer.getInt(), footer.getInt());
    }
    return true;
  }

  /**
   * Looks at all batches.
   *
   * @param torn if what was written last may not have been durable when the power went
   */
  private void scan(Segment segment, boolean torn) throws IOException {
    List<Begun> batches = batches(segment);
    int doubtful = torn ? segment.end - SegmentWriter.DOUBTFUL_BYTES : segment.end;
    for (Begun begun : batches) {
      int begin = begun.position + SegmentFormat.BATCH_HEADER_BYTES;
      ByteBuffer entries = Segment.read(segment.file, begin, begun.batch.entries());
      for (int at = 0; at < entries.limit(); ) {
        ByteBuffer rest = entries.slice(at, entries.limit() - at);
        Optional<Entry> entry =
            Entry.of(rest, segment.salt, begin + at)
                .filter(e -> e.data() > begun.position && e.data() <= segment.end - e.length());
        if (entry.isEmpty()) {
          at += Place.ALIGNMENT; // damaged, and so is its length
          continue;
        }
        int length = entry.get().length();
        if (entry.get().data() + length <= doubtful || isWhole(segment, entry.get())) {
          found(segment, entry.get().id(), begin + at, length);
        }
        at += SegmentFormat.entryBytes(length);
      }
    }
  }

  private List<Begun> batches(Segment segment) throws IOException {
    List<Begun> batches = new ArrayList<>();
    long last = 0;
    int end = PAGE;
    int limit = segment.size - PAGE;
    for (int at = PAGE; at < limit && at - end < SEARCHED_BYTES; ) {
      ByteBuffer header = Segment.read(segment.file, at, SegmentFormat.BATCH_HEADER_BYTES);
      Optional<Batch> batch = Batch.of(header, segment.salt, at);
      if (batch.isEmpty() && at == end) {
        batch = withoutHeader(segment, at);
      }
      if (batch.isPresent() && batch.get().sequence() > last && batch.get().bytes() <= limit - at) {
        batches.add(new Begun(at, batch.get()));
        last = batch.get().sequence();
        writer.saw(last);
        at += batch.get().bytes();
        end = at;
      } else {
        at += PAGE;
      }
    }
    segment.end = Math.max(segment.end, end);
    return batches;
  }

  /** Reconstructs a batch whose first page is lost from the entries in its further pages. */
  private static Optional<Batch> withoutHeader(Segment segment, int position) {
    Optional<Batch> batch = Optional.empty();
    boolean found = true;
    for (int page = position + PAGE; found && page < segment.size - PAGE; page += PAGE) {
      found = false;
      ByteBuffer bytes = Segment.read(segment.file, page, 2 * PAGE); // An entry can span pages.
      if (Batch.of(bytes.slice(0, SegmentFormat.BATCH_HEADER_BYTES), segment.salt, page)
          .isPresent()) {
        break;
      }
      for (int at = 0; at < PAGE; at += Place.ALIGNMENT) {
        Entry entry = Entry.of(bytes.slice(at, PAGE), segment.salt, page + at).orElse(null);
        if (entry != null && (batch.isEmpty() || batch.get().sequence() == entry.sequence())) {
          int entriesEnd = page + at + SegmentFormat.entryBytes(entry.length());
          int entries = entriesEnd - position - SegmentFormat.BATCH_HEADER_BYTES;
          int length = SegmentFormat.toPages(entry.data() + entry.length() - position);
          batch = Optional.of(new Batch(entries, length, entry.sequence()));
          found = true;
        }
      }
    }
    return batch.filter(each -> each.bytes() > each.entries());
  }

  private static boolean isWhole(Segment segment, Entry entry) {
    ByteBuffer data = Segment.read(segment.file, entry.data(), entry.length());
    try {
      new Span(0, entry.length()).check(entry.id(), data, entry.crcs()::get, Telemetry.NONE);
      return true;
    } catch (CorruptBlockException e) {
      return false;
    }
  }

  /** Of two copies the one counts that was written later: the other may be what it replaced. */
  private void found(Segment segment, long id, int entry, int length) {
    segment.blocks++;
    Place place = new Place(segment.number, entry, length);
    Optional<Found> other = space.find(id);
    if (other.isEmpty()
        || sequence(segment, place) > sequence(other.get().segment(), other.get().place())) {
      space.put(id, place);
    }
  }

  private static long sequence(Segment segment, Place place) {
    return segment.entry(place).map(Entry::sequence).orElse(0L);
  }
}
