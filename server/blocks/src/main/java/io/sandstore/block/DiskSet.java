package io.sandstore.block;

import io.sandstore.block.BlockDisk.Access;
import io.sandstore.block.CallWatch.Kind;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.ToLongFunction;

/**
 * The stores on all disks of a node, as one (decision 139). A call waits only for a disk that has
 * or gets its block. While the node has only its data directory, calls go straight to that store.
 * Each disk does its own background work: see {@link Upkeep}. Thread-safe.
 */
public final class DiskSet implements BlockStore {

  /** Stores a block for one purpose. */
  private interface Putting {
    void put(BlockStore store, long id, ByteBuffer data, ChunkSums sums) throws IOException;
  }

  final DiskRoster roster;
  private final DiskStore data;
  private final SmallBlockRouter small;

  /** The blocks that are being stored, moved or deleted, each with the end of that. */
  private final Map<Long, CompletableFuture<Boolean>> changing = new ConcurrentHashMap<>();

  /** Opens the store in the data directory. The node attaches its other disks later. */
  public DiskSet(Host host, Disk dataDirectory, DiskStore.Opener opener, Placer placer)
      throws IOException {
    this.roster = new DiskRoster(host, dataDirectory, opener, placer);
    this.data = roster.data.store();
    this.small = new SmallBlockRouter(host, roster);
    roster.listen(small);
  }

  private boolean isSingle() {
    return !roster.hasSeveral();
  }

  // --- Space ---

  @Override
  public List<DiskStatus> disks() throws IOException {
    return isSingle() ? data.disks() : roster.active().stream().map(BlockDisk::status).toList();
  }

  private BlockPlane.Capacity capacity() throws IOException {
    List<DiskStatus> active = disks();
    return BlockDisks.capacity(active, active);
  }

  /** Returns the number of active disks, or 0 for a node that has only its data directory. */
  int disksInParallel() {
    return isSingle() ? 0 : roster.active().size();
  }

  /** Returns the id of the file system that all active disks are on; otherwise empty. */
  String fileSystem() {
    List<String> ids = roster.active().stream().map(disk -> disk.disk.id()).distinct().toList();
    return ids.size() == 1 ? ids.getFirst() : "";
  }

  /** At least 1, because a total of 0 marks a node that has not joined. */
  @Override
  public long totalBytes() throws IOException {
    return isSingle() ? data.totalBytes() : Math.max(1, capacity().totalBytes());
  }

  @Override
  public long freeBytes() throws IOException {
    return isSingle() ? data.freeBytes() : capacity().freeBytes();
  }

  @Override
  public long availableBytes() throws IOException {
    return isSingle() ? data.availableBytes() : capacity().availableBytes();
  }

  @Override
  public boolean hasRoom(long bytes) throws IOException {
    return isSingle()
        ? data.hasRoom(bytes)
        : roster.active().stream().anyMatch(disk -> disk.hasRoom(bytes));
  }

  @Override
  public boolean hasRoomForCopy(int bytes) throws IOException {
    return isSingle() ? data.hasRoomForCopy(bytes) : hasRoom(bytes);
  }

  @Override
  public String lacks() throws IOException {
    return lacks(0);
  }

  /** The log needs space in the data directory, and its small blocks on one of the disks. */
  @Override
  public String lacks(long moreBytes) throws IOException {
    String forLog = data.lacks(moreBytes);
    if (isSingle() || !forLog.isEmpty()) {
      return forLog;
    }
    String forBlocks = "";
    for (BlockDisk disk : roster.all()) {
      if (!disk.isDraining()) {
        forBlocks = small.lacks(disk);
        if (forBlocks.isEmpty()) {
          break;
        }
      }
    }
    return forBlocks;
  }

  private long sum(ToLongFunction<DiskStore> figure) {
    long sum = 0;
    for (BlockDisk disk : roster.all()) {
      sum += figure.applyAsLong(disk.store());
    }
    return sum;
  }

  @Override
  public long count() {
    return sum(DiskStore::count) + small.count();
  }

  @Override
  public long indexBytes() {
    return isSingle() ? data.indexBytes() : sum(DiskStore::indexBytes);
  }

  @Override
  public long unconverted() {
    return sum(DiskStore::unconverted);
  }

  @Override
  public boolean awaitsDisk() {
    return roster.awaitsDisk();
  }

  // --- Writing ---

  @Override
  public ChunkSums sums(Optional<ChunkSums> given, ByteBuffer bytes) {
    return data.sums(given, bytes);
  }

  @Override
  public void put(long id, ByteBuffer bytes, ChunkSums sums) throws IOException {
    store(BlockStore::put, id, bytes, sums);
  }

