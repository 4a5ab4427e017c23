package io.sandstore.node.internal.eviction;

import io.sandstore.host.Clock;
import io.sandstore.namespace.CacheFiles.CacheFile;
import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.namespace.internal.CacheSpace.Fill;
import io.sandstore.namespace.internal.CacheSpace.Resource;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.replication.BlockPlane;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Measures how much of each scarce resource eviction must free: block space, heap and quotas. Above
 * the high mark, that is down to one step below it. Only {@link #isScarce} is thread-safe.
 */
final class CachePressure {

  /** Blocks of evicted files are deleted within this time, which their readers may need. */
  private static final Duration ON_THE_WAY = Duration.ofSeconds(8);

  private static final int STEP_PERCENT_MAX = 5;

  /** A small file on a disk counts as one page. */
  private static final int PAGE_BYTES = 4096;

  /** An eviction whose blocks may still take space, and heap in the block index. */
  private record Gone(long atNanos, long blockBytes, long indexBytes) {}

  private final Clock clock;
  private final CacheSpace space;
  private final BlockPlane blocks;
  private final Budget budget;
  private final int highPercent;
  private final boolean inMemory;
  private final ArrayDeque<Gone> gone = new ArrayDeque<>();

  CachePressure(
      Clock clock,
      CacheSpace space,
      BlockPlane blocks,
      Budget budget,
      int highPercent,
      boolean inMemory) {
    this.clock = clock;
    this.space = space;
    this.blocks = blocks;
    this.budget = budget;
    this.highPercent = highPercent;
    this.inMemory = inMemory;
  }

  /**
   * Returns the amount to free of each scarce resource.
   *
   * @param full a writer got ENOSPC, so something must go even below the marks
   */
  Map<Resource, Long> needs(boolean full) throws IOException, InterruptedException {
    long now = clock.nanos();
    gone.removeIf(old -> now - old.atNanos > ON_THE_WAY.toNanos());
    Fill stored = blockSpace();
    long heap = space.heapBytes() + indexBytes() - gone.stream().mapToLong(Gone::indexBytes).sum();
    List<Fill> fills = new ArrayList<>(List.of(new Fill(Resource.HEAP, heap, budget.heapLimit())));
    if (!full) {
      long leaving = gone.stream().mapToLong(Gone::blockBytes).sum();
      fills.add(new Fill(Resource.BLOCKS, stored.used() - leaving, stored.limit()));
      fills.addAll(space.quotas());
    }
    Map<Resource, Long> needs = excess(fills);
    if (full && needs.isEmpty()) {
      needs.put(
          Resource.BLOCKS, Math.max(1, Math.max(0, stored.used() - high(stored)) + step(stored)));
    }
    return needs;
  }

  /** Returns the amount to free of each resource that is above the high mark. */
  Map<Resource, Long> excess(List<Fill> fills) {
    Map<Resource, Long> needs = new HashMap<>();
    for (Fill fill : fills) {
      if (isScarce(fill)) {
        needs.put(fill.resource(), fill.used() - high(fill) + step(fill));
      }
    }
    return needs;
  }

  /** Returns what remains of the {@link #excess} of those resources that still exceed the limit. */
  Map<Resource, Long> stillOverLimit(List<Fill> fills, Map<Resource, Long> remaining) {
    Map<Resource, Long> needs = new HashMap<>();
    for (Fill fill : fills) {
      long need = remaining.getOrDefault(fill.resource(), 0L);
      if (high(fill) - step(fill) + need > fill.limit()) {
        needs.put(fill.resource(), need);
      }
    }
    return needs;
  }

  boolean isScarce(Fill fill) {
    return fill.used() > high(fill);
  }

  private long high(Fill fill) {
    return percent(fill.limit(), highPercent);
  }

  private long step(Fill fill) {
    return percent(fill.limit(), Math.min(STEP_PERCENT_MAX, 100 - highPercent));
  }

  private static long percent(long amount, int percent) {
    return amount / 100 * percent + amount % 100 * percent / 100;
  }

  /** A disk's reserve is no capacity: a large one would stop writers below the mark. */
  private Fill blockSpace() throws IOException, InterruptedException {
    int members = Math.max(1, space.configuration().getMembersCount());
    BlockPlane.Capacity capacity = blocks.pooledCapacity(members);
    int replicas = blocks.replicas(members);
    long used = capacity.totalBytes() - capacity.freeBytes();
    long limit = inMemory ? capacity.totalBytes() : used + capacity.availableBytes();
    return new Fill(Resource.BLOCKS, used / replicas, limit / replicas);
  }

  /** As in {@link Budget}, the index counts only with metadata on disk. */
  private long indexBytes() {
    return space.isOnDisk() ? blocks.indexBytes() : 0;
  }

  private long indexBytesPerBlock() {
    return Math.ceilDiv(indexBytes(), Math.max(1, space.blockCount()));
  }

  /** Returns true if evicting a file may free something that is needed. */
  boolean helps(CacheFile file, Map<Resource, Long> needs) {
    boolean takesScarce =
        (needs.containsKey(Resource.HEAP) && (file.size() > 0 || !space.isOnDisk()))
            || needs.containsKey(Resource.BLOCKS);
    if (takesScarce && !space.isInSnapshot(file.inode())) {
      return true;
    }
    return !needs.isEmpty()
        && space.quotasOf(file.inode()).stream()
            .anyMatch(quota -> needs.containsKey(quota) && amount(file, quota) > 0);
  }

  /** Subtracts what evicting a file frees, and removes the needs that are met. */
  void subtract(CacheFile file, Map<Resource, Long> needs) {
    Stream<Resource> shared =
        space.isInSnapshot(file.inode()) ? Stream.of() : Stream.of(Resource.BLOCKS, Resource.HEAP);
    Stream.concat(shared, space.quotasOf(file.inode()).stream())
        .filter(needs::containsKey)
        .forEach(
            resource -> {
              if (needs.merge(resource, -amount(file, resource), Long::sum) <= 0) {
                needs.remove(resource);
              }
            });
  }

  private long amount(CacheFile file, Resource resource) {
    return switch (resource.kind()) {
      case BLOCKS -> blockBytes(file.size(), file.size() > 0 ? 1 : 0);
      case HEAP -> {
        CacheSpace.Footprint footprint = space.footprint(file.inode(), file.name());
        yield footprint.heapBytes() + footprint.extents() * indexBytesPerBlock();
      }
      case QUOTA_BYTES -> file.size();
      case QUOTA_FILES -> 1;
    };
  }

  private long blockBytes(long bytes, long files) {
    return inMemory ? bytes : Math.max(bytes, files * PAGE_BYTES);
  }

  /** Records an eviction, so that its blocks are not evicted for again while they are deleted. */
  void evicted(long files, long bytes) {
    gone.addLast(new Gone(clock.nanos(), blockBytes(bytes, files), files * indexBytesPerBlock()));
  }

  boolean evictedAfter(long nanos) {
    return !gone.isEmpty() && nanos - gone.getLast().atNanos < 0;
  }
}
