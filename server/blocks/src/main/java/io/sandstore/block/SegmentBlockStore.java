package io.sandstore.block;

import io.sandstore.block.SegmentFormat.Entry;
import io.sandstore.block.SegmentSpace.Found;
import io.sandstore.block.SegmentWriter.Kind;
import io.sandstore.component.BlockCodec;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BackgroundBudget.Work;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Blocks in few large files, which are written from one end to the other and used again when
 * nothing in them is needed any more ({@link SegmentFormat}). What many bring at the same time
 * becomes one write and one force. Thread-safe. A failed force halts the process.
 *
 * <p>A removed block is forgotten in memory, and its bytes count as garbage. It may be back after a
 * start, as garbage that has to be removed again.
 */
public final class SegmentBlockStore extends DiskBlockStore {

  /** Small blocks wait for each other until they are so many, or have to be durable. */
  private static final int STAGED_TOGETHER_BYTES = 256 << 10;

  /** The same as a number of blocks, since tiny ones take far more heap than their data. */
  private static final int STAGED_TOGETHER_BLOCKS = 2048;

  /** Small blocks may reach this multiple of both limits while another thread writes or syncs. */
  private static final int STAGED_BUSY_MULTIPLE = 16;

  /** A disk has this many segments at least, or they are smaller than they could be. */
  private static final int SEGMENTS_OF_A_DISK = 16;

  private static final int SEGMENT_BYTES_MIN = 32 << 10;

  /** {@link #tidy} cleans for this long, so that its caller can delete released blocks in time. */
  private static final Duration CLEANING_LIMIT = Duration.ofSeconds(1);

  /** While more than this is written within {@link #WINDOW}, the store is busy. */
  private static final long BUSY_BYTES = 4 << 20;

  private static final Duration WINDOW = Duration.ofSeconds(1);

  /** The store shrinks once it has not been busy for this long. */
  private static final Duration QUIET = Duration.ofSeconds(10);

  private final int segmentBytes;
  private final AtomicLong writtenInWindow = new AtomicLong();
  private volatile Deadline windowEnd;
  private volatile Deadline quietAt;
  private volatile BackgroundBudget budget;
  private final SegmentSpace space = new SegmentSpace();
  private final SegmentWriter writer;
  private final SegmentCleaner cleaner;
  private final PutQueue queue = new PutQueue(this::write);

  /** Whoever changes segments. */
  private final ReentrantLock writing = new ReentrantLock();

  /**
   * Finds what is there.
   *
   * @param reserveBytes no file is made for new blocks when less than this would be free
   * @param segmentBytes size of a file, up to 1 GiB; less on a small disk
   */
  public SegmentBlockStore(Host host, Disk disk, long reserveBytes, long segmentBytes)
      throws IOException {
    this(host, disk, reserveBytes, segmentBytes, Optional.empty());
  }

  /** Opens a store that encodes its blocks if a codec is given. */
  public SegmentBlockStore(
      Host host, Disk disk, long reserveBytes, long segmentBytes, Optional<BlockCodec> codec)
      throws IOException {
    super(host, disk, reserveBytes, codec);
    long share = (disk.totalBytes() - reserveBytes) / SEGMENTS_OF_A_DISK;
    this.segmentBytes = (int) Math.max(SEGMENT_BYTES_MIN, Math.min(segmentBytes, share));
    this.writer = new SegmentWriter(host, disk, reserve, space, this.segmentBytes);
    this.cleaner = new SegmentCleaner(space, writer);
    this.windowEnd = host.clock().deadline(WINDOW);
    this.budget = new BackgroundBudget(host.clock());
    this.quietAt = host.clock().deadline(QUIET);
    new SegmentRecovery(disk, space, writer).run();
    cleaner.evacuateRetired();
  }

  // --- Room ---

  @Override
  public long count() {
    return space.count();
  }

  @Override
  public long indexBytes() {
    return space.indexBytes();
  }

  @Override
  public long freeBytes() throws IOException {
    return disk.freeBytes() + space.reusableBytes();
  }

  /** Without what is kept free so that blocks can be moved. */
  @Override
  public long availableBytes() throws IOException {
    return reserve.isBeyondLimits()
        ? 0
        : Math.max(0, reserve.beyond() + space.reusableBytes() - segmentBytes);
  }

  /**
   * True if the next block will find some: where the last one went, in files that are free, or in
   * garbage that is worth moving what lies between it.
   */
  @Override
  public boolean hasRoom(long bytes) throws IOException {
    int block = SegmentFormat.blockBytes(Math.toIntExact(bytes));
    if (writer.fits(block)) {
      return true; // Saves two passes over all segments.
    }
    long room = Math.max(0, reserve.beyond()) + space.freeBytes() + space.movableBytes();
    return room - 2L * segmentBytes >= Math.max(segmentBytes, SegmentFormat.segmentBytes(block));
  }

  /** Also counts the last free space, of which {@link #hasRoom} makes no promise. */
  @Override
  public boolean hasRoomForCopy(int bytes) throws IOException {
    return hasRoom(bytes)
        || availableBytes() >= SegmentFormat.segmentBytes(SegmentFormat.blockBytes(bytes));
  }

