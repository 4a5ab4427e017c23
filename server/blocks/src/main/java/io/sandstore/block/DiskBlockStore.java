package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/** Blocks on a disk, and small ones in memory that are on their way there. */
abstract class DiskBlockStore extends CommonBlockStore {

  private static final int READ_ATTEMPTS = 4;

  final Disk disk;
  final Reserve reserve;
  final StagedBlocks staged;

  /** Blocks that failed a scrub. Their cached bytes prove nothing. */
  private final Set<Long> failedScrub = ConcurrentHashMap.newKeySet();

  DiskBlockStore(Host host, Disk disk, long reserveBytes) {
    super(host);
    this.disk = disk;
    this.reserve = new Reserve(host.clock(), disk, reserveBytes);
    this.staged = new StagedBlocks(host.clock());
  }

  /** Finds a block on the disk; to be closed by the caller. */
  abstract Optional<StoredBlock> open(long id) throws IOException;

  /** Like {@link #open}, but the block's header and data are read from the device. */
  abstract Optional<StoredBlock> openUncached(long id) throws IOException;

  /** True if something is on the disk under that id. */
  abstract boolean isKept(long id);

  /** Ids of what is on the disk, by their lowest byte; to be added to. */
  abstract List<Long> kept(int shard) throws IOException;

  @Override
  public final long totalBytes() throws IOException {
    return disk.totalBytes();
  }

  @Override
  public final String lacks() throws IOException {
    return lacks(0);
  }

  @Override
  public final String lacks(long moreBytes) throws IOException {
    String lacks = reserve.lacks(moreBytes);
    return lacks.isEmpty() ? staged.waiting() : lacks;
  }

  @Override
  public final void stage(long block, byte[] data) {
    staged.add(block, data);
  }

  /** The disk may be full by the time they come: then only memory keeps them readable. */
  @Override
  public final long roomToStage() {
    return STAGED_BYTES_MAX - staged.bytes();
  }

  @Override
  public final boolean waitsForRoom() {
    return staged.waitsForRoom();
  }

  @Override
  public final boolean owesBlocks() {
    return staged.owes();
  }

  @Override
  public final boolean isStaged(long id) {
    return staged.has(id);
  }

  @Override
  public final boolean has(long id) {
    return isStaged(id) || isKept(id);
  }

  @Override
  public final List<Long> shard(int shard) throws IOException {
    List<Long> ids = kept(shard);
    for (long id : staged.ids()) {
      if ((id & 0xff) == shard && !isKept(id)) {
        ids.add(id);
      }
    }
    return ids;
  }

  private StoredBlock require(long id) throws IOException {
    return open(id)
        .orElseThrow(
            () -> new PosixException(Errno.ENOENT, "block " + id + " is not on this node"));
  }

  @Override
  public final BufferPool.Lease read(long id, int offset, int length) throws IOException {
    byte[] small = staged.get(id);
    if (small != null) {
      Span.of(id, offset, length, small.length);
      return new BufferPool.Lease(ByteBuffer.wrap(small, offset, length).slice(), () -> {});
    }
    try (StoredBlock block = require(id)) {
      return block.read(host, offset, length);
    }
  }

  @Override
  public final Chunks find(long id, int offset, int length) throws IOException {
    StoredBlock block = require(id);
    try {
      return block.find(offset, length);
    } catch (IOException | RuntimeException e) {
      block.close();
      throw e;
    }
  }

  @Override
  public final boolean verify(long id) throws IOException {
    return isStaged(id) || isWhole(id);
  }

  @Override
  public final boolean scrub(long id) throws IOException {
    return isStaged(id) || isWhole(id, _ -> true, true);
  }

  @Override
  final boolean isWhole(long id) throws IOException {
    return isWhole(id, bytes -> true);
  }

  /** An error of the disk may pass: a block is not given up for one. */
  final boolean isWhole(long id, Predicate<ByteBuffer> expected) throws IOException {
    return isWhole(id, expected, failedScrub.contains(id));
  }

  private boolean isWhole(long id, Predicate<ByteBuffer> expected, boolean uncached)
      throws IOException {
    boolean whole = false;
    for (int i = 0; i < READ_ATTEMPTS && !whole && isKept(id); i++) {
      whole = looksWhole(id, expected, uncached);
    }
    if (uncached && (whole || !isKept(id))) {
      failedScrub.remove(id);
    } else if (uncached) {
      failedScrub.add(id);
    }
    return whole;
  }

  private boolean looksWhole(long id, Predicate<ByteBuffer> expected, boolean uncached)
      throws IOException {
    try {
      Optional<StoredBlock> found = uncached ? openUncached(id) : open(id);
      if (found.isEmpty()) {
        return false;
      }
      try (StoredBlock block = found.get();
          BufferPool.Lease bytes = block.read(host, 0, block.length())) {
        return expected.test(bytes.buffer());
      }
    } catch (CorruptBlockException e) {
      return false;
    }
  }
}
