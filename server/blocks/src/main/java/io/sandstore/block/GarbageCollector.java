package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.replication.BlockUsage;
import io.sandstore.wire.Configuration;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Deletes released blocks and surplus copies, and scans the store for those that were missed.
 *
 * <p>An unreferenced block below the floor can never be referenced again, because the log rejects
 * it. A block above the floor may be in flight and stays.
 *
 * <p>A scan has at least 256 steps of about {@link BlockStore#SLICE_BLOCKS} blocks at most. In a
 * larger store it takes longer than configured, and does not work faster. After a scan that has
 * settled every block, the next one waits for a change, or for a day.
 */
final class GarbageCollector {
  private static final String NAME = "garbage collection";
  private static final int STEPS = 256;
  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration REST_MAX = Duration.ofDays(1);

  /** A summary that changes when garbage may have appeared. */
  private record State(
      long requests,
      long released,
      long stored,
      Configuration members,
      Map<Long, BlockUsage> referenced) {}

  private final LocalMember local;
  private final ReleasedBlocks released;
  private final SurplusCopies surplus;
  private final long scanNanos;
  private long nextStep;
  private long stepsDone;
  private long cursor;

  /** The floor at the start of the scan, which must end even if blocks are added faster. */
  private long end;

  private final AtomicLong requests = new AtomicLong();
  private @Nullable State state;

  /** True if nothing has changed since the start of the latest scan. */
  private boolean unchanged;

  /** True if that scan has left a block that may become garbage, or has failed. */
  private boolean unsettled;

  private Deadline restEnd;

  GarbageCollector(
      LocalMember local, ReleasedBlocks released, SurplusCopies surplus, Duration scan) {
    this.local = local;
    this.released = released;
    this.surplus = surplus;
    this.scanNanos = scan.toNanos();
    this.restEnd = local.clock.deadline(REST_MAX);
  }

  /** Ends a rest. Thread-safe. */
  void requestScan() {
    requests.incrementAndGet();
  }

  void run() {
    Clock clock = local.clock;
    nextStep = clock.nanos() + scanNanos;
    Deadline poll = clock.deadline(POLL);
    try {
      while (local.running) {
        released.awaitMore(poll.left());
        Chore.attempt(NAME, released::deleteDue);
        Chore.attempt(NAME, surplus::deleteDue);
        long now = clock.nanos();
        nextStep = Math.max(nextStep, now - scanNanos); // after a pause, one scan and no more
        if (now >= nextStep && !Chore.attempt(NAME, this::detectChange)) {
          unchanged = false;
        }
        while (local.running && now >= nextStep) { // several steps for each wake-up
          if (isResting()) {
            nextStep = now + 1;
          } else if (!Chore.attempt(NAME, this::step)) {
            unsettled = true;
          }
        }
        poll = clock.deadline(POLL); // Cleaning that takes this long continues without a pause.
        Chore.attempt(NAME, local.store::tidy);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void detectChange() {
    State current =
        new State(
            requests.get(),
            released.total(),
            local.store.count(),
            local.catalog.configuration(),
            local.catalog.census().byWhere());
    unchanged &= current.equals(state) && !local.store.owesBlocks();
    state = current;
  }

  private boolean isResting() {
    return cursor == 0 && unchanged && !unsettled && !restEnd.passed();
  }

  private void spend(long steps) {
    stepsDone += steps;
    nextStep += steps * (scanNanos / STEPS);
  }

  private void step() throws IOException, InterruptedException {
    spend(1);
    long floor =
        local.catalog.blockFloor(); // before the references are read, see the class comment
    if (cursor == 0) {
      end = floor;
      unchanged = true;
      unsettled = !local.cluster.hasReplayed();
      restEnd = local.clock.deadline(REST_MAX);
    }
    // If this slice is unreadable, the next step continues after it.
    BlockStore.Slice slice = local.store.slice(cursor++, unchanged ? Long.MAX_VALUE : end);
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
      unsettled = unsettled || (unchanged && !isSettled(block));
    }
  }

  /** Returns true if the block belongs here, is lost, or has been deleted. */
  private boolean isSettled(long block) {
    OptionalLong where = local.catalog.where(block);
    long own = local.topology().bit(local.id);
    return (where.isPresent() && (where.getAsLong() == 0 || (where.getAsLong() & own) != 0))
        || !local.store.has(block);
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
