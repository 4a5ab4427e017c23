package io.sandstore.block;

import io.sandstore.host.Disk;
import io.sandstore.host.Mailbox;
import io.sandstore.replication.BackgroundBudget;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongPredicate;
import java.util.stream.Stream;

/**
 * Runs the background work of each disk on that disk's own threads: scrubbing, garbage collection
 * and moves. A store without disks counts as one. Thread-safe.
 */
final class Upkeep implements DiskRoster.Listener {

  private final LocalMember node;
  private final Optional<DiskSet> set;
  private final ScrubSchedule schedule;
  private final Duration collectorScan;
  private final SurplusCopies surplus;
  private final Mailbox<Long> damaged;
  private final Runnable onDisksChanged;
  private final Workers first;
  private final Map<BlockDisk, Workers> others = new ConcurrentHashMap<>();

  /** False while the disks join that were open before: the first check of presence covers them. */
  private volatile boolean running;

  private record Workers(
      LocalMember local, Scrubber scrubber, ReleasedBlocks released, GarbageCollector collector) {

    void start() {
      local.host.threads().start("scrub", scrubber::run);
      local.host.threads().start("collect", collector::run);
    }

    void stop() {
      local.running = false;
      scrubber.close();
    }
  }

  /**
   * @param disk stores the scrubber's position; empty if the blocks do not survive a restart
   * @param damaged receives the blocks that are corrupt or missing
   */
  Upkeep(
      LocalMember node,
      Optional<Disk> disk,
      ScrubSchedule schedule,
      Duration collectorScan,
      SurplusCopies surplus,
      Mailbox<Long> damaged,
      Runnable onDisksChanged) {
    this.node = node;
    this.set = node.store instanceof DiskSet disks ? Optional.of(disks) : Optional.empty();
    this.schedule = schedule;
    this.collectorScan = collectorScan;
    this.surplus = surplus;
    this.damaged = damaged;
    this.onDisksChanged = onDisksChanged;
    this.first =
        set.map(disks -> workers(disks, disks.roster.data, node.budget))
            .orElseGet(() -> workers(node, disk, _ -> true, node.store::delete));
  }

  private Workers workers(DiskSet disks, BlockDisk disk, BackgroundBudget budget) {
    DiskStore store = disk.store();
    LongPredicate own = block -> !disks.roster.hasSeveral() || store.holds(block);
    // The data directory's scrubber also finds the blocks that are on no disk.
    LongPredicate scrubbed = disk.isDataDirectory() ? own.or(block -> !disks.has(block)) : own;
    Workers workers =
        workers(
            node.on(store, budget),
            Optional.of(disk.disk),
            scrubbed,
            block -> (own.test(block) ? store : disks).delete(block));
    disk.scrubAge = workers.scrubber::age;
    workers.scrubber.whenCorrupt(disk::suspect);
    return workers;
  }

  private Workers workers(
      LocalMember local,
      Optional<Disk> disk,
      LongPredicate scrubbed,
      ReleasedBlocks.Deleter deleter) {
    ReleasedBlocks released = new ReleasedBlocks(local.clock, local.catalog, local.store, deleter);
    local.store.useBudget(local.budget);
    local.store.whenFull(released::deleteOldest);
    local.store.whenCorrupt(damaged::offer);
    return new Workers(
        local,
        new Scrubber(local, schedule, disk, damaged, scrubbed),
        released,
        new GarbageCollector(local, released, surplus, collectorScan));
  }

  void start() {
    first.start();
    set.ifPresent(disks -> disks.roster.listen(this));
    running = true;
  }

  @Override
  public void joined(BlockDisk disk) {
    // Reading the scrubber's position waits for the disk.
    node.host.threads().start("start the work of disk " + disk.id, () -> startWork(disk));
    if (running) {
      onDisksChanged.run();
    }
  }

  private void startWork(BlockDisk disk) {
    DiskSet disks = set.orElseThrow();
    Workers workers = workers(disks, disk, node.budget.forDisk());
    others.put(disk, workers);
    if (disk.hasLeft() || !node.running) {
      left(disk);
      return;
    }
    workers.start();
    new DiskMover(workers.local, disks, disk, damaged::offer).run();
  }

  @Override
  public void prepared() {
    DiskSet disks = set.orElseThrow();
    DiskMover mover = new DiskMover(first.local, disks, disks.roster.data, damaged::offer);
    node.host.threads().start("move blocks off the data directory", mover::run);
  }

  @Override
  public void left(BlockDisk disk) {
    Workers workers = others.remove(disk);
    if (workers != null) {
      node.host.threads().start("stop the work of disk " + disk.id, workers::stop);
    }
    onDisksChanged.run();
  }

  void close() {
    List.copyOf(others.keySet()).forEach(this::left);
    first.stop();
  }

  private Stream<Workers> all() {
    return Stream.concat(Stream.of(first), others.values().stream());
  }

  /** Passes garbage to the disks that have it. Does not block. */
  void release(List<Long> blocks) {
    if (others.isEmpty()) {
      first.released.add(blocks);
      return;
    }
    DiskRoster roster = set.orElseThrow().roster;
    for (long block : blocks) {
      List<BlockDisk> holders = roster.holders(block);
      for (BlockDisk disk : holders.isEmpty() ? List.of(roster.data) : holders) {
        others.getOrDefault(disk, first).released.add(List.of(block));
      }
    }
  }

  int releasedBlocks() {
    return all().mapToInt(workers -> workers.released.size()).sum();
  }

  void requestScan() {
    all().forEach(workers -> workers.collector.requestScan());
  }

  /** Returns a time within which every block here was written or verified. */
  Duration scrubAge() {
    return all().map(workers -> workers.scrubber.age()).max(Duration::compareTo).orElseThrow();
  }
}
