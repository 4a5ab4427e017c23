package io.sandstore.block;

import io.sandstore.component.BlockCodec;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;

/**
 * Stores each block in a file that is named by its id, after a {@link BlockHeader}. Thread-safe. A
 * failed fsync halts the process.
 */
public final class FileBlockStore extends DiskBlockStore {

  public static final int VERSION = BlockHeader.VERSION_PLAIN;
  private static final String DIRECTORY = "blocks";
  private static final HexFormat HEX = HexFormat.of();

  // Of the small blocks from the log that may wait in memory.
  private static final int DEFERRED_BYTES_MAX = 4 << 20;
  private static final int DEFERRED_BLOCKS_MAX = 2048;

  /** The collector calls {@link #tidy} after every release, which may be after every command. */
  private static final Duration TIDY_PAUSE = Duration.ofMillis(500);

  private final AtomicLong count = new AtomicLong();
  private final ReentrantLock deleting = new ReentrantLock();

  /** Ids of the blocks that were here at the start, in order, until somebody takes them. */
  private final AtomicReference<long[]> found;

  private Deadline nextTidy;

  /**
   * Looks what is there.
   *
   * @param reserveBytes no block is taken when less than this would be free: the log needs it
   */
  public FileBlockStore(Host host, Disk disk, long reserveBytes) throws IOException {
    this(host, disk, reserveBytes, Optional.empty());
  }

  /** Opens a store that encodes its blocks if a codec is given. */
  public FileBlockStore(Host host, Disk disk, long reserveBytes, Optional<BlockCodec> codec)
      throws IOException {
    super(host, disk, reserveBytes, codec);
    this.nextTidy = host.clock().deadline(Duration.ZERO);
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
  void store(long id, Payload payload, Purpose purpose) throws IOException {
    // Only a quarter of the reserve: at half of it, the node rejects new files.
    boolean moves = purpose == Purpose.COMPACTED;
    boolean hasFiles = moves ? reserve.hasFilesToLend() : reserve.hasFiles();
    if ((moves ? reserve.forMoves(4) : reserve.beyond()) < payload.length() || !hasFiles) {
      throw new NoRoomException("no space left");
    }
    drop(id);
    write(id, payload, true);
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

  private void write(long id, Payload payload, boolean durable) throws IOException {
    String path = path(id);
    try (DiskFile file = disk.open(path, true)) {
      ByteBuffer header = BlockHeader.of(id, payload);
      int headerBytes = header.remaining();
      file.write(header, 0);
      file.write(payload.data().duplicate(), headerBytes);
      long end = (long) headerBytes + payload.length();
      if (!durable && file.size() > end) {
        file.truncate(end); // A replayed block may be encoded with other options than before.
      }
      if (durable) {
        force(file, path);
      }
    } catch (IOException e) {
      keptIds.remove(id);
      disk.delete(path);
      throw e;
    }
    keptIds.add(id);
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

  // --- Small blocks from the log ---

  /** Leaves them to {@link #tidy} if it keeps up, because the next command waits for the caller. */
  @Override
  public void writeStaged() throws IOException {
    if (staged.waitsForRoom() || !reserve.leaves(DEFERRED_BYTES_MAX, DEFERRED_BLOCKS_MAX)) {
      staged.write(1, this::writeSmall);
    } else {
      staged.writeWhile(
          () -> staged.bytes() > DEFERRED_BYTES_MAX || staged.count() > DEFERRED_BLOCKS_MAX,
          this::writeSmall);
    }
  }

  @Override
  public void tidy() throws IOException {
    if (nextTidy.passed()) {
      nextTidy = host.clock().deadline(TIDY_PAUSE);
      AtomicInteger left = new AtomicInteger(staged.count()); // More may arrive all the time.
      staged.writeWhile(() -> left.getAndDecrement() > 0, this::writeSmall);
    }
  }

  @Override
  public void writeSmall(Map<Long, byte[]> blocks) throws IOException {
    for (Map.Entry<Long, byte[]> block : blocks.entrySet()) {
      writeSmall(block.getKey(), block.getValue());
    }
  }

  /**
   * Also what is there, as most of what a replayed log gives: a force that failed may be why it is
   * replayed, and then the system takes for clean what never came to the disk.
   */
  private void writeSmall(long id, byte[] data) throws IOException {
    boolean there = isKept(id);
    write(id, encoder.encode(data), false);
    count.addAndGet(there ? 0 : 1);
  }

  @Override
  public void force() throws IOException {
    staged.write(1, this::writeSmall);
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
    long size = file.size();
    ByteBuffer start = ByteBuffer.allocate((int) Math.min(size, BlockHeader.BYTES_MAX));
    StoredBlock.readFully(id, file, start, 0);
    StoredBlock block = BlockHeader.parse(id, file, start.flip());
    if (size != block.position() + block.length()) {
      throw new CorruptBlockException("block " + id + " has a corrupt header");
    }
    return block;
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
    keptIds.remove(id);
    drop(id);
  }

  private void drop(long id) throws IOException {
    if (!isKept(id)) {
      return; // Keeps new blocks from waiting for the lock.
    }
    deleting.lock();
    try {
      if (isKept(id)) {
        disk.delete(path(id));
        count.decrementAndGet();
      }
    } finally {
      deleting.unlock();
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
