package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Blocks in this process's memory, outside the heap, which are gone with it. A block lies in pages
 * of {@link PageMemory}, behind a header:
 *
 * <pre>
 *   id 8 | length 4 | next block with this hash 4 | crc per chunk | data
 * </pre>
 *
 * <p>The capacity is for everything that is kept of blocks: their bytes, headers, what is lost in
 * their last pages, the table of pages and that of hashes. All of it is laid out when the store is
 * made, so that nothing can exceed it. A part of it is a reserve for the small blocks of commands
 * that were taken already.
 *
 * <p>Readers get the bytes where they lie, with a lease: a block that is deleted meanwhile cannot
 * be found any more, and its pages are used again when the last reader gave them back. Until then
 * they count as used. Thread-safe.
 */
public final class MemoryBlockStore extends CommonBlockStore {

  private static final Logger log = LoggerFactory.getLogger(MemoryBlockStore.class);
  private static final int LENGTH = 8;
  private static final int NEXT = 12;
  private static final int CRCS = 16;
  private static final int NONE = -1;

  /** No more is kept free for what commands bring. */
  private static final long RESERVE_BYTES_MAX = 16 << 20;

  private final PageMemory memory;
  private final int[] buckets;
  private final long capacityBytes;
  private final int reservePages;
  private long count;

  /** Blocks in each shard. Listing an empty shard needs no scan of the buckets. */
  private final int[] shardCounts = new int[256];

  /** Blocks that are being read, by their first page. */
  private final Map<Integer, Readers> readers = new HashMap<>();

  /** Small blocks that there was no room for: the log has them, and other members. */
  private final Set<Long> owed = ConcurrentHashMap.newKeySet();

  private static final class Readers {
    int leases;
    boolean deleted;
  }

  /**
   * Takes no memory from the system yet but for the tables, a hundredth.
   *
   * @param capacityBytes for everything; a megabyte at least
   * @throws IllegalArgumentException if it is less, or more than there can be pages
   */
  public MemoryBlockStore(Host host, long capacityBytes) {
    super(host);
    int perPage = PageMemory.PAGE_BYTES + PageMemory.LINK_BYTES + Integer.BYTES;
    long most = capacityBytes / perPage;
    if (capacityBytes < 1 << 20 || most > Integer.MAX_VALUE - 8) {
      throw new IllegalArgumentException(
          "invalid memory capacity for blocks: " + capacityBytes + " bytes");
    }
    this.capacityBytes = capacityBytes;
    this.buckets = new int[Integer.highestOneBit((int) most)];
    Arrays.fill(buckets, NONE);
    long left = capacityBytes - (long) Integer.BYTES * buckets.length;
    int pages = (int) (left / (PageMemory.PAGE_BYTES + PageMemory.LINK_BYTES));
    this.memory = new PageMemory(pages, host.memory()::allocate);
    long reserve = Math.min(RESERVE_BYTES_MAX, capacityBytes / 16);
    this.reservePages = (int) (reserve / PageMemory.PAGE_BYTES);
  }

  @Override
  public synchronized long count() {
    return count;
  }

  @Override
  public long totalBytes() {
    return capacityBytes;
  }

  /** Whole free pages: as much data, less a header a block. */
  @Override
  public synchronized long freeBytes() {
    return (long) memory.free() * PageMemory.PAGE_BYTES;
  }

  @Override
  public synchronized long availableBytes() {
    return (long) Math.max(0, memory.free() - reservePages) * PageMemory.PAGE_BYTES;
  }

  /** Runs of free pages: a block that is longer than each of them is copied when it is read. */
  public synchronized int fragments() {
    return memory.fragments();
  }

  @Override
  public synchronized boolean hasRoom(long bytes) {
    return memory.free() - reservePages >= pages(bytes);
  }

  @Override
  public synchronized boolean hasRoomForCopy(int bytes) {
    return memory.free() >= pages(bytes);
  }

  /** Half the reserve is for commands that were taken already. */
  @Override
  public synchronized String lacks() {
    return memory.free() < reservePages / 2 ? "no memory left for blocks" : "";
  }

  private static int headerBytes(int length) {
    return CRCS + 4 * Span.chunks(length);
  }

