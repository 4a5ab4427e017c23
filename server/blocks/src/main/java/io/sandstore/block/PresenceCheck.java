package io.sandstore.block;

import io.sandstore.replication.Catalog;
import io.sandstore.wire.Member;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that the blocks recorded on this member are in its store, and fetches the others. A pass
 * runs in bounded steps after a start and after an installed snapshot. One thread calls {@link
 * #step}; the other methods are thread-safe.
 */
final class PresenceCheck {
  private static final Logger log = LoggerFactory.getLogger(PresenceCheck.class);
  private static final int PAGE = 256;
  private static final int STEP_ROWS = 16_384;

  /** Missing blocks that are retried one by one. With more, the pass is repeated. */
  private static final int MISSING_MAX = 4096;

  private final LocalMember local;
  private final BlockFetcher fetcher;
  private final Set<Long> missing = new TreeSet<>();
  private final AtomicLong passesRequested = new AtomicLong(1);
  private volatile long passesStarted;
  private volatile boolean scanning;
  private volatile boolean lacksSome;

  /** True while the pass after a start has checked some blocks and found all of them. */
  private volatile boolean trusted;

  private boolean overflowed;
  private long cursor;
  private long end;
  private long skippedUpTo;
  private LongPredicate found = _ -> false;

  PresenceCheck(LocalMember local, BlockFetcher fetcher) {
    this.local = local;
    this.fetcher = fetcher;
  }

  void restart() {
    passesRequested.incrementAndGet();
  }

  private boolean isRequested() {
    return passesStarted != passesRequested.get();
  }

  /**
   * Returns true if no block is known or likely to be missing. After an ordinary restart one clean
   * step is enough, so that readiness does not depend on the number of blocks.
   */
  boolean isComplete() {
    return !isRequested() && !isUrgent() && !lacksSome;
  }

  /** Returns true if readiness waits for the rest of the current pass. */
  boolean isUrgent() {
    return scanning && !trusted;
  }

  void step() throws InterruptedException {
    Optional<Member> member = local.member();
    boolean replayed = local.cluster.hasReplayed();
    if (member.isEmpty() || !(replayed || local.store.owesBlocks())) {
      return;
    }
    List<Long> retries =
        missing.stream()
            .filter(block -> HolderMask.has(local.catalog.where(block).orElse(0), member.get()))
            .toList();
    missing.retainAll(new HashSet<>(retries));
    fetcher.obtain(retries).forEach(missing::remove);
    boolean afterStart = replayed && passesStarted == 0;
    if ((replayed && isRequested()) || (!scanning && (overflowed || local.store.owesBlocks()))) {
      begin(replayed);
      // A fetch that a restart interrupted has left out the newest blocks, so those come first.
      cursor = afterStart ? Math.max(0, end - STEP_ROWS / 2) : 0;
      skippedUpTo = cursor;
    }
    boolean clean = true;
    for (int rows = 0; scanning && local.running && rows < STEP_ROWS; rows += PAGE) {
      clean &= checkPage(member.get());
    }
    boolean ordinaryStart = afterStart && passesStarted == 1 && !local.store.awaitsDisk();
    trusted = clean && (trusted || ordinaryStart);
    lacksSome = overflowed || !missing.stream().allMatch(fetcher.lost::isUnrecorded);
  }

  private void begin(boolean replayed) {
    trusted = false;
    scanning = true;
    if (replayed) {
      passesStarted = passesRequested.get();
    }
    overflowed = false;

    end = local.catalog.lastBlock();
    found = local.store.takeFound();
  }

  /** Returns true if no block of the next page was absent. */
  private boolean checkPage(Member member) throws InterruptedException {
    List<Catalog.Row> page = local.catalog.rowsAfter(cursor, PAGE);
    List<Long> absent =
        page.stream()
            .filter(row -> HolderMask.has(row.where(), member))
            .map(Catalog.Row::block)
            .filter(
                block -> !found.test(block) && !local.store.has(block) && !missing.contains(block))
            .toList();
    if (!absent.isEmpty()) {
      if (!lacksSome) {
        log.info(
            "{} blocks are missing on this node, starting at block {}",
            absent.size(),
            absent.getFirst());
      }
      lacksSome = true;
      Set<Long> failed = new TreeSet<>(absent);
      fetcher.obtain(absent).forEach(failed::remove);
      if (missing.size() + failed.size() <= MISSING_MAX) {
        missing.addAll(failed);
      } else {
        overflowed = true;
      }
    }
    cursor = page.isEmpty() ? end : page.getLast().block();
    if (cursor >= end && skippedUpTo > 0) {
      cursor = 0;
      end = skippedUpTo;
      skippedUpTo = 0;
    } else if (cursor >= end) {
      scanning = false;
      found = _ -> false;
    }
    return absent.isEmpty();
  }
}
