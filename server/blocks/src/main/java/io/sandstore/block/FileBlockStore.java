package io.sandstore.block;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;

/**
 * Blocks on this member's disk, a file each, named by their id alone.
 *
 * <pre>
 *   magic 8 | version 4 | length 4 | id 8 | chunk bytes 4 | crc 4 | crc per chunk | data
 * </pre>
 *
 * <p>The header's crc covers the header and the chunks' crcs, in every version there will be, so
 * that a damaged version is not taken for another one; a read checks the chunks it touches.
 * Thread-safe. A failed force halts the process.
 */
public final class FileBlockStore extends DiskBlockStore {

  public static final int VERSION = 1;
  private static final long MAGIC = 0x53414E44424C4B31L; // SANDBLK1
  private static final int HEADER_BYTES = 32;
  private static final int HEADER_BYTES_MAX =
      HEADER_BYTES + 4 * (Frame.PAYLOAD_BYTES_MAX / CHUNK_BYTES);
  private static final String DIRECTORY = "blocks";
  private static final HexFormat HEX = HexFormat.of();

  private final AtomicLong count = new AtomicLong();

  /** Ids of the blocks that were here at the start, in order, until somebody takes them. */
  private final AtomicReference<long[]> found;

  /**
   * Looks what is there.
   *
   * @param reserveBytes no block is taken when less than this would be free: the log needs it
   */
  public FileBlockStore(Host host, Disk disk, long reserveBytes) throws IOException {
    super(host, disk, reserveBytes);
    LongStream.Builder all = LongStream.builder();
    for (int shard = 0; shard < 256; shard++) {
      kept(shard).forEach(all::add);
    }
    long[] ids = all.build().sorted().toArray();
    this.found = new AtomicReference<>(ids);
    count.set(ids.length);
  }

  private static String directory(long id) {
    return DIRECTORY + "/" + HEX.toHexDigits((byte) id);
  }

  private static String path(long id) {
    return directory(id) + "/" + HEX.toHexDigits(id);
  }

  @Override
  public long count() {
    return count.get();
  }

  @Override
  public long freeBytes() throws IOException {
    return disk.freeBytes();
  }

  @Override
  public boolean hasRoom(long bytes) throws IOException {
    return reserve.beyond() >= bytes && reserve.hasFiles();
  }

  @Override
  public long availableBytes() throws IOException {
    return reserve.hasFiles() ? Math.max(0, reserve.beyond()) : 0;
  }

  // --- Writing ---

  @Override
  void store(long id, ByteBuffer data, ChunkSums sums, Purpose purpose) throws IOException {
    // Only a quarter of the reserve: at half of it, the node rejects new files.
    boolean moves = purpose == Purpose.COMPACTED;
    boolean hasFiles = moves ? reserve.hasFilesToLend() : reserve.hasFiles();
    if ((moves ? reserve.forMoves(4) : reserve.beyond()) < data.remaining() || !hasFiles) {
      throw new NoRoomException("no space left");
    }
    drop(id);
    write(id, data, sums, true);
    staged.arrived(id);
    count.incrementAndGet();
  }

  /**
   * Makes sure of a block that is here whole. Who wrote it may have ended before it was durable, or
   * because it could not be made so; then the system may take its pages for clean. Written again,
   * byte for byte, they are not.
   */
  @Override
  public void makeDurable(long id) throws IOException {
    String path = path(id);
    try (DiskFile file = disk.open(path, false)) {
      ByteBuffer all = ByteBuffer.allocate(Math.toIntExact(file.size()));
      file.readFully(all, 0);
      file.write(all.flip(), 0);
      force(file, path);
    }
  }

  private void write(long id, ByteBuffer data, ChunkSums sums, boolean durable) throws IOException {
    String path = path(id);
    try (DiskFile file = disk.open(path, true)) {
      ByteBuffer header = header(id, data.remaining(), sums);
      int headerBytes = header.remaining();
      file.write(header, 0);
      file.write(data.duplicate(), headerBytes);
      if (durable) {
        force(file, path);
      }
    } catch (IOException e) {
      disk.delete(path);
      throw e;
    }
  }

  private void force(DiskFile file, String path) {
    try {
      file.force();
      disk.forceDirectory(path.substring(0, path.lastIndexOf('/')));
    } catch (IOException e) {
      // The kernel may have dropped the pages and call them clean: a second force would lie.
      host.halt().halt("cannot fsync block " + path + ": " + e.getMessage(), e);
      throw new IllegalStateException("the process was halted", e);
    }
  }

