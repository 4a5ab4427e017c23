package io.sandstore.block;

import io.sandstore.block.CallWatch.Kind;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Failures;
import io.sandstore.replication.BackgroundBudget.Work;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the blocks off a draining disk, and deletes a disk's copies of blocks that another disk of
 * the node has too. It deletes a copy only after another one is durable and was read back, so it
 * needs no durable state. One thread calls {@link #run}.
 */
final class DiskMover {

  private static final Logger log = LoggerFactory.getLogger(DiskMover.class);
  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration RETRY = Duration.ofSeconds(5);
  private static final int SHARDS = 256;

  /** The blocks of one step are on the heap together. A smaller block counts as the minimum. */
  private static final int STEP_BYTES = 4 << 20;

  private static final int BLOCK_BYTES_MIN = 128 << 10;

  /** The member as this disk's threads see it. */
  private final LocalMember local;

  private final DiskSet set;
  private final BlockDisk disk;
  private final LongConsumer repair;

  /** Why a block stayed during the current pass; empty if none did. */
  private volatile String obstacle = "";

  DiskMover(LocalMember local, DiskSet set, BlockDisk disk, LongConsumer repair) {
    this.local = local;
    this.set = set;
    this.disk = disk;
    this.repair = repair;
  }

  void run() {
    try {
      while (local.running) {
        boolean due =
            disk.isDraining() ? !disk.isDrained() || !disk.isDataDirectory() : takeDuplicates();
        boolean done = !due || (Chore.attempt("moving blocks", this::pass) && obstacle.isEmpty());
        if (!done) {
          disk.mayHaveDuplicates.set(true);
        }
        local.clock.sleep(done ? POLL : RETRY);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean takeDuplicates() {
    return disk.mayHaveDuplicates.getAndSet(false);
  }

  private void pass() throws IOException, InterruptedException {
    obstacle = "";
    long writes = disk.writes();
    boolean drains = disk.isDraining();
    // A store that is being converted has one cursor, which its collector uses.
    boolean byShard = disk.store().unconverted() > 0;
    long cursor = 0;
    do {
      BlockStore.Slice slice =
          byShard
              ? new BlockStore.Slice(disk.store().shard((int) cursor), (cursor + 1) % SHARDS)
              : disk.store().slice(cursor, Long.MAX_VALUE);
      Deque<Long> blocks = new ArrayDeque<>(slice.blocks());
      blocks.removeIf(block -> !drains && others(block).isEmpty());
      while (!blocks.isEmpty()) {
        if (!local.running || drains != disk.isDraining()) {
          disk.mayHaveDuplicates.set(true);
          return;
        }
        try (var _ = local.budget.begin(Work.MOVE)) {
          removeSome(blocks, drains);
        }
      }
      cursor = slice.next();
    } while (cursor != 0);
    disk.drainWaitsFor = obstacle;
    if (obstacle.isEmpty() && drains) {
      disk.finishDrain(writes);
    }
    if (obstacle.isEmpty() && disk.stale) {
      disk.stale = false;
      set.roster.all().forEach(each -> each.mayHaveDuplicates.set(true));
    }
  }

  /** Returns the other disks whose copy of a block can replace this one's. */
  private List<BlockDisk> others(long block) {
    return set.roster.holders(block).stream()
        .filter(other -> !other.equals(disk) && !other.isDraining())
        .filter(other -> disk.stale || disk.isDraining() || !other.stale)
        .toList();
  }

  /** Removes the first blocks concurrently, so that small ones share an fsync. */
  private void removeSome(Deque<Long> blocks, boolean drains) {
    List<CompletableFuture<Boolean>> removals = new ArrayList<>();
    for (long bytes = 0; bytes < STEP_BYTES && !blocks.isEmpty(); ) {
      long block = blocks.removeFirst();
      int length = local.catalog.blockLength(block);
      bytes += length == 0 ? STEP_BYTES : Math.max(length, BLOCK_BYTES_MIN);
      removals.add(Waits.start(local.host, "move a block", () -> remove(block, drains)));
    }
    CompletableFuture.allOf(removals.toArray(CompletableFuture[]::new)).join();
  }

  private boolean remove(long block, boolean drains) {
    try {
      return set.locked(
          block,
          () -> {
            if (isDurableElsewhere(block) || (drains && copy(block))) {
              set.roster.moving();
              DiskSet.deleteOn(disk, block);
            }
            return true;
          });
    } catch (IOException e) {
      log.debug("cannot move block {} off disk {}: {}", block, disk.id, e.toString());
      stays(Failures.describe(e));
      return false;
    }
  }

  private void stays(String reason) {
    obstacle = reason;
    disk.drainWaitsFor = reason;
  }

  private boolean isDurableElsewhere(long block) throws IOException {
    for (BlockDisk other : others(block)) {
      if (other.isStalled()) {
        throw new IOException("disk " + other.id + " does not respond");
      }
      boolean durable =
          other.call(
              Kind.WRITE,
              store -> {
                if (store.isStaged(block)) {
                  store.force();
                }
                if (!store.verify(block)) {
                  return false;
                }
                store.makeDurable(block);
                return store.scrub(block);
              });
      if (durable) {
        return true;
      }
    }
    return false;
  }

  /** Returns true if the copy on this disk is no longer needed. */
  private boolean copy(long block) throws IOException {
    ByteBuffer bytes;
    try {
      bytes = disk.call(Kind.READ, store -> read(store, block));
    } catch (CorruptBlockException e) {
      return isWorthless(block);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return false; // It was deleted, or the log still owes it.
    }
    if (!set.copyVerified(block, bytes, disk)) {
      throw new IOException("block " + block + " has no verified copy on another disk");
    }
    return true;
  }

  private static ByteBuffer read(DiskStore store, long block) throws IOException {
    int length = store.length(block);
    try (BufferPool.Lease lease = store.read(block, 0, length)) {
      return ByteBuffer.allocate(length).put(lease.buffer()).flip();
    }
  }

  /** The corrupt copy of a referenced block stays until it is repaired: parts may be readable. */
  private boolean isWorthless(long block) throws IOException {
    if (local.cluster.hasReplayed()
        && local.catalog.blockLength(block) == 0
        && !disk.call(Kind.READ, store -> store.verify(block))) {
      return true;
    }
    repair.accept(block);
    stays("block %d is corrupt; if this lasts, run 'sandstore fsck'".formatted(block));
    return false;
  }
}
