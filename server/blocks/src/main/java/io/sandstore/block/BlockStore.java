package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.FileRegion;
import io.sandstore.host.Frame;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockSink;
import io.sandstore.wire.DiskStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * What keeps the blocks of one member. A block is immutable and has the checksums of its chunks,
 * which came with it and go with it. Thread-safe.
 */
public interface BlockStore extends BlockSink {

  /** What one checksum is of; the last chunk of a block may be shorter. */
  int CHUNK_BYTES = ChunkSums.CHUNK_BYTES;

  /**
   * Inodes that no block takes, so that the log, snapshots and what is applied have some. A few
   * commands may be under way after the last was admitted.
   */
  int RESERVE_FILES = 256;

  /** What is kept in memory while there is no room on the disk. */
  int STAGED_BYTES_MAX = 16 << 20;

  /** Tells what to do with garbage, and after the namespace came from a snapshot. */
  void listen(Consumer<List<Long>> release, Runnable restored);

  /** Deletes garbage on demand. */
  interface Reclaimer {
    /** Returns false if there was none. */
    boolean deleteSome() throws IOException;
  }

  /** Sets what a store may call before it rejects a block for lack of space. */
  default void whenFull(Reclaimer reclaimer) {}

  /** Sets the receiver of blocks that the store's own background work finds corrupt. */
  default void whenCorrupt(LongConsumer repair) {}

  /** Sets the budget from which {@link #tidy} takes its turns. */
  default void useBudget(BackgroundBudget budget) {}

  /** Returns the number of blocks that are still in the format of the previous profile. */
  default long unconverted() {
    return 0;
  }

  /** Blocks that are here. */
  long count();

  long freeBytes() throws IOException;

  long totalBytes() throws IOException;

  /** Of those that are free: beyond the reserve. */
  long availableBytes() throws IOException;

  /** True if there is room for data beyond the reserve. */
  boolean hasRoom(long bytes) throws IOException;

  /** Returns false if {@link #copy} is sure to find no room for a block of this size. */
  default boolean hasRoomForCopy(int bytes) throws IOException {
    return hasRoom(bytes);
  }

  /**
   * What is too little to take a command that adds something: half the reserve is for those that
   * were taken already. Empty: nothing.
   */
  String lacks() throws IOException;

  /** Returns what {@link #lacks()} would after this many more bytes were written to the disk. */
  default String lacks(long moreBytes) throws IOException {
    return lacks();
  }

  /** Returns the disks that take blocks. A store without several counts as one disk. */
  default List<DiskStatus> disks() throws IOException {
    return List.of(
        DiskStatus.newBuilder()
            .setId(BlockDisks.DATA)
            .setState(DiskStatus.State.ACTIVE)
            .setTotalBytes(totalBytes())
            .setFreeBytes(freeBytes())
            .setAvailableBytes(availableBytes())
            .build());
  }

  /** Returns true if a block that is not here may be on a disk that is expected to return. */
  default boolean awaitsDisk() {
    return false;
  }

  /** Returns the heap usage of the index of local blocks, or 0 if it is not tracked. */
  default long indexBytes() {
    return 0;
  }

  /**
   * The checksums that are kept with data that came: the sender's, or new ones if it made none or
   * of other chunks.
   */
  ChunkSums sums(Optional<ChunkSums> given, ByteBuffer data);

  /**
   * Stores a block, durably where the store is, in place of a damaged one if there is one.
   *
   * @param sums of the data, which was checked by them when it came; a reader checks it by them
   * @throws io.sandstore.rpc.PosixException ENOSPC if there is no room
   */
  void put(long id, ByteBuffer data, ChunkSums sums) throws IOException;

  /**
   * Likewise, of a block that files refer to and other members have: it may lie in room that is
   * kept free of new ones, as it does there.
   */
  void copy(long id, ByteBuffer data, ChunkSums sums) throws IOException;

  /** Like {@link #put}, for a block that replaces larger ones: it may use a part of the reserve. */
  default void putCompacted(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    put(id, data, sums);
  }

