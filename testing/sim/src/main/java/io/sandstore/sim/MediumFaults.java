package io.sandstore.sim;

import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;

/** Runs one medium on the simulated disk: without faults, on a full disk, corrupt, and crashing. */
final class MediumFaults {

  private static final int MIB = 1 << 20;

  /** A simulated disk is on the heap, and twice. */
  private static final int FILL_BLOCKS_MAX = 96;

  private static final Duration RECLAIM_LIMIT = Duration.ofMinutes(1);
  private static final int CORRUPTIONS = 12;
  static final int CRASHES = 12;
  private static final int OPERATIONS = 12;
  private static final int CHANGES_BEFORE_CRASH_MAX = 120;
  private static final long CHANGE_NANOS_MAX = 1_000_000;

  private interface Use {
    void run(SimProcess process, MediumCalls calls) throws IOException, InterruptedException;
  }

  private final BlockMedium.Provider provider;
  private final Map<String, String> options;
  private final World world;
  private final Random random;
  private final SimNetwork network;
  private SimDisk disk;

  MediumFaults(BlockMedium.Provider provider, Map<String, String> options, long seed) {
    this.provider = provider;
    this.options = options;
    this.world = new World(seed);
    this.random = world.random;
    this.network = new SimNetwork(world);
    this.disk = emptyDisk();
  }

  private SimDisk emptyDisk() {
    SimDisk empty = new SimDisk(new Random(random.nextLong()));
    empty.atomicRenames = true;
    return empty;
  }

  /** Checks the rules that need the simulated disk, apart from those for crashes. */
  void checkContract() {
    run("UsesDisk", this::usesDisk);
    disk = emptyDisk();
    SimProcess process = new SimProcess(world, "medium", network);
    disk.observer = (_, _) -> delay(process);
    MediumContract contract =
        new MediumContract(provider, options, process.host, disk, random.nextLong());
    run(process, "Contract", contract::check);
    require(process.haltedBy().isEmpty(), "Contract", "it halted: %s", process.haltedBy());
    requireOwnDirectory();
    disk = emptyDisk();
    disk.capacityBytes = 1024 * MIB;
    run("ReportsSpace", this::reportsSpace);
    disk = emptyDisk();
    run("FullMedium", this::survivesFullDisk);
    for (int i = 0; i < CORRUPTIONS; i++) {
      survivesCorruption();
    }
  }

  /** Opens the medium in a new process, which ends without closing it. */
  private void run(String rule, Use use) {
    SimProcess process = new SimProcess(world, "medium", network);
    run(process, rule, () -> use.run(process, open(process)));
    require(process.haltedBy().isEmpty(), rule, "it halted: %s", process.haltedBy());
  }

  private void run(SimProcess process, String rule, BrokenRule.Calls calls) {
    Tasks.simulate(world, process, rule, calls);
    process.kill();
  }

  private MediumCalls open(SimProcess process) throws IOException {
    return new MediumCalls(provider.open(process.host, disk, options), random);
  }

  /** Lets other threads run in the middle of a call. */
  private void delay(SimProcess process) {
    if (random.nextBoolean()) {
      process.park(random.nextLong(CHANGE_NANOS_MAX));
    }
  }

  private void usesDisk(SimProcess process, MediumCalls calls) throws IOException {
    calls.write(1, calls.randomBytes(MIB));
    calls.medium().sync();
    requireOwnDirectory();
    require(
        disk.used() >= MIB,
        "UsesDisk",
        "the simulated disk holds %d bytes after %d random bytes were synced, so no fault can be"
            + " injected; store blocks through the Disk that open() receives",
        disk.used(),
        MIB);
  }

  private void requireOwnDirectory() {
    for (String path : disk.paths("")) {
      require(path.startsWith("blocks/"), "UsesDisk", "the file %s is not below blocks/", path);
    }
  }

  private void reportsSpace(SimProcess process, MediumCalls calls) throws IOException {
    calls.write(1, calls.randomBytes(MIB));
    calls.medium().sync();
    AtomicInteger accesses = new AtomicInteger();
    disk.observer = (_, _) -> accesses.incrementAndGet();
    disk.failsToRead = () -> accesses.incrementAndGet() < 0;
    BlockMedium.Space space = calls.medium().space();
    require(accesses.get() == 0, "ReportsSpace", "space() reads or writes files");
    require(
        space.freeBytes() > 0 && space.freeBytes() < space.totalBytes(),
        "ReportsSpace",
        "with one block on a large disk, free bytes must be between 0 and the total: %s",
        space);
  }

