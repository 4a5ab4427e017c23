package io.sandstore.sim;

import io.sandstore.client.ClusterMembers;
import io.sandstore.config.MemberSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;

/** An admin who adds, drains, removes and replaces nodes at random while faults occur. */
final class Resizer {

  /** Appended to a profile's name, this selects a simulation with membership changes. */
  static final String SUFFIX = "+resize";

  /** Long enough for several drains in a row. */
  static final Duration RUN_TIME = Duration.ofSeconds(60);

  /** Only seeds that it divides have {@link Guests}, which multiply the cost of a long run. */
  static final int WITH_GUESTS = 53;

  /** Checking nine nodes after every step would take longer than running them. */
  static final int STEPS_PER_CHECK = 16;

  private static final int NODES_MAX = 9;
  private static final long SECOND = 1_000_000_000;

  private final Simulation simulation;
  private final Random random;
  private final ResizeInvariants invariants;
  private final Map<String, MemberSettings> settings = new TreeMap<>();
  private final Map<String, Member> stopped = new TreeMap<>();
  private boolean done;

  Resizer(Simulation simulation, ResizeInvariants invariants) {
    this.simulation = simulation;
    this.invariants = invariants;
    this.random = new Random(simulation.world.random.nextLong());
    int zones = 1 + random.nextInt(4);
    Duration outAfter = Duration.ofSeconds(2L + random.nextInt(10));
    for (int i = 0; i < NODES_MAX; i++) {
      settings.put(
          "sandstore-" + i,
          new MemberSettings(
              "zone-" + random.nextInt(zones), "", 1L + random.nextInt(3), outAfter));
    }
  }

  MemberSettings settings(String name) {
    return Objects.requireNonNull(settings.get(name));
  }

  void begin() {
    simulation.world.after(random.nextLong(3 * SECOND), () -> add(1 + random.nextInt(6)));
    simulation.operator.host.threads().start("resize", this::run);
    stopRemoved();
  }

  /** Returns true once no request is in flight and none will follow. */
  boolean isDone() {
    return done;
  }

  private void run() {
    ClusterMembers admin = simulation.client(simulation.operator).members();
    while (!simulation.healing()) {
      try {
        request(admin);
      } catch (IOException e) {
        simulation.fault("membership change rejected or unconfirmed");
      }
      simulation.operator.park(random.nextLong((random.nextInt(4) == 0 ? 30 : 4) * SECOND));
    }
    done = true;
  }

  private void request(ClusterMembers admin) throws IOException {
    List<String> names =
        new ArrayList<>(simulation.members().stream().map(member -> member.name).toList());
    Collections.shuffle(names, random);
    int count = 1 + random.nextInt(3);
    // Nodes find the cluster through its founders, so one of those stays.
    List<String> removable =
        names.stream().filter(name -> !name.equals("sandstore-0")).limit(count).toList();
    switch (random.nextInt(7)) {
      case 0 -> simulation.world.after(0, () -> add(count));
      case 1 -> {
        admin.drain(names.subList(0, count));
        simulation.fault("drain");
      }
      case 2 -> {
        admin.undrain(names.subList(0, count));
        simulation.fault("undrain");
      }
      case 3 -> {
        admin.setVoters(random.nextBoolean() ? 3 : 5);
        simulation.fault("set voters");
      }
      case 4 -> {
        invariants.mayRemove(removable.subList(0, 1));
        admin.replace(removable.getFirst(), names.getLast());
        simulation.fault("replace");
      }
      default -> {
        invariants.mayRemove(removable);
        admin.remove(removable);
        simulation.fault("remove");
      }
    }
  }

  private void add(int count) {
    List<String> absent = new ArrayList<>(settings.keySet());
    simulation.members().forEach(member -> absent.remove(member.name));
    for (String name : absent.subList(0, Math.min(count, absent.size()))) {
      Member member = stopped.remove(name);
      if (member == null) {
        member = new Member(simulation, name, Rolls.NEWER);
      } else {
        member.boot();
      }
      simulation.add(member);
      simulation.fault(simulation.members().size() == NODES_MAX ? "ninth node" : "added node");
    }
  }

  /** Stops the nodes that were removed. Founders restart, because some clients know only them. */
  private void stopRemoved() {
    for (Member member : simulation.members()) {
      if (member.isRetired()) {
        simulation.kill(member);
        if (!simulation.addresses().containsKey(member.name)) {
          simulation.forget(member);
          stopped.put(member.name, member);
        }
      }
    }
    simulation.world.after(SECOND, this::stopRemoved);
  }
}
