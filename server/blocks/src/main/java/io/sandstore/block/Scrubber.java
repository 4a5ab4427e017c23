package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.replication.Catalog;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks this member's blocks in the order of their ids, {@link #STEP_BYTES} per step, and
 * continues after a restart where it stopped. One thread calls {@link #step}; the other methods are
 * thread-safe.
 */
final class Scrubber {

  private static final Logger log = LoggerFactory.getLogger(Scrubber.class);

  private static final int STEP_BYTES = 4 << 20;

  /** A smaller block counts as this much, since it still costs a seek. */
  private static final int BLOCK_BYTES_MIN = 128 << 10;

  /** Blocks looked up per step, including those of other members. */
  private static final int PAGE = 256;

  /** A pass lasts one step per block, up to this many: a few blocks are not read continuously. */
  private static final int PASS_STEPS_MIN = 120;

  private static final Duration SAVE_EVERY = Duration.ofSeconds(10);

  private final Clock clock;
  private final Catalog catalog;
  private final Optional<Disk> disk;
  private final LongPredicate isHeld;
  private final CorruptBlocks corrupt;
  private volatile ScrubPosition position;
  private Deadline nextSave;
  private long passBlocks;
  private long passSteps;
  private long restSteps;

  /** The highest block id when the pass started or resumed. */
  private long passEnd;

  /**
   * @param disk stores the position; empty if the blocks do not survive a restart
   */
  Scrubber(
      Clock clock,
      Catalog catalog,
      Optional<Disk> disk,
      LongPredicate isHeld,
      CorruptBlocks corrupt) {
    this.clock = clock;
    this.catalog = catalog;
    this.disk = disk;
    this.isHeld = isHeld;
    this.corrupt = corrupt;
    long now = clock.millis();
    this.position = disk.flatMap(ScrubPosition::load).orElse(new ScrubPosition(0, now, now));
    this.nextSave = clock.deadline(SAVE_EVERY);
  }

  /** Returns the time since the start of the last complete pass, or of the first one. */
  Duration age() {
    return Duration.ofMillis(Math.max(0, clock.millis() - position.verifiedSinceMs()));
  }

  void step() throws InterruptedException {
    if (restSteps > 0) {
      restSteps--;
      return;
    }
    if (position.block() == 0) {
      position = new ScrubPosition(0, clock.millis(), position.verifiedSinceMs());
    }
    if (passSteps++ == 0) {
      passEnd = catalog.lastBlock();
    }
    List<Long> page = catalog.blocksAfter(position.block(), PAGE);
    if ((checkSome(page) && page.size() < PAGE) || isChasingNewBlocks()) {
      position = new ScrubPosition(0, position.passStartedMs(), position.passStartedMs());
      restSteps = Math.min(passBlocks, PASS_STEPS_MIN) - passSteps;
      passBlocks = 0;
      passSteps = 0;
    }
    if (nextSave.passed() && !page.isEmpty()) {
      nextSave = clock.deadline(SAVE_EVERY);
      save();
    }
  }

  /** Blocks may be written faster than they are checked, and then the pass would never end. */
  private boolean isChasingNewBlocks() {
    return passSteps >= PASS_STEPS_MIN && position.block() >= passEnd;
  }

  /** Returns true if all of the blocks fit into one step. */
  private boolean checkSome(List<Long> blocks) throws InterruptedException {
    long bytes = 0;
    for (long block : blocks) {
      boolean held = isHeld.test(block);
      bytes += held ? Math.clamp(catalog.blockLength(block), BLOCK_BYTES_MIN, STEP_BYTES) : 0;
      if (bytes > STEP_BYTES) {
        return false;
      }
      // First, so that a block whose check always fails does not hold up the others.
      position = new ScrubPosition(block, position.passStartedMs(), position.verifiedSinceMs());
      if (held) {
        passBlocks++;
        corrupt.replace(block); // Verifies the block first.
      }
    }
    return true;
  }

  void save() {
    try {
      if (disk.isPresent()) {
        position.save(disk.get());
      }
    } catch (IOException e) {
      log.debug("cannot save the scrub position: {}", e.toString());
    }
  }
}
