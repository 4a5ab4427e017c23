package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The shipped wiring under faults. {@code -Dsim.seeds=N} runs more. */
@Tag("seeds")
class SimulationTest {

  private static final int SEEDS = Integer.getInteger("sim.seeds", 300);
  private static final int FIRST = Integer.getInteger("sim.first", 1);
  private static final int STEPS = Integer.getInteger("sim.steps", 10_000);

  /** Each worker pays for its own JIT compilation, so one CPU can be left to other test classes. */
  private static final int WORKERS =
      Math.max(
          1, Runtime.getRuntime().availableProcessors() - Integer.getInteger("sim.spareCpus", 0));

  private static SeedWorkers workers;

  @BeforeAll
  static void startWorkers() throws IOException {
    String[] sameFlags =
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
            .filter(option -> option.startsWith("-XX:"))
            .toArray(String[]::new);
    workers = new SeedWorkers(WORKERS, sameFlags);
  }

  @AfterAll
  static void stopWorkers() {
    workers.close();
  }

  private record Run(
      String fingerprint,
      long acknowledged,
      long caughtUp,
      long clean,
      long locked,
      long told,
      List<String> faults) {

    static Run of(String text) {
      String[] words = text.split(" ", 7);
      List<String> faults = words[6].isEmpty() ? List.of() : Arrays.asList(words[6].split(";", -1));
      return new Run(
          words[0],
          Long.parseLong(words[1]),
          Long.parseLong(words[2]),
          Long.parseLong(words[3]),
          Long.parseLong(words[4]),
          Long.parseLong(words[5]),
          faults);
    }
  }

  /**
   * Returns the seed count for a profile other than raft: {@code sim.otherSeeds}, or else a
   * fraction of raft's, but 50 or more.
   */
  private static int share(int divisor) {
    return Integer.getInteger("sim.otherSeeds", Math.max(Math.min(SEEDS, 50), SEEDS / divisor));
  }

  private List<Run> all(String profile, int seeds) throws Exception {
    Map<Long, String> results = workers.run(profile, FIRST, seeds, STEPS);
    assertThat(results).hasSize(seeds);
    assertThat(results.entrySet().stream().filter(e -> e.getValue().startsWith("FAILED")))
        .as("replay one with: make sim SEED=...")
        .isEmpty();
    return results.values().stream().map(Run::of).toList();
  }

  /** One that somebody else wrote, of other parts, under the faults that it promises to survive. */
  @Test
  void aProfileInMemoryKeepsWhatItPromisesUnderAnySeed() throws Exception {
    int seeds = Math.max(1, SEEDS / 10);
    List<Run> runs = all("toy", seeds);
    assertThat(runs.stream().mapToLong(Run::acknowledged).sum()).isGreaterThan(seeds * 20L);
    assertThat(runs.stream().flatMap(run -> run.faults.stream()).map(f -> f.split("=")[0]))
        .contains("pause", "slow node", "partition", "clock jump")
        .doesNotContain("kill", "wipe", "power loss of all", "stop");
  }

  @Test
  void nothingAcknowledgedIsLostUnderAnySeed() throws Exception {
    List<Run> runs = all("raft", SEEDS);
    Map<String, Integer> faults = new TreeMap<>();
    for (Run run : runs) {
      for (String fault : run.faults) {
        int at = fault.lastIndexOf('=');
        faults.merge(
            fault.substring(0, at), Integer.parseInt(fault.substring(at + 1)), Integer::sum);
      }
    }
    long acknowledged = runs.stream().mapToLong(Run::acknowledged).sum();
    assertThat(faults.remove(Simulation.COMPACTED)).as("blocks compacted").isPositive();
    Integer batches = faults.remove(WriteBackLoad.BATCHES);
    if (SEEDS >= 3 * Guests.WRITING_BACK) {
      assertThat(batches).as("batches written back").isPositive();
    }
    int count = faults.values().stream().mapToInt(Integer::intValue).sum();
    System.out.printf(
        "%d seeds, %d operations acknowledged, %d faults: %s%n",
        SEEDS, acknowledged, count, faults);
    System.out.printf(
        "from the last fault until all had everything: at most %s, until all was clean: %s%n",
        Duration.ofMillis(runs.stream().mapToLong(Run::caughtUp).max().orElse(0)),
        Duration.ofMillis(runs.stream().mapToLong(Run::clean).max().orElse(0)));
    long locked = runs.stream().mapToLong(Run::locked).sum();
    long told = runs.stream().mapToLong(Run::told).sum();
    System.out.printf("%d locks held, %d changes told to those who watch%n", locked, told);
    assertThat(acknowledged).isGreaterThan(SEEDS * 20L);
    assertThat(count).isGreaterThan(SEEDS * 3);
    assertThat(locked).isGreaterThan(SEEDS);
    assertThat(told).isGreaterThan(SEEDS);
  }

  /** Clients of one member each, which read there, are told nothing old. */
  @Test
  void everyMemberAnswersReadsLinearizablyUnderAnySeed() throws Exception {
    int seeds = share(2);
    List<Run> runs = all("read", seeds);
    assertThat(runs.stream().mapToLong(Run::acknowledged).sum()).isGreaterThan(seeds * 20L);
  }

  /** The suite {@code membership} runs many more. */
  @Test
  void membershipChangesUnderFaultsLoseNothing() throws Exception {
    assertThat(all("raft" + Resizer.SUFFIX, 2).stream().flatMap(run -> run.faults.stream()))
        .anyMatch(fault -> fault.startsWith("added node"));
  }

  /** The suite {@code disks} runs many more. */
  @Test
  void lostSwappedAndDrainedDisksLoseNothing() throws Exception {
    for (String profile : List.of("raft", "flash")) {
      assertThat(all(profile + DiskFaults.SUFFIX, 2).stream().flatMap(run -> run.faults.stream()))
          .anyMatch(fault -> fault.contains("disk"));
    }
  }

  /** The same promise, kept in another way. */
  @Test
  void blocksInSegmentsAreKeptUnderAnySeed() throws Exception {
    int seeds = share(5);
    List<Run> runs = all("flash", seeds);
    assertThat(runs.stream().mapToLong(Run::acknowledged).sum()).isGreaterThan(seeds * 20L);
  }

  /**
   * In memory: processes end, are cut off and stand still, and what was acknowledged is there while
   * one is left that has it.
   */
  @Test
  void aChainKeepsWhatItAcknowledgedUnderAnySeed() throws Exception {
    int seeds = share(5);
    List<Run> runs = all("chain", seeds);
    assertThat(runs.stream().mapToLong(Run::acknowledged).sum()).isGreaterThan(seeds * 20L);
  }

  /** A block's copies go from holder to holder there: some have it when one in between ends. */
  @Test
  void blocksThatGoDownAChainAreKeptUnderAnySeed() throws Exception {
    int seeds = share(20);
    List<Run> runs = all("relay", seeds);
    assertThat(runs.stream().mapToLong(Run::acknowledged).sum()).isGreaterThan(seeds * 20L);
  }

  /**
   * Also in another process, whose hashes and orders of sets are others, and after other seeds:
   * with two processes and with three, most seeds have different ones before them.
   */
  @Test
  @Tag("long")
  @Tag("seeds")
  void theSameSeedGivesTheSameRun() throws Exception {
    try (SeedWorkers three = new SeedWorkers(3, Planted.SHORT_LIVED);
        SeedWorkers two = new SeedWorkers(2, Planted.SHORT_LIVED)) {
      assertThat(three.run("raft", 4711, 20, STEPS)).isEqualTo(two.run("raft", 4711, 20, STEPS));
    }
  }
}
