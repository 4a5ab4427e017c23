package io.sandstore.sim;

import io.sandstore.client.SandstoreClient;
import io.sandstore.health.internal.DiskChecks;
import io.sandstore.host.internal.IoTask;
import io.sandstore.wire.DiskStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Gives each node three disks, and fails, unmounts, swaps, fills, drains and adds them while the
 * other faults go on. Only one node loses disks, and every node keeps one.
 */
final class DiskFaults {

  /** Follows a profile's name to select such a run. */
  static final String SUFFIX = "+disks";

  static final String VICTIM = "sandstore-1";
  private static final List<String> PATHS = List.of("/a", "/b", "/c");
  private static final long SECOND = 1_000_000_000;

  private final Simulation simulation;
  private final World world;
  private final Random random;
  private final SandstoreClient admin;
  private final List<Runnable> remounts = new ArrayList<>();
  private int commandsInFlight;

  DiskFaults(Simulation simulation, SandstoreClient admin) {
    this.simulation = simulation;
    this.world = simulation.world;
    this.random = world.random;
    this.admin = admin;
  }

  /** Mounts a new machine's devices. Half of the nodes keep blocks in the data directory too. */
  static void equip(SimMounts mounts, Random random) {
    PATHS.forEach(mounts::plugIn);
    mounts.setting = "ssd=/a,hdd=/b,/c" + (random.nextBoolean() ? ",data" : "");
  }

  void begin() {
    world.after(2 * SECOND, this::next);
  }

  private void next() {
    if (simulation.healing()) {
      return;
    }
    List<Member> members = simulation.members();
    Member any = members.get(random.nextInt(members.size()));
    // The first device is the one that a node keeps.
    SimDisk device = any.mounts.devices().get(1 + random.nextInt(2));
    Optional<String> path = pathOf(any, device);
    switch (random.nextInt(8)) {
      case 0 -> swap(any);
      case 1 -> stall(any, device, random.nextLong(8 * SECOND));
      case 2 -> fill(device);
      case 3 ->
          path.ifPresent(
              at -> command("drained disk", () -> admin.members().drainDisk(any.name, at, false)));
      case 4 ->
          path.ifPresent(
              at -> command("added disk", () -> admin.members().addDisk(any.name, at, false)));
      default -> members.stream().filter(member -> member.name.equals(VICTIM)).forEach(this::lose);
    }
    world.after(random.nextLong(2 * SECOND), this::next);
  }

  private static Optional<String> pathOf(Member member, SimDisk device) {
    return PATHS.stream()
        .filter(path -> member.mounts.at(path).equals(Optional.of(device)))
        .findFirst();
  }

  private void lose(Member victim) {
    SimDisk device = victim.mounts.devices().get(1 + random.nextInt(2));
    Optional<String> path = pathOf(victim, device);
    if (path.isEmpty() || !simulation.settled()) {
      return;
    }
    switch (random.nextInt(4)) {
      case 0 -> {
        simulation.fault("failing force of a block disk");
        device.forceFailure = 0.5;
        world.after(random.nextLong(4 * SECOND), () -> device.forceFailure = 0);
      }
      case 1 -> {
        simulation.fault("replaced disk");
        simulation.kill(victim);
        device.wipe();
        world.after(
            random.nextLong(10 * SECOND),
            () ->
                pathOf(victim, device)
                    .ifPresent(
                        at ->
                            command(
                                "added disk", () -> admin.members().addDisk(VICTIM, at, true))));
      }
      case 2 -> stall(victim, device, 70 * SECOND);
      default -> unmount(victim, path.get(), device);
    }
  }

  private void unmount(Member member, String path, SimDisk device) {
    simulation.fault("unmounted disk");
    var _ = member.mounts.unmount(path);
    Runnable remount =
        () -> {
          if (pathOf(member, device).isEmpty()) {
            PATHS.stream()
                .filter(free -> member.mounts.at(free).isEmpty())
                .findFirst()
                .ifPresent(free -> member.mounts.mount(free, device));
          }
        };
    remounts.add(remount);
    world.after(random.nextLong(10 * SECOND), remount);
  }

  /** As after a reboot that has named the devices in another order. */
  private void swap(Member member) {
    if (commandsInFlight == 0 && member.inspect().isPresent()) {
      simulation.fault("swapped disks");
      simulation.powerLoss(member);
      member.mounts.swap(PATHS.get(random.nextInt(2)), PATHS.getLast());
    }
  }

  private void stall(Member member, SimDisk device, long nanos) {
    simulation.fault(nanos > 60 * SECOND ? "hung block disk" : "stall of a block disk");
    member.stallDevice(device, world.nowNanos() + nanos);
  }

  private void fill(SimDisk device) {
    simulation.fault("full block disk");
    device.capacityBytes = Math.max(1, device.used());
    world.after(random.nextLong(4 * SECOND), () -> device.capacityBytes = Simulation.ROOMY);
  }

  private void command(String fault, IoTask command) {
    commandsInFlight++;
    simulation
        .operator
        .host
        .threads()
        .start(
            fault,
            () -> {
              try {
                command.run();
                simulation.fault(fault);
              } catch (IOException e) {
                // Under faults it may be rejected, or time out.
              } finally {
                commandsInFlight--;
              }
            });
  }

  void heal() {
    remounts.forEach(Runnable::run);
    for (Member member : simulation.members()) {
      for (SimDisk device : member.mounts.devices()) {
        device.forceFailure = 0;
        device.capacityBytes = Simulation.ROOMY;
      }
    }
  }

  /** Returns what is wrong with the disks of a healed cluster; empty if nothing is. */
  Optional<String> problem() {
    for (Member member : simulation.members()) {
      if (!member.mounts.writtenBelow().isEmpty()) {
        return Optional.of(
            member.name + " wrote below a missing mount: " + member.mounts.writtenBelow());
      }
      try {
        for (DiskStatus disk : member.node().orElseThrow().status().ofThis().getDisksList()) {
          if (disk.getState() == DiskStatus.State.DRAINING) {
            return Optional.of("a drain on " + member.name + " has not ended: " + disk);
          }
          if (DiskChecks.isLost(disk) && !member.name.equals(VICTIM)) {
            return Optional.of(member.name + " does not use a sound disk: " + disk);
          }
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return Optional.empty();
  }
}
