package io.sandstore.sim;

import io.sandstore.node.Build;
import io.sandstore.node.Inspection;
import io.sandstore.node.Node;
import io.sandstore.sim.Invariants.Replica;
import java.io.IOException;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** One node of a simulated cluster: its disk and its clocks stay, its process comes and goes. */
final class Member {

  /** Changes after the one of a name that belong to the same change of files, more or less. */
  private static final int STEPS_OF_A_CHANGE = 8;

  final String name;
  final SimDisk disk;
  final SimMounts mounts;
  private final IdentityHashMap<SimDisk, Long> deviceStalls = new IdentityHashMap<>();
  final SimProcess.Clocks clocks = new SimProcess.Clocks();
  SimProcess process;
  private final Simulation simulation;
  private @Nullable Node node;
  private @Nullable Replica replica;
  private int generation;

  /** Counts down from the last change of a name among the log, the snapshots and the identity. */
  private int stepsLeft;

  /** What the next crash between two steps does; nothing if none is wanted. */
  private @Nullable Runnable crashBetweenSteps;

  /** Until when a disk refuses something, which is a reason for a process to end itself. */
  private long badDiskUntil = Long.MIN_VALUE;

  /** Of which a force by this process failed. */
  private final Set<String> notForced = new HashSet<>();

  /** One of those that it forced again all the same. */
  Optional<String> forcedAgain = Optional.empty();

  private boolean wiped;
  private long compactedEarlier;
  private Set<SimDisk.Change> stalledChanges = Set.of();
  private long stalledUntil;
  private long lastStallEnd;

  /** What its next process is started as. */
  Build build;

  /** When that changed last. */
  long rolledAtNanos = Long.MIN_VALUE / 2;

  /** Whether the log or the snapshot was damaged when this disk's identity was written last. */
  private boolean damagedBeforeIdentity;

  Member(Simulation simulation, String name, Build build) {
    this.simulation = simulation;
    this.name = name;
    this.build = build;
    World world = simulation.world;
    this.disk = new SimDisk(new Random(world.random.nextLong()));
    this.disk.atomicRenames = simulation.hasMedium;
    this.mounts = new SimMounts(new Random(name.hashCode()));
    if (simulation.hasDisks) {
      DiskFaults.equip(mounts, world.random);
      mounts.devices().forEach(device -> device.atomicRenames = true);
    }
    this.process = new SimProcess(world, name, simulation.network, clocks);
    begin(process);
  }

  void boot() {
    compactedEarlier = compactedBlocks();
    generation++;
    node = null;
    replica = null;
    stepsLeft = 0;
    process = new SimProcess(simulation.world, name, simulation.network, clocks);
    begin(process);
  }

  /** Returns the number of blocks that all its processes have compacted. */
  long compactedBlocks() {
    return compactedEarlier + (replica == null ? 0 : replica.inspection().compactedBlocks());
  }

  /** Which of its processes this one is. */
  int generation() {
    return generation;
  }

  Optional<Node> node() {
    return Optional.ofNullable(node).filter(n -> process.alive());
  }

  Optional<Inspection> inspect() {
    return replica().map(Replica::inspection);
  }

  /** What runs, once it is in the cluster. */
  Optional<Replica> replica() {
    Node current = node;
    if (replica == null && current != null) {
      replica = current.inspect().map(i -> new Replica(name, i)).orElse(null);
    }
    return Optional.ofNullable(replica).filter(r -> process.alive() && !isRetired());
  }

  /** Returns true if the node still runs, but has stopped serving because it was removed. */
  boolean isRetired() {
    return node != null && node.isRetired() && process.alive();
  }

  /** Something is done to the disk that a process may end itself for, now and a while after. */
  void badDisk(long untilNanos) {
    badDiskUntil = Math.max(badDiskUntil, untilNanos);
  }

  /** True if this disk gave its process a reason to end itself. */
  boolean hadBadDisk() {
    return simulation.world.nowNanos() <= badDiskUntil || disk.isDamaged("");
  }

  /** Blocks these kinds of disk operations until then. */
  void stallDisk(Set<SimDisk.Change> changes, long untilNanos) {
    stalledChanges = changes;
    stalledUntil = untilNanos;
    lastStallEnd = Math.max(lastStallEnd, untilNanos);
  }

