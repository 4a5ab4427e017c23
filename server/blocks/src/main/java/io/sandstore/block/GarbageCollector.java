package io.sandstore.block;

import io.sandstore.host.Clock;
import java.io.IOException;
import java.time.Duration;
import java.util.OptionalLong;

/**
 * Deletes released blocks and surplus copies, and scans the store for those that were missed.
 *
 * <p>An unreferenced block below the floor can never be referenced again, because the log rejects
 * it. A block above the floor may be in flight and stays.
 *
 * <p>A scan has at least 256 steps of about {@link BlockStore#SLICE_BLOCKS} blocks at most. In a
 * larger store it takes longer than configured, and does not work faster.
 */
final class GarbageCollector {
  private static final String NAME = "garbage collection";
  private static final int STEPS = 256;

  private final LocalMember local;
  private final ReleasedBlocks released;
  private final SurplusCopies surplus;
  private final long scanNanos;
  private long nextStep;
  private long stepsDone;
  private long cursor;

  /** The floor at the start of the scan, which must end even if blocks are added faster. */
  private long end;

  GarbageCollector(
      LocalMember local, ReleasedBlocks released, SurplusCopies surplus, Duration scan) {
    this.local = local;
    this.released = released;
    this.surplus = surplus;
    this.scanNanos = scan.toNanos();
  }

  void run() {
    Clock clock = local.clock;
    nextStep = clock.nanos() + scanNanos;
    try {
      while (local.running) {
        released.awaitMore(Duration.ofSeconds(1));
        Chore.attempt(NAME, released::deleteDue);
        Chore.attempt(NAME, surplus::deleteDue);
        long now = clock.nanos();
        nextStep = Math.max(nextStep, now - scanNanos); // after a pause, one scan and no more
        while (local.running && now >= nextStep) { // several steps for each wake-up
          spend(1);
          Chore.attempt(NAME, this::step);
        }
        Chore.attempt(NAME, local.store::tidy);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void spend(long steps) {
    stepsDone += steps;
    nextStep += steps * (scanNanos / STEPS);
  }

  private void step() throws IOException, InterruptedException {
    long floor =
        local.catalog.blockFloor(); // before the references are read, see the class comment
    if (cursor == 0) {
      end = floor;
    }
    // If this slice is unreadable, the next step continues after it.
    BlockStore.Slice slice = local.store.slice(cursor++, end);
    cursor = slice.next();
    spend((slice.blocks().size() - 1) / BlockStore.SLICE_BLOCKS);
    if (cursor == 0) {
      spend(Math.max(0, STEPS - stepsDone));
      stepsDone = 0;
    }
    for (long block : slice.blocks()) {
      if (block < floor) {
        collect(block);
      }
    }
  }

  private void collect(long block) throws IOException, InterruptedException {
    OptionalLong where = local.catalog.where(block);
    if (where.isEmpty()) {
      local.store.delete(block);
    } else if ((where.getAsLong() & local.topology().bit(local.id)) == 0) {
      surplus.deleteIfSurplus(block);
    }
  }
}