  private void survivesFullDisk(SimProcess process, MediumCalls calls)
      throws IOException, InterruptedException {
    String rule = "FullMedium";
    List<byte[]> blocks = new ArrayList<>(List.of(calls.randomBytes(MIB)));
    calls.write(1, blocks.getFirst());
    calls.medium().sync();
    disk.capacityBytes = disk.used() + 8 * MIB;
    long free = calls.medium().space().freeBytes();
    for (byte[] next; tryWrite(calls, blocks.size() + 1, next = calls.randomBytes(MIB)); ) {
      blocks.add(next);
      require(
          blocks.size() <= FILL_BLOCKS_MAX,
          rule,
          "it stored %d MiB after the disk was limited to 8 MiB more; it must throw"
              + " NoRoomException, and for this check preallocate less",
          blocks.size());
    }
    long left = calls.medium().space().freeBytes();
    require(
        left < free && left <= 8 * MIB,
        "ReportsSpace",
        "it reported %d free bytes at first, and %d when it was full",
        free,
        left);

    disk.capacityBytes = disk.used();
    byte[] replacement = calls.randomBytes(2 * MIB);
    if (tryWrite(calls, 1, replacement)
        || calls.read(1, 0, 2 * MIB + 1).filter(b -> Arrays.equals(b, replacement)).isPresent()) {
      blocks.set(0, replacement);
    }
    calls.medium().sync();
    calls.requireBlock("AtomicReplace", 1, blocks.getFirst());
    disk.capacityBytes = disk.used();
    for (int id = 1; id <= blocks.size(); id++) {
      calls.requireBlock(rule, id, blocks.get(id - 1));
      calls.medium().delete(id);
    }
    calls.medium().sync();
    var deadline = process.host.clock().deadline(RECLAIM_LIMIT);
    while (!tryWrite(calls, 1, blocks.getLast())) {
      require(
          !deadline.passed(),
          "FreesSpace",
          "it is still full %d s after all blocks were deleted",
          RECLAIM_LIMIT.toSeconds());
      process.host.clock().sleep(Duration.ofSeconds(1));
    }
  }

  private static boolean tryWrite(MediumCalls calls, long id, byte[] bytes) throws IOException {
    try {
      calls.write(id, bytes);
      return true;
    } catch (NoRoomException e) {
      return false;
    }
  }

  /**
   * After a flipped bit or a bad sector, a node restarts and replaces the blocks it cannot read.
   */
  private void survivesCorruption() {
    String rule = "Repairable";
    disk = emptyDisk();
    Use writeAll =
        (_, calls) -> {
          for (long id = 1; id <= 8; id++) {
            byte[] block = calls.randomBytes(1 + random.nextInt(100));
            calls.write(id, block);
            calls.requireBlock(rule, id, block);
          }
          calls.medium().sync();
        };
    run(rule, writeAll);
    var _ = disk.damage(_ -> true);
    run(
        rule,
        (process, calls) -> {
          for (long id : calls.listAll()) {
            try {
              var _ = calls.read(id, 0, 100);
            } catch (IOException e) {
              // The node repairs it.
            }
          }
          writeAll.run(process, calls);
        });
  }

  /**
   * Crashes the medium repeatedly under load and during recovery, with or without a power loss.
   *
   * @return how often a synced block was found intact after a crash
   */
  int checkCrashes() {
    disk = emptyDisk();
    MediumLoad load = new MediumLoad(1);
    String crash = "the first start";
    for (int i = 0; i < CRASHES; i++) {
      // Without replacements at first, so that a missing fsync is reported as such.
      boolean fsyncFailed = runUntilCrash(load, crash, i >= CRASHES / 2);
      boolean powerLoss = fsyncFailed || random.nextInt(4) > 0;
      if (powerLoss) {
        disk.loseUnforced();
      }
      crash = (fsyncFailed ? "a failed fsync and " : "") + (powerLoss ? "a power loss" : "a kill");
    }
    disk.observer = (_, _) -> {};
    disk.forceFailure = 0;
    String last = crash;
    run("Recovers", (_, calls) -> load.verifyRecovered(calls, last));
    return load.verified();
  }

  /** Returns true if an fsync failed. */
  private boolean runUntilCrash(MediumLoad load, String previousCrash, boolean replaces) {
    SimProcess process = new SimProcess(world, "medium", network);
    AtomicInteger changesLeft =
        new AtomicInteger(random.nextInt(random.nextInt(4) == 0 ? 8 : CHANGES_BEFORE_CRASH_MAX));
    disk.observer =
        (_, _) -> {
          delay(process);
          if (changesLeft.getAndDecrement() == 0) {
            process.killSelf();
          }
        };
    List<String> failedFsyncs = new ArrayList<>();
    disk.forceFailed = failedFsyncs::add;
    disk.forceFailure = replaces && random.nextInt(3) == 0 ? 0.1 : 0;
    try {
      run(
          process,
          "Recovers",
          () -> {
            MediumCalls calls = open(process);
            load.verifyRecovered(calls, previousCrash);
            Tasks.run(
                process.host.threads(), "ThreadSafe", load.tasks(calls, OPERATIONS, replaces));
          });
    } catch (BrokenRule e) {
      // A medium reports a failed fsync with an exception, and the node then halts.
      if (failedFsyncs.isEmpty() || !(e.getCause() instanceof IOException)) {
        throw e;
      }
      process.kill();
    }
    require(
        process.haltedBy().isEmpty() || !failedFsyncs.isEmpty(),
        "Recovers",
        "it halted: %s",
        process.haltedBy());
    return !failedFsyncs.isEmpty();
  }
}
