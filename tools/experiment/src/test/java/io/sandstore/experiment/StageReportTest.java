package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Stages;
import io.sandstore.bench.internal.load.Usage;
import io.sandstore.host.Stage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import jdk.jfr.Recording;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StageReportTest {

  private static final Turn.Pair FAST = new Turn.Pair("raft", "ext4");
  private static final Turn.Pair SLOW = new Turn.Pair("raft", "xfs");
  private static final Stages BASELINE = stages(1, 2, 1);

  @TempDir Path directory;

  private static Stages stages(double network, double fsync, double apply) {
    return new Stages(
        network + fsync + apply,
        1,
        Map.of(Stage.NETWORK, network, Stage.FSYNC, fsync, Stage.APPLY, apply));
  }

  private static Turn turn(int round, Turn.Pair side, double rate, Stages stages) {
    return FindingsTest.turn(
        round,
        side,
        new PhaseResult(
            "create x8", 8, rate, 0, 1, 2, 3, 4, 0, 100, 0, 0, 0, 0, 50, 0, Usage.UNKNOWN, stages));
  }

  private static Results results(double slowRate, Stages slow) {
    List<Turn> turns = new ArrayList<>();
    for (int round = 1; round <= 3; round++) {
      turns.add(turn(round, FAST, 2000, BASELINE));
      turns.add(turn(round, SLOW, slowRate, slow));
    }
    return FindingsTest.results(turns, Sweep.NONE, FAST, SLOW);
  }

  private Path report(Results results) throws Exception {
    results.plan().write(directory);
    for (Turn turn : results.turns()) {
      Plan.keep(directory, turn);
    }
    return Report.write(directory);
  }

  @Test
  void differenceIsAttributedToTheStageThatGrewAndNotToTheLargest() {
    assertThat(Findings.of(results(1600, stages(1.2, 2, 1.8))).getFirst())
        .endsWith("In create x8, 80 % of the difference is in apply (1.80 against 1.00 ms).");
  }

  @Test
  void differenceThatNoStageDominatesNamesSeveral() {
    assertThat(Findings.of(results(1000, stages(3, 3.5, 1.5))).getFirst())
        .contains("88 % of the difference is in network (3.00 against 1.00 ms) and fsync");
  }

  @Test
  void noStageIsNamedWithoutADifference() {
    assertThat(Findings.of(results(2000, stages(1, 9, 1))).getFirst()).doesNotContain("fsync");
  }

  @Test
  void barsHaveTheLatencyOfTheTimedInterval() {
    assertThat(Findings.of(results(1000, stages(0.5, 3, 0.5))).getFirst())
        .endsWith("all of the difference is in fsync (6.00 against 2.00 ms).");
  }

  @Test
  void sideOfAnOlderVersionIsShownWithoutStages() throws Exception {
    report(results(1000, Stages.UNKNOWN));
    assertThat(directory.resolve("report.md"))
        .content()
        .contains(
            "slower: create x8",
            "| create x8 | 4.00: fsync 2.00, network 1.00, apply 1.00 | no stages |")
        .doesNotContain("of the difference");
    List<String> lines = Files.readAllLines(directory.resolve("results.csv"));
    assertThat(lines)
        .allSatisfy(
            line -> assertThat(line.split(",", -1)).hasSameSizeAs(lines.getFirst().split(",", -1)));
  }

  @Test
  void recordingsBecomeAFlameGraphForEachSideAndOneOfTheirDifference() throws Exception {
    try (Recording recording = new Recording()) {
      recording.enable("jdk.ExecutionSample").withPeriod(Duration.ofMillis(10));
      recording.start();
      recording.stop();
      for (Turn.Pair side : List.of(FAST, SLOW)) {
        recording.dump(
            Files.createDirectories(Plan.runDirectory(directory, 1, side)).resolve("node.jfr"));
      }
    }
    assertThat(report(results(1000, BASELINE)))
        .content()
        .contains("flame-graphs/raft_on_xfs_against_raft_on_ext4.html");
    assertThat(directory.resolve("flame-graphs").toFile().list()).hasSize(3);
  }

  @Test
  void truncatedRecordingDoesNotPreventTheReport() throws Exception {
    Files.writeString(
        Files.createDirectories(Plan.runDirectory(directory, 1, FAST)).resolve("node.jfr"), "FLR");
    assertThat(report(results(1000, BASELINE)))
        .content()
        .contains("slower: create x8")
        .doesNotContain("flame-graphs/");
  }
}