  /** Pages of a block of so many bytes; of none, none. */
  private static long pages(long bytes) {
    long crcs = 4 * ((bytes + CHUNK_BYTES - 1) / CHUNK_BYTES);
    return bytes == 0
        ? 0
        : (CRCS + crcs + bytes + PageMemory.PAGE_BYTES - 1) / PageMemory.PAGE_BYTES;
  }

  // --- The table of blocks; under the lock ---

  private int bucket(long id) {
    long mixed = id * 0x9E3779B97F4A7C15L;
    return (int) (mixed >>> 40) & (buckets.length - 1);
  }

  private int pageOf(long id) {
    int page = buckets[bucket(id)];
    while (page != NONE && memory.getLong(page, 0) != id) {
      page = memory.getInt(page, NEXT);
    }
    return page;
  }

  private void insert(long id, int page) {
    int bucket = bucket(id);
    memory.putInt(page, NEXT, buckets[bucket]);
    buckets[bucket] = page;
    count++;
    shardCounts[(int) id & 0xff]++;
  }

  private boolean remove(long id) {
    int bucket = bucket(id);
    int before = NONE;
    int page = buckets[bucket];
    while (page != NONE && memory.getLong(page, 0) != id) {
      before = page;
      page = memory.getInt(page, NEXT);
    }
    if (page == NONE) {
      return false;
    }
    int behind = memory.getInt(page, NEXT);
    if (before == NONE) {
      buckets[bucket] = behind;
    } else {
      memory.putInt(before, NEXT, behind);
    }
    count--;
    shardCounts[(int) id & 0xff]--;
    Readers reading = readers.get(page);
    if (reading == null) {
      memory.free(page);
    } else {
      reading.deleted = true;
    }
    return true;
  }

  // --- Writing ---

  @Override
  void store(long id, ByteBuffer data, ChunkSums sums, Purpose purpose) throws IOException {
    int spare =
        switch (purpose) {
          case NEW -> reservePages;
          case COMPACTED -> reservePages / 2;
          case COPY -> 0;
        };
    if (!keep(id, data, sums, spare)) {
      throw new NoRoomException("no memory left for blocks");
    }
    owed.remove(id);
  }

  /**
   * Puts a block in the place of whatever is here under its id.
   *
   * @param spare pages that must be free afterwards
   * @return false if there is no room
   */
  private boolean keep(long id, ByteBuffer data, ChunkSums sums, int spare) {
    int length = data.remaining();
    int page;
    synchronized (this) {
      long needed = pages(length);
      if (memory.free() - needed < spare) {
        return false;
      }
      try {
        page = memory.allocate((int) needed);
      } catch (OutOfMemoryError e) {
        log.error(
            "cannot allocate SANDSTORE_MEMORY_MB={}: raise -XX:MaxDirectMemorySize"
                + " and the container's memory limit: {}",
            capacityBytes >> 20,
            e.getMessage());
        return false;
      }
    }
    memory.putLong(page, 0, id);
    memory.putInt(page, LENGTH, length);
    for (int chunk = 0; chunk < sums.crcs().size(); chunk++) {
      memory.putInt(page, CRCS + 4 * chunk, sums.crcs().get(chunk));
    }
    memory.write(page, headerBytes(length), data);
    synchronized (this) {
      remove(id);
      insert(id, page);
    }
    return true;
  }

  // --- Small blocks from the log ---

  /** Blocks that come by themselves leave the reserve to those. */
  @Override
  public synchronized long roomToStage() {
    return (long) Math.min(memory.free(), reservePages) * PageMemory.PAGE_BYTES;
  }

  /** A replayed log gives again what mostly is there. */
  @Override
  public void stage(long block, byte[] data) {
    ByteBuffer bytes = ByteBuffer.wrap(data);
    if (isWhole(block) || keep(block, bytes, ChunkSums.of(bytes, host.telemetry()), 0)) {
      owed.remove(block);
    } else {
      owed.add(block);
    }
  }

  /** They are where they belong already. */
  @Override
  public void writeStaged() {}

  @Override
  public boolean isStaged(long id) {
    return false;
  }

  @Override
  public boolean isInMemory(long id) {
    return true;
  }

  @Override
  public boolean waitsForRoom() {
    return !owed.isEmpty();
  }

  @Override
  public boolean owesBlocks() {
    return !owed.isEmpty();
  }

