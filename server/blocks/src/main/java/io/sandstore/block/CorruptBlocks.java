package io.sandstore.block;

import io.sandstore.host.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Replaces the corrupt blocks that readers and the scrubber find. One thread does the work. */
final class CorruptBlocks {
  private static final Logger log = LoggerFactory.getLogger(CorruptBlocks.class);

  final AtomicLong found = new AtomicLong();
  final AtomicLong repaired = new AtomicLong();
  private final LocalMember local;
  private final BlockFetcher fetcher;
  private final PresenceCheck presence;

  /** Blocks that could not be replaced yet, in the order of the last attempts. */
  private final LinkedHashSet<Long> lost = new LinkedHashSet<>();

  private volatile long foundAtNanos;

  CorruptBlocks(LocalMember local, BlockFetcher fetcher, PresenceCheck presence) {
    this.local = local;
    this.fetcher = fetcher;
    this.presence = presence;
  }

  /**
   * Replaces a damaged or missing block by another member's copy. Where that cannot be had now, it
   * is tried again later, and all else goes on meanwhile.
   */
  void replace(long block) throws InterruptedException {
    if (lost.contains(block) && fetcher.failures.isPaused(block)) {
      return;
    }
    try {
      // The catalog is read last: the block may be released and deleted during the check.
      if (fetcher.hasWhole(block) || local.catalog.blockLength(block) == 0 || hasMovedAway(block)) {
        lost.remove(block);
        return;
      }
      if (!lost.contains(block) && mayBeAbsent(block)) {
        return;
      }
      if (lost.add(block)) {
        foundAtNanos = local.clock.nanos();
        found.incrementAndGet();
        log.warn("block {} is corrupt on this node; repairing it", block);
      }
      if (rewriteFromCache(block) || fetcher.fetch(block)) {
        lost.remove(block);
        repaired.incrementAndGet();
        log.info("block {} was repaired", block);
      }
    } catch (IOException | RuntimeException | Error e) {
      fetcher.failures.failed(block);
      log.debug("cannot repair block {} yet: {}", block, e.toString());
    }
  }

  /** After a failed scrub, the page cache may have the only intact bytes in the cluster. */
  private boolean rewriteFromCache(long block) {
    try {
      ByteBuffer data = ByteBuffer.allocate(local.catalog.blockLength(block));
      try (BufferPool.Lease cached = local.store.read(block, 0, data.capacity())) {
        data.put(cached.buffer()).flip();
      }
      local.store.copy(block, data, local.store.sums(Optional.empty(), data));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Returns true if the block is missing but the disk is not to blame: the log that deleted it is
   * being replayed, it came with a snapshot, or there was no space for it. {@link PresenceCheck}
   * fetches it if it is still needed.
   */
  private boolean mayBeAbsent(long block) {
    return !local.store.has(block) && (!presence.isComplete() || local.store.owesBlocks());
  }

  /** One at a time: each may take as long as others are silent. */
  void replaceNextOfLost() throws InterruptedException {
    if (!lost.isEmpty()) {
      long next = lost.getFirst();
      lost.addLast(next);
      replace(next);
    }
  }

  boolean foundWithin(Duration time) {
    return found.get() > 0 && local.clock.nanos() - foundAtNanos < time.toNanos();
  }

  /** Also true for a lost block, which has no holders. */
  private boolean hasMovedAway(long block) {
    return local.isLost(block) || (local.usesTopology() && !fetcher.reader.isHolder(block));
  }
}