  @Override
  public void copy(long id, ByteBuffer bytes, ChunkSums sums) throws IOException {
    store(BlockStore::copy, id, bytes, sums);
  }

  @Override
  public void putCompacted(long id, ByteBuffer bytes, ChunkSums sums) throws IOException {
    store(BlockStore::putCompacted, id, bytes, sums);
  }

  private void store(Putting how, long id, ByteBuffer bytes, ChunkSums sums) throws IOException {
    if (isSingle()) {
      how.put(data, id, bytes, sums);
      return;
    }
    if (changing.putIfAbsent(id, new CompletableFuture<>()) != null) {
      throw new PosixException(Errno.EAGAIN, "block " + id + " is already being stored");
    }
    try {
      place(how, id, bytes, sums);
      if (data.owesBlocks() && !data.has(id)) {
        data.delete(id); // It is owed no longer.
      }
      roster.noteDuplicates(id);
    } finally {
      unlock(id);
    }
  }

  /** Stores a block durably on the first active disk that takes it, and returns that. */
  private BlockDisk place(Putting how, long id, ByteBuffer bytes, ChunkSums sums)
      throws IOException {
    List<BlockDisk> ranked = roster.rank(id, bytes.remaining());
    IOException failure = new PosixException(Errno.EAGAIN, "this node has no disk for blocks");
    ByteBuffer own = bytes.duplicate();
    for (int i = 0; i < ranked.size(); i++) {
      BlockDisk disk = ranked.get(i);
      if (i > 0 && disk.isStalled()) {
        throw new PosixException(Errno.EAGAIN, "the disks with free space do not respond");
      }
      boolean hasSubstitute = i + 1 < ranked.size() && !ranked.get(i + 1).isStalled();
      try {
        return disk.call(
            hasSubstitute ? Kind.MOVABLE_WRITE : Kind.WRITE,
            store -> {
              how.put(store, id, own.duplicate(), sums);
              return disk;
            });
      } catch (IOException e) {
        // ENOSPC is final for a client, so it counts only if every disk reports it.
        failure = i == 0 || isFull(failure) ? e : failure;
      }
    }
    throw failure;
  }

  private static boolean isFull(IOException e) {
    return e instanceof PosixException posix && posix.errno() == Errno.ENOSPC;
  }

  /**
   * Copies a block to an active disk, and reads it back. Call this within {@link #locked}.
   *
   * @return false also if that disk is the source, whose drain was just canceled
   */
  boolean copyVerified(long id, ByteBuffer bytes, BlockDisk source) throws IOException {
    BlockDisk target = place(BlockStore::copy, id, bytes, sums(Optional.empty(), bytes));
    return !target.equals(source) && target.call(Kind.READ, store -> store.scrub(id));
  }

  /** Runs a change of a block after the one in flight, and excludes others meanwhile. */
  <T> T locked(long id, IoCall<T> change) throws IOException {
    CompletableFuture<Boolean> own = new CompletableFuture<>();
    for (CompletableFuture<Boolean> other; (other = changing.putIfAbsent(id, own)) != null; ) {
      other.join();
    }
    try {
      return change.run();
    } finally {
      unlock(id);
    }
  }

  private void unlock(long id) {
    Objects.requireNonNull(changing.remove(id)).complete(true);
  }

  @Override
  public void makeDurable(long id) throws IOException {
    if (isSingle()) {
      data.makeDurable(id);
      return;
    }
    if (small.get(id) != null) {
      small.force();
    }
    onHolder(
        id,
        disk ->
            disk.call(
                Kind.WRITE,
                store -> {
                  if (roster.holders(id).size() > 1 && !store.verify(id)) {
                    throw new CorruptBlockException("a copy of block " + id + " is corrupt");
                  }
                  store.makeDurable(id);
                  return true;
                }));
  }

  /** Throws if a disk that has the block is stalled. Its collector then deletes it later. */
  @Override
  public void delete(long id) throws IOException {
    if (isSingle()) {
      data.delete(id);
      return;
    }
    locked(
        id,
        () -> {
          small.remove(id);
          if (data.owesBlocks()) {
            data.delete(id);
          }
          for (BlockDisk disk : roster.holders(id)) {
            if (disk.isStalled()) {
              throw new PosixException(Errno.EAGAIN, "disk " + disk.id + " does not respond");
            }
            deleteOn(disk, id);
          }
          return true;
        });
  }

  static void deleteOn(BlockDisk disk, long id) throws IOException {
    disk.call(
        Kind.UPKEEP,
        store -> {
          store.delete(id);
          return true;
        });
  }

  // --- Reading ---

  private interface OnDisk<T> {
    T on(BlockDisk disk) throws IOException;
  }

