package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.replication.BackgroundBudget;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * Serves the blocks of a node that changes from files to segments (decision 79). It writes to
 * segments, reads from both, and moves the files in {@link #tidy}. Each block is durable in at
 * least one of the stores at all times. Thread-safe.
 */
public final class ConvertingBlockStore implements DiskStore {

  private final SegmentBlockStore segments;
  private final FileBlockStore files;
  private final FileMover mover;

  /** The two stores have different cursors, so a scan ends in the way in which it started. */
  private volatile boolean scansShards;

  private interface Access<T> {
    T on(DiskStore store) throws IOException;
  }

  private ConvertingBlockStore(SegmentBlockStore segments, FileBlockStore files) {
    this.segments = segments;
    this.files = files;
    this.mover = new FileMover(segments.host, files, segments);
  }

  /** Returns the segments together with the block files on their disk, if there are any. */
  public static DiskStore over(SegmentBlockStore segments) throws IOException {
    FileBlockStore files = new FileBlockStore(segments.host, segments.disk, 0, segments.codec);
    var _ = files.takeFound(); // Frees the list, which the move would make wrong.
    return files.count() == 0 ? segments : new ConvertingBlockStore(segments, files);
  }

  /** A block only moves into segments, so a second look there finds one that was in between. */
  private <T> T inEither(long id, Access<T> access) throws IOException {
    if (!mover.isDone() && !segments.has(id)) {
      try {
        return access.on(files);
      } catch (IOException e) {
        if (!segments.has(id)) {
          throw e;
        }
      }
    }
    return access.on(segments);
  }

  @Override
  public BufferPool.Lease read(long id, int offset, int length) throws IOException {
    return inEither(id, store -> store.read(id, offset, length));
  }

  @Override
  public Chunks find(long id, int offset, int length) throws IOException {
    return inEither(id, store -> store.find(id, offset, length));
  }

  @Override
  public void makeDurable(long id) throws IOException {
    inEither(
        id,
        store -> {
          store.makeDurable(id);
          return store;
        });
  }

  @Override
  public boolean verify(long id) throws IOException {
    return (!mover.isDone() && !segments.has(id) && files.verify(id)) || segments.verify(id);
  }

  @Override
  public boolean scrub(long id) throws IOException {
    return (!mover.isDone() && !segments.has(id) && files.scrub(id)) || segments.scrub(id);
  }

  @Override
  public void requireDecodable(long id) throws IOException {
    if (!mover.isDone() && !segments.has(id)) {
      files.requireDecodable(id);
    }
    segments.requireDecodable(id);
  }

  @Override
  public boolean has(long id) {
    return segments.has(id) || (!mover.isDone() && files.has(id)) || segments.has(id);
  }

  @Override
  public void indexBlocks() throws IOException {
    files.indexBlocks();
  }

  @Override
  public boolean holds(long id) {
    return files.holds(id) || segments.holds(id);
  }

  @Override
  public int length(long id) throws IOException {
    return inEither(id, store -> store.length(id));
  }

  @Override
  public void delete(long id) throws IOException {
    if (!mover.isDone()) {
      mover.deleteFile(id);
    }
    segments.delete(id);
  }

  @Override
  public List<Long> shard(int shard) throws IOException {
    Set<Long> ids = new TreeSet<>(files.shard(shard));
    ids.addAll(segments.shard(shard));
    return new ArrayList<>(ids);
  }

  @Override
  public Slice slice(long cursor, long end) throws IOException {
    if (cursor == 0) {
      scansShards = !mover.isDone();
    }
    return scansShards ? DiskStore.super.slice(cursor, end) : segments.slice(cursor, end);
  }

  /** Counts a block twice while it is in both stores. */
  @Override
  public long count() {
    return files.count() + segments.count();
  }

  @Override
  public long unconverted() {
    return files.count();
  }

  @Override
  public void whenCorrupt(LongConsumer repair) {
    mover.whenCorrupt(repair);
  }

  @Override
  public void useBudget(BackgroundBudget budget) {
    segments.useBudget(budget);
    mover.useBudget(budget);
  }

  @Override
  public void tidy() throws IOException {
    segments.tidy();
    mover.step();
  }

  // --- The rest concerns only the segments ---

  @Override
  public void listen(Consumer<List<Long>> release, Runnable restored) {
    segments.listen(release, restored);
  }

  @Override
  public void whenFull(Reclaimer reclaimer) {
    segments.whenFull(reclaimer);
  }

  @Override
  public void release(List<Long> blocks) {
    segments.release(blocks);
  }

  @Override
  public void restored() {
    segments.restored();
  }

  @Override
  public void stage(long block, byte[] data) {
    segments.stage(block, data);
  }

  @Override
  public void writeStaged() throws IOException {
    segments.writeStaged();
  }

  @Override
  public void writeSmall(Map<Long, byte[]> blocks) throws IOException {
    segments.writeSmall(blocks);
  }

  @Override
  public long roomToStage() {
    return segments.roomToStage();
  }

  @Override
  public void force() throws IOException {
    segments.force();
  }

  @Override
  public long freeBytes() throws IOException {
    return segments.freeBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    return segments.totalBytes();
  }

  @Override
  public long availableBytes() throws IOException {
    return segments.availableBytes();
  }

  @Override
  public boolean hasRoom(long bytes) throws IOException {
    return segments.hasRoom(bytes);
  }

  @Override
  public boolean hasRoomForCopy(int bytes) throws IOException {
    return segments.hasRoomForCopy(bytes);
  }

  @Override
  public String lacks() throws IOException {
    return segments.lacks();
  }

  @Override
  public String lacks(long moreBytes) throws IOException {
    return segments.lacks(moreBytes);
  }

  @Override
  public long indexBytes() {
    return segments.indexBytes();
  }

  @Override
  public ChunkSums sums(Optional<ChunkSums> given, ByteBuffer data) {
    return segments.sums(given, data);
  }

  @Override
  public void put(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    segments.put(id, data, sums);
  }

  @Override
  public void copy(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    segments.copy(id, data, sums);
  }

  @Override
  public void putCompacted(long id, ByteBuffer data, ChunkSums sums) throws IOException {
    segments.putCompacted(id, data, sums);
  }

  @Override
  public boolean waitsForRoom() {
    return segments.waitsForRoom();
  }

  @Override
  public boolean owesBlocks() {
    return segments.owesBlocks();
  }

  @Override
  public boolean isStaged(long id) {
    return segments.isStaged(id);
  }
}
