package io.sandstore.block;

import io.sandstore.block.CallWatch.Kind;
import io.sandstore.component.PlacementPolicy;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.DiskMissingException;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.replication.BlockDisks;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One disk of a {@link DiskSet}: its store, its state and its recent figures. Only {@link #call}
 * waits for the device. A disk that has left never returns as the same object. The data directory
 * never leaves, since the node ends with it. Thread-safe.
 */
final class BlockDisk implements BlockDisks.Attached {

  private static final Logger log = LoggerFactory.getLogger(BlockDisk.class);
  private static final int READ_BUFFERS = 2;
  private static final String PROBE = "probe";

  /** A call of the store. */
  interface Access<T> {
    T on(DiskStore store) throws IOException;
  }

  /**
   * The space at the last sample.
   *
   * @param hasRoom for a block of the largest size
   * @param lacks see {@link BlockStore#lacks}
   */
  record Space(DiskStatus figures, boolean hasRoom, String lacks) {}

  private record Exit(State state, String reason) {}

  final String id;
  final Host host;
  final Disk disk;

  /** For large reads, which then wait for the disk without holding their connection. */
  final BufferPool responses = BufferPool.paged(1, Frame.PAYLOAD_BYTES_MAX);

  /** Set if this disk may have a block that another one has too. */
  final AtomicBoolean mayHaveDuplicates = new AtomicBoolean();

  private final Optional<GuardedDisk> guard;
  private final CallWatch calls;
  private final Consumer<BlockDisk> onExit;
  private final AtomicLong writes = new AtomicLong();
  private final AtomicBoolean sampling = new AtomicBoolean();
  private final AtomicBoolean sawError = new AtomicBoolean();
  private final AtomicReference<@Nullable Exit> exit = new AtomicReference<>();
  private volatile @Nullable DiskStore store;
  private volatile Space space = new Space(DiskStatus.getDefaultInstance(), false, "");
  private volatile String diskClass = "";
  private volatile boolean draining;
  private volatile boolean opening;
  private volatile boolean closed;
  private volatile long writesWhenEmpty = -1;
  volatile boolean stale;
  volatile String drainWaitsFor = "";
  volatile Supplier<Duration> scrubAge = () -> Duration.ZERO;

  /** Creates the disk of the data directory. */
  BlockDisk(Host host, Disk disk, DiskStore store) {
    this.id = BlockDisks.DATA;
    this.host = host;
    this.disk = disk;
    this.store = store;
    this.guard = Optional.empty();
    this.onExit = _ -> {};
    this.calls = new CallWatch(host.threads(), "the data directory", () -> {});
  }

  /**
   * Creates a further disk. Its store gets a host whose {@code halt} fails only this disk.
   *
   * @param onExit must not block
   */
  BlockDisk(String id, Host node, Disk device, Consumer<BlockDisk> onExit) {
    this.id = id;
    this.onExit = onExit;
    this.opening = true;
    this.calls = new CallWatch(node.threads(), "disk " + id, () -> mayHaveDuplicates.set(true));
    this.host =
        new Host(
            node.clock(),
            node.random(),
            node.threads(),
            node.network(),
            BufferPool.paged(READ_BUFFERS, Frame.PAYLOAD_BYTES_MAX),
            node.memory(),
            node.telemetry(),
            this::fsyncFailed);
    GuardedDisk guarded = new GuardedDisk(device, e -> leave(State.MISSING, Failures.describe(e)));
    this.guard = Optional.of(guarded);
    this.disk = guarded;
  }

  /** Opens the store, and passes this disk on unless that fails. */
  void open(DiskStore.Opener opener, Consumer<BlockDisk> opened) {
    try {
      store = opener.open(host, disk);
      store().indexBlocks();
      sample();
      opened.accept(this);
    } catch (IOException | RuntimeException | Error e) {
      State state = guard.orElseThrow().hasFailedSync() ? State.FAILED : State.MISSING;
      leave(state, "cannot open it: " + Failures.describe(e));
    } finally {
      opening = false;
    }
  }

  /** Returns the store for calls that do no I/O, and for this disk's own threads. */
  DiskStore store() {
    return Objects.requireNonNull(store);
  }

  /**
   * Calls the store.
   *
   * @throws PosixException EAGAIN if the disk hangs or has left
   */
  <T> T call(Kind kind, Access<T> access) throws IOException {
    // A platform thread belongs to a tool or to the simulator, which cannot wait for another one.
    boolean mayLeave = guard.isPresent() && Thread.currentThread().isVirtual();
    T result;
    try {
      result = calls.run(kind, mayLeave, () -> counted(kind, access));
    } catch (IOException | RuntimeException e) {
      if (hasLeft()) {
        throw calls.unavailable();
      }
      if (!(e instanceof PosixException || e instanceof NoRoomException)) {
        sawError.set(true);
      }
      throw e;
    }
    // After one failed fsync, a concurrent one that succeeded proves nothing.
    if (kind != Kind.READ && hasLeft()) {
      throw calls.unavailable();
    }
    return result;
  }

  private <T> T counted(Kind kind, Access<T> access) throws IOException {
    try {
      return access.on(store());
    } finally {
      if (kind == Kind.WRITE || kind == Kind.MOVABLE_WRITE) {
        wrote();
      }
    }
  }

  /** Records that the store may have gained a block. */
  void wrote() {
    writes.incrementAndGet();
  }

  long writes() {
    return writes.get();
  }

  /** Has the disk tested, after an error that may or may not be the device's. */
  void suspect() {
    sawError.set(true);
  }

  // --- Watching ---

  /** Samples the space and looks for a hang, until the disk has left. Then it frees the disk. */
  void watch() {
    try {
      for (int waited = 0; !hasLeft() && !closed; ) {
        host.clock().sleep(CallWatch.TICK);
        waited = opening && guard.orElseThrow().isWaiting() ? waited + 1 : 0;
        if (calls.tick() || CallWatch.isHung(waited)) {
          leave(State.MISSING, "it has not responded for a minute");
        } else if (!opening && sampling.compareAndSet(false, true)) {
          host.threads().start("check disk " + id, this::check);
        }
      }
      while (guard.isPresent() && isBusy()) {
        host.clock().sleep(CallWatch.TICK);
      }
      release();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void release() {
    if (guard.isEmpty()) {
      return;
    }
    try {
      if (store != null) {
        store.close();
      }
    } catch (IOException | RuntimeException e) {
      log.debug("cannot close the store on disk {}: {}", id, e.toString());
    }
    guard.get().closeFiles();
  }

  private void check() {
    try {
      calls.run(
          Kind.UPKEEP,
          false,
          () -> {
            sample();
            if (guard.isPresent() && sawError.getAndSet(false)) {
              probe();
            }
            return true;
          });
    } catch (NoRoomException | ComponentException | PosixException e) {
      log.debug("cannot check disk {}: {}", id, e.toString());
    } catch (IOException e) {
      leave(State.FAILED, "I/O error: " + Failures.describe(e), false);
    } finally {
      sampling.set(false);
    }
  }

  /** Tells a bad sector, which costs one block, from a disk that takes no more writes. */
  private void probe() throws IOException {
    try (DiskFile file = disk.open(PROBE, true)) {
      file.write(ByteBuffer.allocate(DiskFile.BLOCK_BYTES), 0);
      file.force();
    }
  }

  void sample() throws IOException {
    DiskStore open = store();
    long free = open.freeBytes();
    DiskStatus figures =
        DiskStatus.newBuilder()
            .setTotalBytes(open.totalBytes())
            .setFreeBytes(free)
            .setAvailableBytes(open.availableBytes())
            .setFileSystem(disk.id())
            .setShare(disk.share(free))
            .build();
    space = new Space(figures, open.hasRoom(Frame.PAYLOAD_BYTES_MAX), open.lacks());
  }

  // --- Leaving ---

  private void fsyncFailed(String reason, Throwable cause) {
    boolean reachedDevice =
        !(cause instanceof DiskMissingException || cause instanceof GuardedDisk.ClosedException);
    leave(reachedDevice ? State.FAILED : State.MISSING, reason, reachedDevice);
  }

  private void leave(State state, String reason) {
    leave(state, reason, false);
  }

  /**
   * @param overrides true if this cause counts even though the disk has already left
   */
  private void leave(State state, String reason, boolean overrides) {
    if (guard.isEmpty() || closed) {
      return;
    }
    Exit cause = new Exit(state, reason);
    Exit before =
        exit.getAndUpdate(
            old -> old == null || (overrides && old.state == State.MISSING) ? cause : old);
    guard.get().close();
    calls.close();
    if (before == null) {
      onExit.accept(this);
    }
  }

  /** Ends a drain that found no block, unless one was written since {@code writesBefore}. */
  void finishDrain(long writesBefore) {
    writesWhenEmpty = writesBefore;
    if (guard.isPresent() && calls.closeIf(this::isDrained)) {
      leave(State.DRAINED, "");
    }
  }

  boolean isDrained() {
    return draining && writesWhenEmpty == writes.get();
  }

  /** Stops using the disk because the node stops. */
  void close() {
    closed = true;
    if (guard.isPresent()) {
      guard.get().close();
      calls.close();
    }
  }

  boolean hasLeft() {
    return exit.get() != null || (closed && guard.isPresent());
  }

  // --- State ---

  boolean isDataDirectory() {
    return guard.isEmpty();
  }

  boolean isDraining() {
    return draining;
  }

  boolean isStalled() {
    return calls.isStalled();
  }

  Space space() {
    return space;
  }

  /** Returns true if a block probably fits. */
  boolean hasRoom(long bytes) {
    Space known = space;
    return (known.hasRoom && bytes <= Frame.PAYLOAD_BYTES_MAX)
        || known.figures.getAvailableBytes() >= bytes;
  }

  PlacementPolicy.Disk forPolicy() {
    DiskStatus figures = space.figures;
    return new PlacementPolicy.Disk(
        id, diskClass, figures.getTotalBytes(), figures.getAvailableBytes(), calls.load());
  }

  @Override
  public DiskStatus status() {
    Exit left = exit.get();
    if (left != null || opening) {
      return DiskStatus.newBuilder()
          .setId(id)
          .setDiskClass(diskClass)
          .setState(left == null ? State.MISSING : left.state)
          .setDetail(left == null ? "it is being opened" : left.reason)
          .build();
    }
    boolean drained = isDataDirectory() && isDrained();
    return space.figures.toBuilder()
        .setId(id)
        .setDiskClass(diskClass)
        .setState(drained ? State.DRAINED : draining ? State.DRAINING : State.ACTIVE)
        .setDetail(draining && !drained ? drainWaitsFor : "")
        .setStalled(calls.isStalled())
        .setBlocks(store().count())
        .setLoad(calls.load())
        .setScrubAgeMs(scrubAge.get().toMillis())
        .build();
  }

  @Override
  public void assign(String newClass, boolean drains) {
    diskClass = newClass;
    draining = drains;
  }

  @Override
  public boolean isOpening() {
    return opening && !hasLeft();
  }

  @Override
  public boolean isBusy() {
    return opening || calls.isBusy() || guard.filter(GuardedDisk::isBusy).isPresent();
  }

  @Override
  public boolean isStale() {
    return stale;
  }
}
