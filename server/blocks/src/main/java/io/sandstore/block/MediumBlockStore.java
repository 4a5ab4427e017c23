package io.sandstore.block;

import io.sandstore.component.BlockCodec;
import io.sandstore.component.BlockMedium;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;

/**
 * Stores blocks in a {@link BlockMedium}, each with a {@link BlockHeader}. Thread-safe. A failed
 * sync halts the process.
 */
public final class MediumBlockStore extends DiskBlockStore {

  /** Bounds the heap for blocks that are joined with their headers. */
  static final int COPIED_BYTES_MAX = 16 << 20;

  private final GuardedMedium medium;
  private final long reserveBytes;
  private final Semaphore copies = new Semaphore(COPIED_BYTES_MAX, true);

  /** Opens a store without a codec. */
  public MediumBlockStore(Host host, Disk disk, long reserveBytes, BlockMedium medium)
      throws IOException {
    this(host, disk, reserveBytes, medium, Optional.empty());
  }

  /**
   * Counts the medium's blocks.
   *
   * @param disk the node's data directory
   * @param reserveBytes space that new blocks leave free in the medium, which may share that disk
   */
  public MediumBlockStore(
      Host host, Disk disk, long reserveBytes, BlockMedium medium, Optional<BlockCodec> codec)
      throws IOException {
    super(host, disk, reserveBytes, codec);
    this.medium = new GuardedMedium(host, medium, faults);
    this.reserveBytes = reserveBytes;
    disk.forceAll(); // No sync of this process covers what a killed one wrote.
  }

  @Override
  public long count() {
    return medium.count();
  }

  @Override
  public long totalBytes() throws IOException {
    return medium.space().totalBytes();
  }

  @Override
  public long freeBytes() throws IOException {
    return medium.space().freeBytes();
  }

  @Override
  public long availableBytes() throws IOException {
    return reserve.hasFiles() ? Math.max(0, freeBytes() - reserveBytes) : 0;
  }

  @Override
  public boolean hasRoom(long bytes) throws IOException {
    return freeBytes() - reserveBytes >= bytes && reserve.hasFiles();
  }

  /** Compaction may use a quarter of the reserve, and the space that the node's limits withhold. */
  private boolean hasRoomToCompact(long bytes) throws IOException {
    return freeBytes() - reserveBytes / 4 * 3 + disk.withheldBytes() >= bytes
        && reserve.hasFilesToLend();
  }

  @Override
  void store(long id, Payload payload, Purpose purpose) throws IOException {
    int bytes = payload.length();
    if (!(purpose == Purpose.COMPACTED ? hasRoomToCompact(bytes) : hasRoom(bytes))) {
      throw new NoRoomException("no space left");
    }
    copies.acquireUninterruptibly(bytes);
    try {
      write(id, payload);
    } finally {
      copies.release(bytes);
    }
    medium.sync();
    staged.arrived(id);
  }

  private void write(long id, Payload payload) throws IOException {
    ByteBuffer header = BlockHeader.of(id, payload);
    ByteBuffer block = ByteBuffer.allocate(header.remaining() + payload.length());
    medium.write(id, block.put(header).put(payload.data().duplicate()).flip());
    keptIds.add(id);
  }

  /** Writes the block again: a sync does not cover what an earlier process wrote. */
  @Override
  public void makeDurable(long id) throws IOException {
    Optional<StoredBlock> found = open(id);
    if (found.isEmpty()) {
      throw new CorruptBlockException("block " + id + " is no longer on this node");
    }
    write(id, found.get().payload(host));
    medium.sync();
  }

  /** Also writes the blocks that exist, for the same reason as {@link #makeDurable}. */
  @Override
  public void writeStaged() throws IOException {
    staged.write(1, this::writeSmall);
  }

  @Override
  public void writeSmall(Map<Long, byte[]> blocks) throws IOException {
    for (Map.Entry<Long, byte[]> block : blocks.entrySet()) {
      write(block.getKey(), encoder.encode(block.getValue()));
    }
  }

  @Override
  public void force() throws IOException {
    writeStaged();
    staged.requireNone(this::has);
    medium.sync();
  }

  @Override
  Optional<StoredBlock> open(long id) throws IOException {
    ByteBuffer start = ByteBuffer.allocate(BlockHeader.BYTES_MAX);
    try {
      if (medium.read(id, 0, start) < 0) {
        return Optional.empty();
      }
    } catch (ComponentException | NoRoomException e) {
      throw e; // Neither a faulty jar nor a lack of descriptors says anything about the block.
    } catch (IOException e) {
      throw new CorruptBlockException(
          "cannot read block " + id + " on this node: " + e.getMessage());
    }
    return Optional.of(BlockHeader.parse(id, medium.file(id), start.flip()));
  }

  /** A medium cannot be told to bypass its caches. */
  @Override
  Optional<StoredBlock> openUncached(long id) throws IOException {
    return open(id);
  }

  @Override
  boolean isKept(long id) {
    return medium.has(id);
  }

  @Override
  public void delete(long id) throws IOException {
    staged.remove(id);
    medium.delete(id);
    keptIds.remove(id);
  }

  @Override
  public Slice slice(long cursor, long end) throws IOException {
    long[] page = medium.list(Math.max(0, cursor - 1));
    List<Long> ids = new ArrayList<>(Arrays.stream(page).boxed().toList());
    if (page.length > 0 && ids.getLast() < end - 1) {
      return new Slice(ids, ids.getLast() + 1);
    }
    ids.addAll(staged.ids());
    return new Slice(ids, 0);
  }

  @Override
  List<Long> kept(int shard) throws IOException {
    List<Long> ids = new ArrayList<>();
    for (long[] page = medium.list(0); page.length > 0; page = medium.list(page[page.length - 1])) {
      Arrays.stream(page).filter(id -> (id & 0xff) == shard).forEach(ids::add);
    }
    return ids;
  }

  @Override
  public void close() throws IOException {
    medium.close();
  }
}
