package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.sandstore.bench.Bench;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs two rounds whose rate is the number of the attempt that measured it. */
class ConductorTest {

  private static final Turn.Pair PAIR = new Turn.Pair("raft", "ext4");

  @TempDir Path directory;

  private IntConsumer duringAttempt = _ -> {};
  private Set<Integer> failingAttempts = Set.of();
  private Set<Integer> disturbedAttempts = Set.of();
  private long wallMillis;
  private int failingProbes;
  private int failingRegistryProbes;
  private int failingCloses;
  private int attempts;
  private int closed;

  private final class Attempt implements Conductor.Attempt {

    private final int round;

    Attempt(int round) {
      this.round = round;
    }

    @Override
    public Turn measure() {
      assertThat(closed).as("earlier attempts that were cleaned up").isEqualTo(attempts);
      duringAttempt.accept(++attempts);
      return failingAttempts.contains(attempts) || failingRegistryProbes > 0
          ? Turn.without(round, PAIR, "broken", false)
          : FindingsTest.withOtherLoad(
              FindingsTest.turn(round, PAIR, attempts, 0),
              disturbedAttempts.contains(attempts) ? 76 : 2);
    }

    @Override
    public void close() throws IOException {
      if (failingProbes > 0 || failingCloses-- > 0) {
        throw new IOException("cannot clean up");
      }
      closed++;
    }
  }

  private final class Attempts implements Conductor.Attempts {

    @Override
    public Conductor.Attempt of(int round, Turn.Pair pair) {
      return new Attempt(round);
    }

    @Override
    public boolean canStart() {
      return failingRegistryProbes-- <= 0;
    }
  }

  private void conduct(boolean loadInPod) throws IOException, InterruptedException {
    Plan plan =
        new Plan(
            "1",
            "",
            List.of(PAIR),
            List.of(),
            2,
            List.of(Bench.Phase.CREATE),
            List.of(8),
            1,
            0,
            4,
            0,
            false,
            Map.of(),
            WorkloadPlan.NONE,
            Sweep.NONE,
            false,
            loadInPod,
            "",
            0,
            List.of(),
            false);
    plan.write(directory);
    try (OutageWatch watch =
        new OutageWatch(() -> failingProbes-- <= 0, () -> wallMillis, Duration.ZERO)) {
      new Conductor(plan, directory, new Attempts(), watch, new Cleanup()).run();
    }
  }

  /** Returns the attempt or the problem that is stored for each round. */
  private List<String> stored() throws IOException {
    return Plan.turns(directory).stream()
        .map(t -> t.phases().isEmpty() ? t.problem() : "" + (int) t.phases().getFirst().rate())
        .toList();
  }

  @Test
  void runWithOtherLoadIsRepeated() throws Exception {
    disturbedAttempts = Set.of(1, 3);
    conduct(true);
    assertThat(stored()).containsExactly("2", "4");
  }

  @Test
  void machineThatStaysBusyGetsOneAttemptPerRunAndAResumeRepeatsThem() throws Exception {
    disturbedAttempts = Set.of(1, 2, 3, 4);
    conduct(false);
    assertThat(stored()).containsExactly("3", "4");
    conduct(false);
    assertThat(stored()).containsExactly("5", "6");
  }

  @Test
  void outageOfTheRegistryCostsOnlyTheCurrentRun() throws Exception {
    duringAttempt = attempt -> failingRegistryProbes = attempt == 1 ? 5 : failingRegistryProbes;
    conduct(true);
    assertThat(stored()).containsExactly("broken", "2");
  }

  @Test
  void runThatSpansASleepIsRepeatedEvenIfItSucceeded() throws Exception {
    duringAttempt = attempt -> wallMillis += attempt == 2 ? 60_000 : 1000;
    conduct(false);
    assertThat(stored()).containsExactly("1", "3");
    assertThat(closed).isEqualTo(3);
  }

  @Test
  void runThatFailsInAnOutageIsRepeatedAfterIt() throws Exception {
    failingAttempts = Set.of(1);
    duringAttempt = attempt -> failingProbes = attempt == 1 ? 50 : 0;
    conduct(true);
    assertThat(stored()).containsExactly("2", "3");
  }

  @Test
  void loadInAPodIsNotRepeatedAfterASleep() throws Exception {
    duringAttempt = _ -> wallMillis += 60_000;
    conduct(true);
    assertThat(stored()).containsExactly("1", "2");
  }

  @Test
  void constantOutagesFailTheRunWithoutAResult() throws Exception {
    duringAttempt = attempt -> wallMillis += attempt <= Conductor.ATTEMPTS ? 60_000 : 0;
    conduct(false);
    assertThat(stored())
        .containsExactly("this computer slept or lost the cluster in all 3 attempts", "4");
  }

  @Test
  void failedCleanupIsRetriedAndKeepsTheResult() throws Exception {
    failingCloses = Conductor.ATTEMPTS - 1;
    conduct(false);
    assertThat(stored()).containsExactly("1", "2");
  }

  @Test
  void endlessOutageLeavesAReportAndAResumeDoesTheRest() throws Exception {
    duringAttempt = attempt -> failingProbes = attempt == 1 ? 2 * OutageWatch.PROBES_MAX : 0;
    assertThatIOException().isThrownBy(() -> conduct(true)).withMessageContaining("unreachable");
    assertThat(directory.resolve("report.md")).content().contains("| create x8, /s | 1.00 |");
    failingProbes = 0;
    closed++; // A resume removes the leftovers.
    conduct(true);
    assertThat(stored()).containsExactly("1", "2");
  }

  @Test
  void failureWithoutAnOutageIsStoredAndRepeatedOnlyByAResume() throws Exception {
    failingAttempts = Set.of(1);
    conduct(false);
    assertThat(stored()).containsExactly("broken", "2");
    conduct(false);
    assertThat(stored()).containsExactly("3", "2");
  }
}