  @Override
  public void force() throws NoRoomException {
    owed.removeIf(this::has);
    if (!owed.isEmpty()) {
      throw new NoRoomException("blocks are missing here");
    }
  }

  @Override
  public void makeDurable(long id) {}

  // --- Reading ---

  /** A block that stays where it is until this was closed. */
  private final class Reading implements AutoCloseable {
    private final int page;
    private BufferPool.@Nullable Lease copy;
    private boolean closed;

    Reading(int page) {
      this.page = page;
    }

    int length() {
      return memory.getInt(page, LENGTH);
    }

    int crc(int chunk) {
      return memory.getInt(page, CRCS + 4 * chunk);
    }

    /** Returns the bytes in place, or a copy if their pages are not adjacent. Called once. */
    ByteBuffer bytes(Span span) {
      int at = headerBytes(length()) + span.start();
      ByteBuffer view = memory.view(page, at, span.length());
      if (view != null) {
        return view;
      }
      copy = span.takeBuffer(host.buffers());
      memory.read(page, at, copy.buffer());
      return copy.buffer().flip();
    }

    /** Like {@link #bytes}, but verifies the chunks of a range and returns only that range. */
    ByteBuffer verified(long id, int offset, int length) throws IOException {
      Span span = Span.of(id, offset, length, length());
      ByteBuffer chunks = bytes(span);
      span.check(id, chunks, this::crc, host.telemetry());
      return chunks.slice(offset - span.start(), length);
    }

    @Override
    public void close() {
      if (copy != null) {
        copy.close();
      }
      giveBack(this);
    }
  }

  private synchronized Reading open(long id) throws PosixException {
    int page = pageOf(id);
    if (page == NONE) {
      throw new PosixException(Errno.ENOENT, "block " + id + " is not on this node");
    }
    readers.computeIfAbsent(page, first -> new Readers()).leases++;
    return new Reading(page);
  }

  private synchronized void giveBack(Reading reading) {
    if (reading.closed) {
      return;
    }
    reading.closed = true;
    Readers all = readers.get(reading.page);
    if (all != null && --all.leases == 0) {
      readers.remove(reading.page);
      if (all.deleted) {
        memory.free(reading.page);
      }
    }
  }

  @Override
  public BufferPool.Lease read(long id, int offset, int length) throws IOException {
    Reading reading = open(id);
    try {
      return new BufferPool.Lease(reading.verified(id, offset, length), reading::close);
    } catch (IOException | RuntimeException e) {
      reading.close();
      throw e;
    }
  }

  @Override
  public Chunks find(long id, int offset, int length) throws IOException {
    Reading reading = open(id);
    try {
      Span span = Span.of(id, offset, length, reading.length());
      List<Integer> crcs = new ArrayList<>();
      for (int at = span.start(), chunk = span.firstChunk(); at < span.end(); at += CHUNK_BYTES) {
        crcs.add(reading.crc(chunk++));
      }
      return Chunks.inMemory(new BufferPool.Lease(reading.bytes(span), reading::close), crcs);
    } catch (IOException | RuntimeException e) {
      reading.close();
      throw e;
    }
  }

  @Override
  public boolean verify(long id) {
    return isWhole(id);
  }

  @Override
  boolean isWhole(long id) {
    if (!has(id)) {
      return false;
    }
    try (Reading reading = open(id)) {
      reading.verified(id, 0, reading.length());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  @Override
  public synchronized boolean has(long id) {
    return pageOf(id) != NONE;
  }

  // --- Removing ---

  @Override
  public synchronized void delete(long id) {
    owed.remove(id);
    remove(id);
  }

  @Override
  public synchronized List<Long> shard(int shard) {
    List<Long> ids = new ArrayList<>();
    LongConsumer add =
        id -> {
          if ((id & 0xff) == shard) {
            ids.add(id);
          }
        };
    if (shardCounts[shard] > 0) {
      forEach(add);
    }
    owed.stream().filter(id -> !has(id)).forEach(add::accept);
    return ids;
  }

  private void forEach(LongConsumer each) {
    for (int first : buckets) {
      for (int page = first; page != NONE; page = memory.getInt(page, NEXT)) {
        each.accept(memory.getLong(page, 0));
      }
    }
  }
}