  private static ByteBuffer header(long id, int length, ChunkSums sums) {
    ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES + 4 * sums.crcs().size());
    header.putLong(MAGIC).putInt(VERSION).putInt(length).putLong(id).putInt(CHUNK_BYTES);
    header.putInt(0);
    sums.crcs().forEach(header::putInt);
    header.flip();
    return header.putInt(28, headerCrc(header));
  }

  /** Of all but itself. */
  private static int headerCrc(ByteBuffer header) {
    ByteBuffer covered = ByteBuffer.allocate(header.limit() - 4);
    covered.put(header.slice(0, 28)).put(header.slice(32, header.limit() - 32)).flip();
    return Crc32c.of(covered, Telemetry.NONE);
  }

  // --- Small blocks from the log ---

  @Override
  public void writeStaged() throws IOException {
    staged.write(
        1,
        blocks -> {
          for (Map.Entry<Long, byte[]> block : blocks.entrySet()) {
            writeSmall(block.getKey(), block.getValue());
          }
        });
  }

  /**
   * Also what is there, as most of what a replayed log gives: a force that failed may be why it is
   * replayed, and then the system takes for clean what never came to the disk.
   */
  private void writeSmall(long id, byte[] data) throws IOException {
    boolean there = isKept(id);
    ByteBuffer bytes = ByteBuffer.wrap(data);
    write(id, bytes, ChunkSums.of(bytes, host.telemetry()), false);
    count.addAndGet(there ? 0 : 1);
  }

  @Override
  public void force() throws IOException {
    writeStaged();
    staged.requireNone(this::has);
    disk.forceAll();
  }

  // --- Reading ---

  @Override
  Optional<StoredBlock> open(long id) throws IOException {
    return openFile(id, false);
  }

  @Override
  Optional<StoredBlock> openUncached(long id) throws IOException {
    return openFile(id, true);
  }

  private Optional<StoredBlock> openFile(long id, boolean uncached) throws IOException {
    DiskFile file;
    try {
      file = uncached ? disk.openUncached(path(id)) : disk.open(path(id), false);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
    try {
      return Optional.of(stored(file, id));
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  private static StoredBlock stored(DiskFile file, long id) throws IOException {
    ByteBuffer header = readHeader(file, id);
    List<Integer> crcs = new ArrayList<>();
    for (int at = HEADER_BYTES; at < header.limit(); at += 4) {
      crcs.add(header.getInt(at));
    }
    return new StoredBlock(id, file, header.limit(), header.getInt(12), crcs);
  }

  private static ByteBuffer readHeader(DiskFile file, long id) throws IOException {
    long size = file.size();
    if (size < HEADER_BYTES) {
      throw new CorruptBlockException("block " + id + " is truncated");
    }
    ByteBuffer header = ByteBuffer.allocate((int) Math.min(size, HEADER_BYTES_MAX));
    StoredBlock.readFully(id, file, header, 0);
    int length = header.getInt(12);
    long headerBytes = HEADER_BYTES + 4L * Span.chunks(length);
    boolean sane =
        header.getLong(0) == MAGIC
            && header.getLong(16) == id
            && header.getInt(24) == CHUNK_BYTES
            && length > 0
            && headerBytes <= header.position()
            && size == headerBytes + length;
    if (!sane || headerCrc(header.flip().limit((int) headerBytes)) != header.getInt(28)) {
      throw new CorruptBlockException("block " + id + " has a corrupt header");
    }
    if (header.getInt(8) != VERSION) {
      throw new IOException(
          "block %d has format version %d; this release reads version %d"
              .formatted(id, header.getInt(8), VERSION));
    }
    return header;
  }

  @Override
  boolean isKept(long id) {
    return disk.exists(path(id));
  }

  @Override
  public LongPredicate takeFound() {
    long[] ids = found.getAndSet(new long[0]);
    return id -> Arrays.binarySearch(ids, id) >= 0;
  }

  // --- Removing ---

  @Override
  public void delete(long id) throws IOException {
    staged.remove(id);
    drop(id);
  }

  private void drop(long id) throws IOException {
    if (isKept(id)) {
      disk.delete(path(id));
      count.decrementAndGet();
    }
  }

  @Override
  List<Long> kept(int shard) throws IOException {
    List<Long> ids = new ArrayList<>();
    for (String name : disk.list(directory(shard))) {
      try {
        ids.add(Long.parseUnsignedLong(name, 16));
      } catch (NumberFormatException e) {
        // Not ours: leave it to whoever put it there.
      }
    }
    return ids;
  }
}
