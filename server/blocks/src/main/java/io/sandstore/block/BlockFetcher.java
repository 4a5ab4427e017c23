package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.Catalog;
import io.sandstore.rpc.Payloads;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies blocks from other members into this member's store. Thread-safe. */
final class BlockFetcher {
  private static final Logger log = LoggerFactory.getLogger(BlockFetcher.class);
  private static final int PARALLEL = 16;

  /** Repair copies about this much in one turn of the budget. */
  private static final long TURN_BYTES = 128 << 20;

  /** No command is longer, so no block that came with one. */
  private static final int SMALL_BYTES_MAX = 256 << 10;

  final BlockReader reader;
  final StoreBackoff backoff;
  final FetchFailures failures;
  final LostBlocks lost;
  private final LocalMember local;
  private final Catalog catalog;
  private final BlockStore store;
  private final LongConsumer onDamage;
  private final boolean lostItsLog;

  /** Work on one item, which returns true if it succeeded. */
  interface Work<T> {
    boolean run(T item) throws IOException, InterruptedException;
  }

  BlockFetcher(LocalMember local, boolean lostItsLog, LongConsumer onDamage) {
    this.local = local;
    this.catalog = local.catalog;
    this.store = local.store;
    this.lostItsLog = lostItsLog;
    this.onDamage = onDamage;
    this.backoff = new StoreBackoff(local.clock);
    this.failures = new FetchFailures(local.clock);
    this.lost = new LostBlocks(local);
    this.reader =
        new BlockReader(
            local.host, local.cluster, local.id, catalog, store, onDamage, this::isInDoubt);
  }

  /** Fetches those of the blocks that are absent, and returns those that are durable here then. */
  List<Long> obtain(List<Long> blocks) throws InterruptedException {
    List<Long> obtained = new ArrayList<>();
    for (int from = 0, to = 0; from < blocks.size(); from = to) {
      for (long bytes = 0; to < blocks.size() && bytes < TURN_BYTES; to++) {
        bytes += catalog.blockLength(blocks.get(to));
      }
      try (var _ = local.budget.begin(BackgroundBudget.Work.REPAIR)) {
        int threads = backoff.reason().isEmpty() ? PARALLEL : 1;
        obtained.addAll(
            inParallel(blocks.subList(from, to), threads, block -> reuse(block) || fetched(block)));
      }
    }
    return obtained;
  }

  /** Like {@link #obtain}, but fetches nothing. */
  List<Long> reclaim(List<Long> blocks) throws InterruptedException {
    return inParallel(blocks, PARALLEL, this::reuse);
  }

  /** Like {@link #obtain}, but reads the copy back. A lack of space does not degrade the node. */
  boolean obtainForMove(Catalog.Row row) throws IOException, InterruptedException {
    if (reuse(row.block())) {
      return true;
    }
    if (!store.hasRoom(row.length()) || catalog.blockLength(row.block()) == 0) {
      return false;
    }
    try (Frame whole = download(row.block(), row.length())) {
      local.host.telemetry().blockMoved(row.length());
      store.put(
          row.block(), whole.payload(), store.sums(Payloads.sums(whole.header()), whole.payload()));
    }
    return store.verify(row.block());
  }

  /** Verifies a block of this member on the device, and has it repaired if that fails. */
  boolean isIntact(long block) throws IOException {
    boolean intact = store.has(block) && store.scrub(block);
    if (!intact) {
      onDamage.accept(block);
    }
    return intact;
  }

  /** Returns the items for which the work succeeded. */
  <T> List<T> inParallel(List<T> items, int threads, Work<T> work) throws InterruptedException {
    AtomicInteger next = new AtomicInteger();
    List<CompletableFuture<List<T>>> shares = new ArrayList<>();
    for (int i = 0; i < Math.min(threads, items.size()); i++) {
      shares.add(Waits.start(local.host, "fetch", () -> workOn(items, next, work)));
    }
    List<T> done = new ArrayList<>();
    for (CompletableFuture<List<T>> share : shares) {
      var limit = BlockReader.FETCH_LIMIT.multipliedBy(PARALLEL + items.size() / threads);
      Waits.result(local.clock, share, limit)
          .ifPresentOrElse(
              done::addAll, () -> log.debug("fetching {} blocks timed out", items.size()));
    }
    return done;
  }

