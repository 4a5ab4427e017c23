package io.sandstore.client.internal.disk;

import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;

/**
 * A hash trie in a file, which maps regions of blocks to entries. An entry goes into the first free
 * slot on its region's path from the root, and a full path gets a new page at the end of the file.
 * Entries never move, so readers need no lock, and a crash or corruption loses only entries.
 *
 * <pre>
 * page 0   magic 8 | version 4 | next segment 4 | id 8 | check 8
 * others   8 child page numbers of 4 | unused 32 | 56 entries
 * </pre>
 *
 * <p>Page 1 is the root. The caller must hold the directory's lock to insert or to write the
 * header.
 */
record CacheIndex(DiskFile file) {

  static final String NAME = "index";
  static final int PAGE_BYTES = 4096;

  /** Bounds the cost of a lookup. A region has room for about 3,000 entries. */
  static final int DEPTH_MAX = 64;

  /** Segment numbers have nine digits. A cache that has used them all starts again. */
  private static final int SEGMENT_MAX = 999_999_999;

  private static final long MAGIC = 0x53414e4443414348L; // SANDCACH
  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 32;
  private static final int CHILDREN = 8;
  private static final int FIRST_SLOT = 64;
  private static final int ROOT = 1;

  /**
   * @param id changes when the cache is emptied
   */
  record Header(long id, int nextSegment) {}

  /** An entry and its position in the file. */
  record Slot(long position, CacheEntry entry) {}

  /** Returns empty if the header is missing, corrupt or of another version. */
  Optional<Header> header() throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES);
    boolean valid =
        BadSectors.read(file, bytes, 0) == HEADER_BYTES
            && bytes.getLong(0) == MAGIC
            && bytes.getInt(8) == VERSION
            && bytes.getInt(12) <= SEGMENT_MAX
            && bytes.getLong(24) == CacheEntry.hash(bytes, 0, 24);
    return valid ? Optional.of(new Header(bytes.getLong(16), bytes.getInt(12))) : Optional.empty();
  }

  void write(Header header) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES);
    bytes.putLong(MAGIC).putInt(VERSION).putInt(header.nextSegment).putLong(header.id);
    file.write(bytes.putLong(CacheEntry.hash(bytes, 0, 24)).flip(), 0);
  }

  /**
   * Returns the entries that overlap a range.
   *
   * @param range within one region
   * @param page a buffer of {@link #PAGE_BYTES}
   */
  List<Slot> find(BlockRange range, ByteBuffer page) throws IOException {
    List<Slot> found = new ArrayList<>();
    int number = ROOT;
    for (int depth = 0; depth < DEPTH_MAX && read(number, page); depth++) {
      for (int at = FIRST_SLOT; at < PAGE_BYTES; at += CacheEntry.BYTES) {
        if (CacheEntry.overlapsAt(page, at, range)) {
          Optional<CacheEntry> entry = CacheEntry.decode(page, at);
          if (entry.isPresent()) {
            found.add(new Slot(position(number) + at, entry.get()));
          }
        }
      }
      number = child(page, number, linkAt(range, depth));
    }
    return found;
  }

  /**
   * Adds an entry. If its path is full and cannot grow, it replaces the oldest entry there.
   *
   * @param needed tests whether entries of a segment must be kept
   * @param bytesMax the size beyond which the file does not grow
   */
  void insert(CacheEntry entry, IntPredicate needed, long bytesMax, ByteBuffer page)
      throws IOException {
    long link = 0;
    long oldestSlot = 0;
    int oldestSegment = Integer.MAX_VALUE;
    int number = ROOT;
    int depth = 0;
    for (; depth < DEPTH_MAX && read(number, page); depth++) {
      for (int at = FIRST_SLOT; at < PAGE_BYTES; at += CacheEntry.BYTES) {
        int segment = CacheEntry.segmentAt(page, at);
        if (!needed.test(segment)) {
          file.write(entry.encode(), position(number) + at);
          return;
        }
        if (segment <= oldestSegment) {
          oldestSegment = segment;
          oldestSlot = position(number) + at;
        }
      }
      int linkAt = linkAt(entry.range(), depth);
      link = position(number) + linkAt;
      number = child(page, number, linkAt);
    }
    long added = depth == 0 ? ROOT : Math.ceilDiv(file.size(), PAGE_BYTES);
    if (depth > 0 && (depth == DEPTH_MAX || added >= bytesMax / PAGE_BYTES)) {
      file.write(entry.encode(), oldestSlot);
      return;
    }
    ByteBuffer first = ByteBuffer.allocate(PAGE_BYTES);
    file.write(first.put(FIRST_SLOT, entry.encode(), 0, CacheEntry.BYTES), position(added));
    if (depth > 0) {
      file.write(ByteBuffer.allocate(Integer.BYTES).putInt(0, (int) added), link);
    }
  }

  void replace(Slot slot, CacheEntry entry) throws IOException {
    file.write(entry.encode(), slot.position);
  }

  void erase(Slot slot) throws IOException {
    file.write(ByteBuffer.allocate(CacheEntry.BYTES), slot.position);
  }

  private static long position(long page) {
    return page * PAGE_BYTES;
  }

  private boolean read(int number, ByteBuffer page) throws IOException {
    return number != 0 && BadSectors.read(file, page.clear(), position(number)) == PAGE_BYTES;
  }

  private static int linkAt(BlockRange range, int depth) {
    long block = CacheEntry.mix(CacheEntry.mix(range.cluster()) ^ range.block());
    long region = CacheEntry.mix(block ^ (range.offset() / BlockRange.REGION_BYTES));
    return Math.floorMod(CacheEntry.mix(region + depth), CHILDREN) * Integer.BYTES;
  }

  /** Returns 0 if there is no child. A child is always newer, so a corrupt link forms no cycle. */
  private static int child(ByteBuffer page, int parent, int linkAt) {
    int child = page.getInt(linkAt);
    return child > parent ? child : 0;
  }
}
