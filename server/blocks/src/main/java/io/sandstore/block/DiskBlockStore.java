package io.sandstore.block;

import io.sandstore.component.BlockCodec;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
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

/** Blocks on a disk, and small ones in memory that are on their way there. */
abstract class DiskBlockStore extends CommonBlockStore implements DiskStore {

  private static final int READ_ATTEMPTS = 4;

  final Disk disk;
  final Reserve reserve;
  final StagedBlocks staged;
  final Optional<BlockCodec> codec;
  final BlockEncoder encoder;
  final ThrottledWarning faults;
  final KeptIds keptIds = new KeptIds();

  /** Blocks that failed a scrub. Their cached bytes prove nothing. */
  private final Set<Long> failedScrub = ConcurrentHashMap.newKeySet();

  DiskBlockStore(Host host, Disk disk, long reserveBytes, Optional<BlockCodec> codec) {
    super(host);
    this.disk = disk;
    this.reserve = new Reserve(host.clock(), disk, reserveBytes);
    this.staged = new StagedBlocks(host.clock());
    this.codec = codec;
    this.faults = new ThrottledWarning(host.clock());
    this.encoder = new BlockEncoder(codec, host.telemetry(), faults);
  }

  @Override
  final void store(long id, ByteBuffer data, ChunkSums sums, Purpose purpose) throws IOException {
    encoder.write(data, sums, payload -> store(id, payload, purpose));
  }

  /** Stores a block durably, replacing a corrupt one. Calls for one id do not overlap. */
  abstract void store(long id, Payload payload, Purpose purpose) throws IOException;

  /** Finds a block on the disk; to be closed by the caller. */
  abstract Optional<StoredBlock> open(long id) throws IOException;

  /** Like {@link #open}, but the block's header and data are read from the device. */
  abstract Optional<StoredBlock> openUncached(long id) throws IOException;

  /** True if something is on the disk under that id. */
  abstract boolean isKept(long id);

  /** Ids of what is on the disk, by their lowest byte; to be added to. */
  abstract List<Long> kept(int shard) throws IOException;

  @Override
  public long totalBytes() throws IOException {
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
  public void indexBlocks() throws IOException {
    var _ = takeFound(); // Frees the list, which the index replaces.
    keptIds.load(this);
  }

  @Override
  public boolean holds(long id) {
    return isStaged(id) || keptIds.contains(id);
  }

  @Override
  public long indexBytes() {
    return keptIds.bytes();
  }

  @Override
  public final int length(long id) throws IOException {
    byte[] small = staged.get(id);
    if (small != null) {
      return small.length;
    }
    try (StoredBlock block = require(id)) {
      return block.length();
    }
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

  /** Opens a block for reading its original bytes. */
  private StoredBlock require(long id) throws IOException {
    return decoded(open(id).orElseThrow(() -> missing(id)));
  }

  private static PosixException missing(long id) {
    return new PosixException(Errno.ENOENT, "block " + id + " is not on this node");
  }

  /** A medium does not keep a deleted block for its readers, to whom it then looks truncated. */
  private IOException corruptOrDeleted(long id, CorruptBlockException e) {
    return has(id) ? e : missing(id);
  }

  private StoredBlock decoded(StoredBlock block) throws IOException {
    if (!block.encoded()) {
      return block;
    }
    try {
      if (codec.isEmpty()) {
        throw new IOException("block " + block.id() + " is encoded, but the profile has no codec");
      }
      return EncodedBlock.open(host, codec.get(), block, faults);
    } catch (IOException | RuntimeException e) {
      block.close();
      throw e;
    }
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
    } catch (CorruptBlockException e) {
      throw corruptOrDeleted(id, e);
    }
  }

  @Override
  public final Chunks find(long id, int offset, int length) throws IOException {
    try {
      StoredBlock block = require(id);
      try {
        return block.find(offset, length);
      } catch (IOException | RuntimeException e) {
        block.close();
        throw e;
      }
    } catch (CorruptBlockException e) {
      throw corruptOrDeleted(id, e);
    }
  }

  @Override
  public final boolean verify(long id) throws IOException {
    return isStaged(id) || isWhole(id);
  }

  @Override
  public final boolean scrub(long id) throws IOException {
    return isStaged(id) || isWhole(id, Optional.empty(), true);
  }

  @Override
  public final void requireDecodable(long id) throws IOException {
    StoredBlock stored = isStaged(id) ? null : open(id).orElse(null);
    if (stored != null) {
      try (StoredBlock block = decoded(stored)) {
        if (stored.encoded()) {
          block.read(host, 0, block.length()).close();
        }
      }
    }
  }

  @Override
  final boolean isWhole(long id) throws IOException {
    return isWhole(id, Optional.empty(), failedScrub.contains(id));
  }

  /** Returns true if the block is intact and has these bytes. */
  final boolean isWhole(long id, ByteBuffer expected) throws IOException {
    try {
      return isWhole(id, Optional.of(expected), failedScrub.contains(id));
    } catch (ComponentException undecodable) {
      return false; // The caller has the bytes, and can store them again.
    }
  }

  /** An error of the disk may pass: a block is not given up for one. */
  private boolean isWhole(long id, Optional<ByteBuffer> expected, boolean uncached)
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

  private boolean looksWhole(long id, Optional<ByteBuffer> expected, boolean uncached)
      throws IOException {
    try {
      Optional<StoredBlock> found = uncached ? openUncached(id) : open(id);
      if (found.isEmpty()) {
        return false;
      }
      // Verifying needs no codec: the encoder has checked that the stored bytes decode.
      try (StoredBlock block = expected.isPresent() ? decoded(found.get()) : found.get();
          BufferPool.Lease bytes = block.read(host, 0, block.length())) {
        return expected.map(bytes.buffer()::equals).orElse(true);
      }
    } catch (CorruptBlockException e) {
      return false;
    }
  }
}
