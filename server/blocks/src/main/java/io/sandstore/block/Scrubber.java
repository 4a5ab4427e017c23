package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.Mailbox;
import io.sandstore.replication.BackgroundBudget.Work;
import io.sandstore.replication.Catalog;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies this member's blocks on the device, in the order of their ids. A pass first sums up its
 * remaining work, from which {@link ScrubSchedule} derives the rate. It continues after a restart.
 * One thread calls {@link #run}; the other methods are thread-safe.
 */
final class Scrubber {

  private static final Logger log = LoggerFactory.getLogger(Scrubber.class);
  private static final String NAME = "scrubbing";
  private static final int STEP_BYTES = 4 << 20;

  /** A smaller block counts as this much, since it still costs a seek. */
  private static final int BLOCK_BYTES_MIN = 128 << 10;

  /** Rows read from the catalog at a time. A step skips this many blocks of other members. */
  private static final int PAGE = 256;

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final Duration SAVE_EVERY = Duration.ofMinutes(5);

  /** A wall clock that is early at boot has been corrected after this time. */
  private static final Duration CLOCK_SETTLES = Duration.ofMinutes(30);

  private final LocalMember local;
  private final Clock clock;
  private final ScrubSchedule schedule;
  private final Optional<Disk> disk;
  private final Mailbox<Long> damaged;
  private final LongPredicate onDisk;
  private final Mailbox<Boolean> closed;
  private volatile Runnable onCorrupt = () -> {};
  private volatile ScrubPosition position;
  private boolean neverScrubbed;
  private Deadline nextSave;
  private Deadline trustEarlierClock;

  /** Up to {@link #PAGE} failed blocks. A restart resumes before the first, to find them again. */
  private final NavigableSet<Long> unrepaired = new ConcurrentSkipListSet<>();

  private Deadline nextRecheck;
  private @Nullable Pass pass;

  /**
   * @param disk stores the position; empty if the blocks do not survive a restart
   * @param damaged receives the blocks that are corrupt or missing
   * @param onDisk selects those of this member's blocks that this scrubber checks
   */
  Scrubber(
      LocalMember local,
      ScrubSchedule schedule,
      Optional<Disk> disk,
      Mailbox<Long> damaged,
      LongPredicate onDisk) {
    this.onDisk = onDisk;
    this.local = local;
    this.clock = local.clock;
    this.schedule = schedule;
    this.disk = disk;
    this.damaged = damaged;
    this.closed = new Mailbox<>(clock, 1);
    long now = clock.millis();
    Optional<ScrubPosition> saved = disk.flatMap(ScrubPosition::load);
    this.position = saved.orElse(new ScrubPosition(0, now, now));
    this.neverScrubbed = saved.isEmpty();
    this.nextSave = clock.deadline(Duration.ZERO);
    this.nextRecheck = nextSave;
    this.trustEarlierClock = clock.deadline(CLOCK_SETTLES);
  }

  /** Sets what runs when a block fails its check. */
  void whenCorrupt(Runnable action) {
    onCorrupt = action;
  }

  /** Returns the time since the start of the last complete pass, or of the first one. */
  Duration age() {
    return since(position.verifiedSinceMs());
  }

  private Duration since(long timeMs) {
    return Duration.ofMillis(Math.max(0, clock.millis() - timeMs));
  }

  void run() {
    if (schedule.isFixed()) {
      log.warn(
          "SANDSTORE_SCRUB_MS is set, so this node scrubs continuously; unset it to scrub once per period");
    }
    try {
      while (local.running) {
        if (!local.cluster.hasReplayed()) { // The catalog may still list deleted blocks.
          clock.sleep(POLL);
        } else if (!Chore.attempt(NAME, () -> closed.await(advance()))) {
          clock.sleep(RETRY);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Saves the position and ends a pause, whose thread would keep a stopped node in memory. */
  void close() {
    closed.offer(true);
    save();
  }

  /** Runs a step if one is due, and returns the time until the next call. */
  private Duration advance() throws IOException, InterruptedException {
    if (position.passStartedMs() <= clock.millis()) {
      trustEarlierClock = clock.deadline(CLOCK_SETTLES);
    } else if (trustEarlierClock.passed()) {
      position = position.notAfter(clock.millis());
    }
    forgetRepaired();
    if (pass == null && position.block() == 0) {
      Duration rest = schedule.untilNextPass(age());
      if (rest.isPositive() && !neverScrubbed) {
        return clock.deadline(rest).leftAtMost(ScrubSchedule.PAUSE_MAX);
      }
      neverScrubbed = false;
      position = new ScrubPosition(0, clock.millis(), position.verifiedSinceMs());
    }
    if (pass == null) {
      pass = new Pass();
    }
    long started = clock.nanos();
    return new Deadline(clock, started + pass.step().toNanos()).left();
  }

  /** The rest of one pass. It leaves newer blocks to the next, or it might never end. */
  private final class Pass {
    private final long end = local.catalog.lastBlock();
    private final Deque<Catalog.Row> rows = new ArrayDeque<>();
    private long totalBytes;
    private long bytesLeft;
    private long blocks;
    private long steps;

    Pass() throws InterruptedException {
      for (long at = 0; !schedule.isFixed() && at < end && local.running; ) {
        try (var _ = local.budget.begin(Work.SCRUB)) {
          List<Catalog.Row> page = page(at);
          long own = local.topology().bit(local.id);
          for (Catalog.Row row : page) {
            totalBytes += cost(row, own);
            bytesLeft += row.block() > position.block() ? cost(row, own) : 0;
          }
          at = page.isEmpty() ? end : page.getLast().block();
        }
      }
    }

    private List<Catalog.Row> page(long after) {
      return local.catalog.rowsAfter(after, PAGE).stream()
          .filter(row -> row.block() <= end)
          .toList();
    }

    private boolean hasNext() {
      if (rows.isEmpty()) {
        rows.addAll(page(position.block()));
      }
      return !rows.isEmpty();
    }

    /** Returns the time from the start of this step to the next. */
    Duration step() throws IOException, InterruptedException {
      Duration elapsed = since(position.passStartedMs());
      long bytes;
      try (var _ = local.budget.begin(Work.SCRUB)) {
        bytes = checkSome();
      }
      steps++;
      boolean ended = !hasNext();
      boolean anyBlocks = position.block() != 0;
      if (ended) {
        position = new ScrubPosition(0, position.passStartedMs(), position.passStartedMs());
        pass = null;
      }
      if (anyBlocks && local.running && (nextSave.passed() || (ended && !schedule.isFixed()))) {
        nextSave = clock.deadline(SAVE_EVERY);
        save();
      }
      Duration interval = schedule.stepInterval(elapsed, bytes, bytesLeft, totalBytes);
      bytesLeft -= bytes;
      return ended ? schedule.afterPass(blocks, steps) : interval;
    }

    private long checkSome() throws IOException, InterruptedException {
      long own = local.topology().bit(local.id);
      long bytes = 0;
      while (local.running && hasNext() && bytes + cost(rows.getFirst(), own) <= STEP_BYTES) {
        Catalog.Row row = rows.removeFirst();
        bytes += cost(row, own);
        // First, so that a block whose check always fails does not hold up the others.
        position =
            new ScrubPosition(row.block(), position.passStartedMs(), position.verifiedSinceMs());
        if (isOwn(row, own)) {
          blocks++;
          check(row.block());
        }
      }
      return bytes;
    }
  }

  private boolean isOwn(Catalog.Row row, long own) {
    return (row.where() & own) != 0 && onDisk.test(row.block());
  }

  private long cost(Catalog.Row row, long own) {
    return !isOwn(row, own)
        ? STEP_BYTES / PAGE
        : Math.clamp(row.length(), BLOCK_BYTES_MIN, STEP_BYTES);
  }

  /**
   * The block may have been deleted or moved since it was listed; {@link CorruptBlocks} decides.
   */
  private void check(long block) throws IOException, InterruptedException {
    boolean intact = local.store.has(block) && local.store.scrub(block);
    if (!intact) {
      onCorrupt.run();
    }
    if (!intact && unrepaired.size() < PAGE && local.store.has(block)) {
      unrepaired.add(block); // After a restart, the presence check finds a missing one.
    }
    while (!intact && local.running && !damaged.offer(block)) {
      clock.sleep(POLL);
    }
  }

  private void forgetRepaired() throws IOException {
    if (unrepaired.isEmpty() || !nextRecheck.passed()) {
      return;
    }
    nextRecheck = clock.deadline(SAVE_EVERY);
    for (long block : List.copyOf(unrepaired)) {
      if (local.store.has(block) && !local.isLost(block) && !local.store.verify(block)) {
        break;
      }
      unrepaired.remove(block);
    }
    save();
  }

  private void save() {
    Long first = unrepaired.ceiling(0L);
    try {
      if (disk.isPresent()) {
        (first == null ? position : position.before(first)).save(disk.get());
      }
    } catch (IOException e) {
      log.debug("cannot save the scrub position: {}", e.toString());
    }
  }
}