  /**
   * While the store is busy, copies only if space is short and keeps empty segments for reuse: more
   * of what would be copied may soon be deleted. Otherwise returns space to the file system.
   */
  @Override
  public void tidy() throws IOException {
    if (windowEnd.passed()) {
      windowEnd = host.clock().deadline(WINDOW);
      if (writtenInWindow.getAndSet(0) > BUSY_BYTES) {
        quietAt = host.clock().deadline(QUIET);
      }
    }
    boolean shrinks = quietAt.passed();
    cleanWithinBudget(shrinks);
    writing.lock();
    try {
      cleaner.evacuateRetired();
      writer.tidy(shrinks);
    } finally {
      writing.unlock();
    }
  }

  @Override
  public void useBudget(BackgroundBudget shared) {
    budget = shared;
  }

  private void cleanWithinBudget(boolean shrinks) throws IOException {
    Deadline limit = host.clock().deadline(CLEANING_LIMIT);
    for (boolean progress = true; progress; ) {
      boolean isShort = reserve.beyond() + space.freeBytes() < 3L * segmentBytes;
      Optional<BackgroundBudget.Turn> turn =
          isShort || (shrinks && space.hasExcessGarbage())
              ? budget.tryBegin(isShort ? Work.RECLAIM : Work.COMPACT, limit)
              : Optional.empty();
      try {
        progress = turn.isPresent() && clean() > 0;
      } finally {
        turn.ifPresent(BackgroundBudget.Turn::close);
      }
    }
  }

  /** Makes one step, between two of which others write; bytes that were copied. */
  long clean() throws IOException {
    writing.lock();
    try {
      return cleaner.step();
    } finally {
      writing.unlock();
    }
  }

  // --- Writing ---

  @Override
  void store(long id, Payload payload, Purpose purpose) throws IOException {
    if (purpose == Purpose.COMPACTED) {
      storeCompacted(id, payload);
      return;
    }
    writtenInWindow.addAndGet(payload.length());
    Put put = new Put(space, id, payload);
    queue.write(put);
    put.requireDone();
    staged.arrived(id);
  }

  /** On a full disk, shares the cleaner's space, but leaves it enough to empty one segment. */
  private void storeCompacted(long id, Payload payload) throws IOException {
    Put put = new Put(space, id, payload);
    queue.write(put);
    try {
      put.requireDone();
    } catch (NoRoomException full) {
      writing.lock();
      try {
        if (writer.roomToMove() - payload.length() < segmentBytes
            || writer.write(Kind.COLD, List.of(new Put(space, id, payload)), true) == 0) {
          throw full;
        }
      } finally {
        writing.unlock();
      }
    }
  }

  /** Writes what came together; what there is no room for at once, after a search for some. */
  private void write(List<Put> round) {
    writing.lock();
    try {
      List<Put> left = round;
      while (!left.isEmpty()) {
        left = left.subList(writer.write(Kind.FRESH, left, true), left.size());
        if (!left.isEmpty() && cleaner.step() == 0) {
          left.getFirst().failed(new NoRoomException("all segments are full"));
          left = left.subList(1, left.size());
        }
      }
    } catch (IOException e) {
      round.forEach(put -> put.failed(e));
    } finally {
      writing.unlock();
    }
  }

  /**
   * Stores blocks of another store with one fsync. An intact block that is here already stays,
   * since it is the newer one; it is durable too when this returns.
   *
   * @throws NoRoomException if there is no space for all of them
   */
  void adopt(List<Adopted> blocks) throws IOException {
    writing.lock();
    try {
      List<Put> puts = new ArrayList<>();
      for (Adopted block : blocks) {
        if (!isWhole(block.id) || space.isInRetired(block.id)) {
          puts.add(new Put(space, block.id, block.payload));
        }
      }
      write(puts);
      writer.force();
      for (Put put : puts) {
        put.requireDone();
      }
    } finally {
      writing.unlock();
    }
  }

  /** A block with the checksums that it was first stored with. */
  record Adopted(long id, Payload payload) {}

  /** Recovery has synced the blocks that it found, except those in retired segments. */
  @Override
  public void makeDurable(long id) throws IOException {
    if (staged.has(id)) {
      writeAllStaged();
    }
    if (space.isInRetired(id)) {
      evacuate(id);
    }
    forceSegments();
  }

  private void evacuate(long id) throws IOException {
    writing.lock();
    try {
      cleaner.evacuateRetired();
    } finally {
      writing.unlock();
    }
    if (space.isInRetired(id)) {
      throw new NoRoomException("no space to move block " + id + " out of a damaged segment");
    }
    if (!isWhole(id)) {
      throw new CorruptBlockException("block " + id + " was lost in a damaged segment");
    }
  }

  private void forceSegments() {
    writing.lock();
    try {
      writer.force();
    } finally {
      writing.unlock();
    }
  }

  // --- Small blocks from the log ---