  private <T> List<T> workOn(List<T> items, AtomicInteger next, Work<T> work) {
    List<T> done = new ArrayList<>();
    for (int i; local.running && (i = next.getAndIncrement()) < items.size(); ) {
      try {
        if (work.run(items.get(i))) {
          done.add(items.get(i));
        }
      } catch (IOException | RuntimeException | Error e) {
        log.debug("cannot fetch block {}: {}", items.get(i), e.toString());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        break;
      }
    }
    return done;
  }

  /** Makes an existing copy durable. Returns false if there is no intact one. */
  private boolean reuse(long block) throws IOException, InterruptedException {
    if (!hasWhole(block)) {
      return false;
    }
    if (isInDoubt(block)) {
      replaceIfOther(block);
    }
    store.makeDurable(block);
    return true;
  }

  /**
   * A small block gets its id from its place in the log. Where an operator had one member go on
   * alone, the end of that member's log may not be what this one had applied before it lost its
   * own: then the same id stands for other bytes here, with checksums that are right.
   */
  private boolean isInDoubt(long block) {
    if (!lostItsLog) {
      return false;
    }
    int length = catalog.blockLength(block);
    // Once the state is here, a block that it does not know is a new one.
    return length == 0 ? !local.refilled : length <= SMALL_BYTES_MAX && !reader.isHolder(block);
  }

  /** What a holder has counts; if none has it whole, this copy is all there is. */
  private void replaceIfOther(long block) throws IOException, InterruptedException {
    int length = catalog.blockLength(block);
    if (length == 0 || catalog.where(block).orElse(0) == 0) {
      return;
    }
    try (Frame whole = reader.fetchWhole(block, length)) {
      if (!has(block, whole.payload())) {
        store.delete(block);
        keep(block, whole);
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.EIO) {
        throw e;
      }
    }
  }

  private boolean has(long block, ByteBuffer data) throws IOException {
    try (BufferPool.Lease own = store.read(block, 0, data.remaining())) {
      return own.buffer().equals(data);
    } catch (PosixException e) {
      return false; // it is shorter
    }
  }

  boolean hasWhole(long block) throws IOException {
    return store.has(block) && store.verify(block);
  }

  private boolean fetched(long block) throws InterruptedException {
    try {
      return !failures.isPaused(block) && fetch(block);
    } catch (IOException e) {
      // An unresponsive node is no reason to pause: all blocks are fetched as soon as it is back.
      if (e instanceof PosixException posix
          && (posix.errno() == Errno.ENOENT || posix.errno() == Errno.EIO)) {
        failures.failed(block);
      }
      log.debug("cannot fetch block {}: {}", block, e.toString());
      return false;
    }
  }

  /** Returns false if the block was not requested because it could not be stored. */
  boolean fetch(long block) throws IOException, InterruptedException {
    int length = catalog.blockLength(block);
    if (length == 0) {
      return true; // not referenced any more
    }
    if (!backoff.mayFetch()) {
      return false;
    }
    if (!(keepsReserve() ? store.hasRoom(length) : store.hasRoomForCopy(length))) {
      backoff.noSpace();
      return false;
    }
    try (Frame whole = download(block, length)) {
      keep(block, whole);
      failures.succeeded(block);
      return true;
    }
  }

  private Frame download(long block, int length) throws IOException, InterruptedException {
    try {
      Frame whole = reader.fetchWhole(block, length);
      lost.forget(block);
      if (whole.header().getReadBlockReply().getBusy()) {
        local.budget.recordBusyPeer();
      }
      return whole;
    } catch (PosixException e) {
      lost.suspect(block);
      throw e;
    }
  }

  /** The members of a full cache cannot absorb a lost one, but its successor must. */
  private boolean keepsReserve() {
    return local.placement.isLossy() && local.refilled;
  }

  private void keep(long block, Frame whole) throws IOException {
    ByteBuffer data = whole.payload();
    try {
      ChunkSums sums = store.sums(Payloads.sums(whole.header()), data);
      if (keepsReserve()) {
        store.put(block, data, sums);
      } else {
        store.copy(block, data, sums);
      }
    } catch (IOException e) {
      // EAGAIN: a writer is storing the same block.
      if (!(e instanceof PosixException posix && posix.errno() == Errno.EAGAIN)) {
        backoff.storeFailed(Failures.describe(e));
      }
      throw e;
    }
  }
}