  /** Tries each disk that has a block, including one to which it moves meanwhile. */
  private <T> T onHolder(long id, OnDisk<T> access) throws IOException {
    IOException failure = null;
    List<BlockDisk> tried = new ArrayList<>(1);
    while (true) {
      List<BlockDisk> holders = roster.holders(id);
      holders.removeAll(tried);
      if (holders.isEmpty()) {
        throw failure != null
            ? failure
            : new PosixException(Errno.ENOENT, "block " + id + " is not on this node");
      }
      BlockDisk disk = holders.getFirst();
      tried.add(disk);
      try {
        return access.on(disk);
      } catch (IOException e) {
        failure = disk.hasLeft() ? failure : e;
      }
    }
  }

  private <T> T reading(long id, Access<T> access) throws IOException {
    return onHolder(id, disk -> disk.call(Kind.READ, access));
  }

  @Override
  public BufferPool.Lease read(long id, int offset, int length) throws IOException {
    if (isSingle()) {
      return data.read(id, offset, length);
    }
    byte[] staged = small.get(id);
    if (staged != null) {
      Span.of(id, offset, length, staged.length);
      return new BufferPool.Lease(ByteBuffer.wrap(staged, offset, length).slice(), () -> {});
    }
    return reading(id, store -> store.read(id, offset, length));
  }

  @Override
  public Chunks find(long id, int offset, int length) throws IOException {
    if (isSingle()) {
      return data.find(id, offset, length);
    }
    return onHolder(
        id,
        disk ->
            disk.call(
                Kind.READ,
                store -> LoadedChunks.of(id, offset, store.find(id, offset, length), disk)));
  }

  @Override
  public Chunks locate(long id, int offset, int length) throws IOException {
    return isSingle()
        ? data.find(id, offset, length)
        : reading(id, store -> store.find(id, offset, length));
  }

  /** Returns true if a copy passes a check. Throws if none does and one cannot be checked. */
  private boolean anyPasses(long id, Access<Boolean> check) throws IOException {
    if (isSingle()) {
      return check.on(data);
    }
    try {
      return small.get(id) != null
          || reading(
              id,
              store -> {
                if (!check.on(store)) {
                  throw new CorruptBlockException("block " + id + " is corrupt");
                }
                return true;
              });
    } catch (CorruptBlockException e) {
      return false;
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return false;
    }
  }

  @Override
  public boolean verify(long id) throws IOException {
    return anyPasses(id, store -> store.verify(id));
  }

  @Override
  public boolean scrub(long id) throws IOException {
    return anyPasses(id, store -> store.scrub(id));
  }

  @Override
  public void requireDecodable(long id) throws IOException {
    anyPasses(
        id,
        store -> {
          store.requireDecodable(id);
          return true;
        });
  }

  @Override
  public boolean has(long id) {
    return isSingle() ? data.has(id) : small.get(id) != null || !roster.holders(id).isEmpty();
  }

  @Override
  public boolean isStaged(long id) {
    return (!isSingle() && small.get(id) != null) || data.isStaged(id);
  }

  @Override
  public LongPredicate takeFound() {
    return data.takeFound();
  }

  /** Waits for every disk. Only audits list a whole node. */
  @Override
  public List<Long> shard(int shard) throws IOException {
    Set<Long> ids = new TreeSet<>();
    small.ids().stream().filter(id -> (id & 0xff) == shard).forEach(ids::add);
    for (BlockDisk disk : roster.all()) {
      ids.addAll(disk.store().shard(shard));
    }
    return new ArrayList<>(ids);
  }

  // --- The log ---

  @Override
  public void stage(long block, byte[] bytes) {
    if (isSingle()) {
      data.stage(block, bytes);
    } else {
      small.stage(block, bytes);
    }
  }

  @Override
  public void writeStaged() throws IOException {
    if (isSingle()) {
      data.writeStaged();
    } else {
      small.route();
    }
  }

  @Override
  public void force() throws IOException {
    if (isSingle()) {
      data.force();
    } else {
      small.force();
    }
  }

  @Override
  public long roomToStage() {
    return data.roomToStage();
  }

  @Override
  public boolean waitsForRoom() {
    return data.waitsForRoom();
  }

  @Override
  public boolean owesBlocks() {
    return data.owesBlocks();
  }

  @Override
  public void listen(Consumer<List<Long>> release, Runnable restored) {
    data.listen(release, restored);
  }

  @Override
  public void release(List<Long> blocks) {
    data.release(blocks);
  }

  @Override
  public void restored() {
    data.restored();
  }

  @Override
  public void close() throws IOException {
    roster.close();
    data.close();
  }
}