  /** Makes sure of a block that is here whole, as if it had just been put. */
  void makeDurable(long id) throws IOException;

  /** True if blocks wait in memory for room, or are not even there. */
  boolean waitsForRoom();

  /** True if some block came with the log and had to be let go. */
  boolean owesBlocks();

  /**
   * Reads a part of a block and checks it.
   *
   * @return the bytes, to be released by the caller
   * @throws io.sandstore.rpc.PosixException ENOENT if the block is not here
   * @throws CorruptBlockException if it is damaged
   */
  BufferPool.Lease read(long id, int offset, int length) throws IOException;

  /**
   * Whole chunks of a block as they are kept, for a reader who checks them: a part of a file, or
   * else bytes in memory.
   *
   * @param crcs of each chunk
   */
  record Chunks(@Nullable FileRegion region, BufferPool.Lease bytes, List<Integer> crcs)
      implements AutoCloseable {

    static Chunks onDisk(FileRegion region, List<Integer> crcs) {
      return new Chunks(region, new BufferPool.Lease(Frame.NO_PAYLOAD, () -> {}), crcs);
    }

    static Chunks inMemory(BufferPool.Lease bytes, List<Integer> crcs) {
      return new Chunks(null, bytes, crcs);
    }

    int length() {
      return region == null ? bytes.buffer().remaining() : region.length();
    }

    @Override
    public void close() throws IOException {
      bytes.close();
      if (region != null) {
        region.file().close();
      }
    }
  }

  /**
   * Finds a part of a block without looking at it; to be closed by the caller.
   *
   * @throws io.sandstore.rpc.PosixException ENOENT if it is not here, or only staged
   * @throws CorruptBlockException if what describes it is damaged
   */
  Chunks find(long id, int offset, int length) throws IOException;

  /** Like {@link #find}, for a caller that needs only the checksums and the length. */
  default Chunks locate(long id, int offset, int length) throws IOException {
    return find(id, offset, length);
  }

  /** True if the block is here and every byte of it is as it was written. */
  boolean verify(long id) throws IOException;

  /**
   * Decodes all of an intact block if it is encoded, which {@link #verify} does not.
   *
   * @throws IOException if the codec fails, or returns other bytes than the original
   */
  default void requireDecodable(long id) throws IOException {}

  /**
   * Like {@link #verify}, but bypasses the page cache. A block that fails also fails {@link
   * #verify} until it is replaced, even if the cache has intact bytes.
   */
  default boolean scrub(long id) throws IOException {
    return verify(id);
  }

  /** True if the block came with the log and is not yet where {@link #find} looks. */
  boolean isStaged(long id);

  /** True if a block that is here needs no disk to be read. */
  default boolean isInMemory(long id) {
    return isStaged(id);
  }

  /** True if something is here under that id, whatever is in it. */
  boolean has(long id);

  /**
   * True of those that were here when the store was opened, as far as that is known without asking
   * the disk for each of them. To be taken once, for a look at all of them.
   */
  default LongPredicate takeFound() {
    return id -> false;
  }

  void delete(long id) throws IOException;

  /** Does a part of the store's background work; called at least every second. */
  default void tidy() throws IOException {}

  /**
   * Ids of the blocks in one of 256 shards: the lowest byte of an id is its shard. With those that
   * came with the log and had to be let go: they are owed until they are deleted, or here.
   */
  List<Long> shard(int shard) throws IOException;

  /** Releases the store's resources. No data depends on it. */
  default void close() throws IOException {}

  /** The size of a slice in a store that can list its blocks in order. */
  int SLICE_BLOCKS = 1024;

  /** Some blocks, and the cursor of the next slice, or 0 after the last. */
  record Slice(List<Long> blocks, long next) {}

  /**
   * Lists a part of the blocks; by default, a shard.
   *
   * @param cursor 0 for the first part
   * @param end blocks from this id on may be left out
   */
  default Slice slice(long cursor, long end) throws IOException {
    return new Slice(shard((int) (cursor & 0xff)), (cursor + 1) & 0xff);
  }
}