  /** Not before it is worth a write: they are read from memory, and the log has them. */
  @Override
  public void writeStaged() throws IOException {
    // The caller applies the log, so every command would wait with it.
    long multiple = writing.isLocked() ? STAGED_BUSY_MULTIPLE : 1;
    if (staged.bytes() >= multiple * STAGED_TOGETHER_BYTES
        || staged.count() >= multiple * STAGED_TOGETHER_BLOCKS
        || staged.waitsForRoom()) {
      writeAllStaged();
    }
  }

  private void writeAllStaged() throws IOException {
    // One write waits for another thread only once, but smaller ones use the last free space.
    int multiple = staged.waitsForRoom() ? 1 : 2 * STAGED_BUSY_MULTIPLE;
    staged.write(multiple * STAGED_TOGETHER_BYTES, this::writeSmall);
  }

  /** A replayed log gives again what mostly is there; after a lost log, other bytes may be. */
  @Override
  public void writeSmall(Map<Long, byte[]> blocks) throws IOException {
    List<Put> puts = new ArrayList<>();
    for (Map.Entry<Long, byte[]> block : blocks.entrySet()) {
      ByteBuffer bytes = ByteBuffer.wrap(block.getValue());
      if (!isWhole(block.getKey(), bytes) || space.isInRetired(block.getKey())) {
        puts.add(new Put(space, block.getKey(), encoder.encode(block.getValue())));
      }
    }
    writing.lock();
    try {
      int written = writer.write(Kind.FRESH, puts, false);
      while (written < puts.size() && cleaner.step() > 0) {
        written += writer.write(Kind.FRESH, puts.subList(written, puts.size()), false);
      }
      if (written < puts.size() && disk.withheldBytes() >= 2L * segmentBytes) {
        // They are committed: while they wait, the log cannot be truncated and grows instead.
        written += writer.write(Kind.COLD, puts.subList(written, puts.size()), false);
      }
      if (written < puts.size()) {
        throw new NoRoomException("all segments are full");
      }
    } finally {
      writing.unlock();
    }
  }

  @Override
  public void force() throws IOException {
    writeAllStaged();
    staged.requireNone(id -> has(id) && !space.isInRetired(id));
    forceSegments();
  }

  // --- Reading ---

  /** A block whose segment is not used again before this was closed. */
  private final class Reading implements StoredBlock.SharedFile {
    /** Below this, the hint costs more than the read-ahead that it saves. */
    private static final int HINTED_BYTES_MIN = 16 << 10;

    private final Found found;
    private final AtomicBoolean closed = new AtomicBoolean();
    private Optional<DiskFile> uncached = Optional.empty();

    Reading(Found found) {
      this.found = found;
    }

    StoredBlock block() throws IOException {
      Entry entry =
          found
              .segment()
              .entry(found.place(), this)
              .filter(e -> e.id() == found.id())
              .orElseThrow(
                  () ->
                      new CorruptBlockException(
                          "the metadata of block " + found.id() + " is corrupt"));
      return new StoredBlock(
          entry.id(), this, entry.data(), entry.length(), entry.crcs(), entry.encoded());
    }

    @Override
    public void willRead(long position, int length) {
      if (uncached.isEmpty() && length >= HINTED_BYTES_MIN) {
        disk.willRead(found.segment().path, position, length);
      }
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return uncached.orElse(found.segment().file).read(into, position);
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel target)
        throws IOException {
      return found.segment().file.transferTo(position, count, target);
    }

    @Override
    public long size() {
      return found.segment().size;
    }

    @Override
    public void close() throws IOException {
      if (closed.compareAndSet(false, true)) {
        space.unpin(found.segment());
        if (uncached.isPresent()) {
          uncached.get().close();
        }
      }
    }
  }

  @Override
  Optional<StoredBlock> open(long id) throws IOException {
    return pin(id, false);
  }

  @Override
  Optional<StoredBlock> openUncached(long id) throws IOException {
    return pin(id, true);
  }

  private Optional<StoredBlock> pin(long id, boolean uncached) throws IOException {
    Optional<Found> found = space.pin(id);
    if (found.isEmpty()) {
      return Optional.empty();
    }
    Reading reading = new Reading(found.get());
    try {
      if (uncached) {
        reading.uncached = Optional.of(disk.openUncached(found.get().segment().path));
      }
      return Optional.of(reading.block());
    } catch (IOException | RuntimeException e) {
      reading.close();
      throw e;
    }
  }

  @Override
  boolean isKept(long id) {
    return space.find(id).isPresent();
  }

  @Override
  public void indexBlocks() {
    // The segments' index has them.
  }

  @Override
  public boolean holds(long id) {
    return has(id);
  }

  // --- Removing ---

  @Override
  public void delete(long id) {
    staged.remove(id);
    space.remove(id);
  }

  /** Lists in the order of the ids, so that the collector reads the catalog sequentially. */
  @Override
  public Slice slice(long cursor, long end) {
    List<Long> ids = new ArrayList<>();
    long next = space.visit(cursor, end - 1, (id, _) -> ids.add(id)).orElse(0);
    if (next == 0) {
      ids.addAll(staged.ids());
    }
    return new Slice(ids, next);
  }

  @Override
  List<Long> kept(int shard) {
    return space.shard(shard);
  }
}