  /** Blocks the changes of one of the disks for blocks until then. */
  void stallDevice(SimDisk device, long untilNanos) {
    deviceStalls.merge(device, untilNanos, Math::max);
    lastStallEnd = Math.max(lastStallEnd, untilNanos);
  }

  /** A stall cannot be ended early, because its operations are already waiting. */
  boolean isStalled() {
    return lastStallEnd > simulation.world.nowNanos();
  }

  void wipe() {
    disk.wipe();
    if (simulation.hasDisks && simulation.world.random.nextBoolean()) {
      mounts.devices().forEach(SimDisk::wipe);
    }
    wiped = true;
  }

  /** True if the identity that this disk has now was made for a reason: told once for each. */
  boolean startedOverForCause() {
    boolean may = wiped || damagedBeforeIdentity;
    wiped = false;
    return may;
  }

  /** Ends the process, by this, between two steps of the next change of files. */
  void crashBetweenSteps(Runnable how) {
    crashBetweenSteps = how;
  }

  /** A crash that has not come yet does not come any more. */
  void crashNoMore() {
    crashBetweenSteps = null;
  }

  private void begin(SimProcess booted) {
    booted.stateBytesMax = simulation.stateBytesMax();
    disk.observer = (change, path) -> beforeChange(booted, change, path);
    for (SimDisk device : mounts.devices()) {
      device.observer =
          (change, path) -> {
            long stall = deviceStalls.getOrDefault(device, 0L) - simulation.world.nowNanos();
            if (stall > 0) {
              booted.park(stall);
            }
            beforeChange(booted, change, "blocks on a disk: " + path);
          };
    }
    notForced.clear();
    disk.forceFailed = notForced::add;
    disk.failsToRead = simulation.failsToRead(this);
    Build started = build;
    booted.host.threads().start("main", () -> main(booted, started));
  }

  private void beforeChange(SimProcess booted, SimDisk.Change change, String path) {
    Random random = simulation.world.random;
    if (change == SimDisk.Change.FORCE && booted.alive() && notForced.contains(path)) {
      forcedAgain = Optional.of(path);
    } else if (change == SimDisk.Change.NAME) {
      notForced.remove(path); // another file from now on
    }
    if (stalledChanges.contains(change) && stalledUntil > simulation.world.nowNanos()) {
      booted.park(stalledUntil - simulation.world.nowNanos());
    }
    if (change == SimDisk.Change.FORCE && simulation.scenario.forceNanos() > 0) {
      booted.park(random.nextLong(simulation.scenario.forceNanos()));
    }
    if (change == SimDisk.Change.NAME && path.equals("identity")) {
      damagedBeforeIdentity = disk.isDamaged("raft/");
    }
    boolean between = false;
    if (!path.startsWith("blocks")) {
      between = stepsLeft-- > 0;
      if (change == SimDisk.Change.NAME) {
        stepsLeft = STEPS_OF_A_CHANGE;
      }
    }
    Runnable crash = crashBetweenSteps;
    if (between && crash != null && random.nextInt(6) == 0) {
      crashBetweenSteps = null;
      crash.run();
    } else if (simulation.crashesAtAChange()) {
      simulation.fault("crash at a write");
      simulation.powerLoss(this);
    }
    if (!booted.alive()) {
      booted.killSelf();
    }
  }

  private void main(SimProcess booted, Build build) {
    try {
      Node started =
          new Node(
              booted.host,
              disk,
              mounts,
              simulation.config(name),
              simulation.discovery(name),
              simulation.views(),
              build);
      if (process == booted) {
        node = started;
      }
      started.start();
    } catch (IOException e) {
      booted.host.halt().halt("cannot start: " + e.getMessage(), new StartFailure(e));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (RuntimeException e) {
      booted.host.halt().halt("cannot start: " + e, e);
    }
  }

  /** The cause of a halt before the node served. */
  static final class StartFailure extends Exception {
    private static final long serialVersionUID = 1;

    StartFailure(IOException cause) {
      super(cause);
    }
  }
}
