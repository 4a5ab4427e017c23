package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.Bench;
import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Stages;
import io.sandstore.bench.internal.load.Usage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A difference is claimed where there is one, and nowhere else. */
class FindingsTest {

  private static final Turn.Pair RAFT = new Turn.Pair("raft", "ext4");
  private static final Turn.Pair FLASH = new Turn.Pair("flash", "ext4");
  private static final Turn.Pair ELSEWHERE = new Turn.Pair("flash", "xfs");

  static Turn turn(int round, Turn.Pair pair, double rate, double stolen) {
    return turn(round, pair, phase("create x8", rate, 0, 0, stolen, Usage.UNKNOWN));
  }

  static PhaseResult phase(
      String name, double rate, long userBytes, long readBytes, double stolen, Usage usage) {
    return new PhaseResult(
        name,
        8,
        rate,
        rate,
        1,
        2,
        3,
        4,
        0,
        100,
        userBytes,
        4096,
        readBytes,
        10,
        50,
        stolen,
        usage,
        Stages.UNKNOWN);
  }

  static Turn turn(int round, Turn.Pair pair, PhaseResult phase) {
    Turn.Outage outage = new Turn.Outage(900, List.of(5, 0, 4));
    return new Turn(
        round,
        pair.profile(),
        pair.substrate(),
        "",
        false,
        4000,
        List.of(phase),
        List.of(),
        outage,
        Map.of("mounted as", "ext4 </script><script>alert(1)</script>"),
        List.of());
  }

  private static Results results(List<Turn> turns, Turn.Pair... pairs) {
    return results(turns, Sweep.NONE, pairs);
  }

  static Results results(List<Turn> turns, Sweep sweep, Turn.Pair... pairs) {
    int rounds = turns.stream().mapToInt(Turn::round).max().orElse(1);
    Plan plan =
        new Plan(
            "1",
            "is <flash> faster?",
            List.of(pairs),
            List.of(),
            rounds,
            List.of(Bench.Phase.CREATE),
            List.of(8),
            1,
            0,
            4,
            0,
            false,
            Map.of("commit", "abc"),
            WorkloadPlan.NONE,
            sweep,
            false,
            false,
            "",
            0,
            List.of(),
            false);
    return new Results(plan, turns);
  }

  static List<Turn> three(Turn.Pair pair, double... rates) {
    List<Turn> turns = new ArrayList<>();
    for (int i = 0; i < rates.length; i++) {
      turns.add(turn(i + 1, pair, rates[i], 0));
    }
    return turns;
  }

  @Test
  void whatEveryRoundAgreesOnIsClaimedThoughTheMachineDrifts() {
    List<Turn> turns = new ArrayList<>(three(RAFT, 1000, 500, 2000));
    turns.addAll(three(FLASH, 1500, 700, 3200));
    assertThat(Findings.of(results(turns, RAFT, FLASH)))
        .first()
        .isEqualTo(
            "flash on ext4 against raft on ext4: faster: create x8 1.50 times (1.27 to 1.77).");
  }

  @Test
  void whatRoundsDisagreeOnIsNot() {
    List<Turn> turns = new ArrayList<>(three(RAFT, 1000, 1000, 1000));
    turns.addAll(three(FLASH, 1500, 900, 1600));
    assertThat(Findings.of(results(turns, RAFT, FLASH)))
        .first()
        .isEqualTo(
            "flash on ext4 against raft on ext4: undecided: create x8 1.29 times (0.59 to 2.83).");
  }

  private static boolean isClaimed(double[] raft, double[] flash) {
    List<Turn> turns = new ArrayList<>(three(RAFT, raft));
    turns.addAll(three(FLASH, flash));
    return results(turns, RAFT, FLASH).comparisons().getFirst().isDifferent();
  }

  @Test
  void ratesMeasuredOnEqualDisksAreNotFoundDifferent() {
    double[] first = {24.5, 24, 24};
    double[] second = {25.5, 25.5, 27};
    assertThat(isClaimed(first, second)).isFalse();
    assertThat(isClaimed(second, first)).isFalse();
  }

  @Test
  void narrowIntervalAroundOneIsReportedAsEqual() {
    List<Turn> turns = new ArrayList<>(three(RAFT, 1000, 1000, 1000));
    turns.addAll(three(FLASH, 1001, 1001, 1001));
    assertThat(Findings.of(results(turns, RAFT, FLASH)).getFirst())
        .endsWith("equal within 10 %: create x8 1.00 times (0.98 to 1.03).");
  }

  static Turn withOtherLoad(Turn turn, double percent) {
    return turn.under(
        turn.version(), new Conditions(percent, Conditions.Writes.NONE, Conditions.Writes.NONE));
  }

  @Test
  void runsWithOtherLoadSupportNoClaim() {
    List<Turn> turns = new ArrayList<>(three(RAFT, 1000, 1000, 1000));
    three(FLASH, 300, 300, 300).forEach(turn -> turns.add(withOtherLoad(turn, 76)));
    assertThat(Findings.of(results(turns, RAFT, FLASH)))
        .noneMatch(s -> s.contains("slower"))
        .first()
        .asString()
        .startsWith("Other programs took up to 76 % of the CPU in 3 of 6 runs");
  }

  @Test
  void disturbedRunIsLeftOutOfTheTablesIfTheSideHasOthers() {
    List<Turn> turns = List.of(turn(1, RAFT, 1000, 0), withOtherLoad(turn(2, RAFT, 300, 0), 76));
    assertThat(results(turns, RAFT).throughput(RAFT, "create x8").least()).isEqualTo(1000);
  }

  @Test
  void writesThatTheOuterFileSystemAddsAreStated() {
    Conditions conditions =
        new Conditions(0, new Conditions.Writes(41, 2000), new Conditions.Writes(66, 4003));
    assertThat(Findings.of(results(List.of(turn(1, RAFT, 1, 0).under("", conditions)), RAFT)))
        .singleElement()
        .asString()
        .contains("1.61 times the bytes and 2.00 times the flushes that ext4 issued");
  }

  @Test
  void twoThingsAtATimeAreNotCompared() {
    List<Turn> turns = new ArrayList<>(three(RAFT, 1000, 1000, 1000));
    turns.addAll(three(ELSEWHERE, 3000, 3000, 3000));
    assertThat(Findings.of(results(turns, RAFT, ELSEWHERE))).isEmpty();
  }

  private static List<String> fileSystems(Usage ext4, Usage xfs) {
    List<Turn> turns =
        List.of(
            turn(1, FLASH, phase("create x8", 100, 0, 0, 0, ext4)),
            turn(1, ELSEWHERE, phase("create x8", 100, 0, 0, 0, xfs)));
    return Findings.of(results(turns, FLASH, ELSEWHERE));
  }

  @Test
  void comparisonOfFileSystemsWarnsUnlessTheDiskLimitedBoth() {
    Usage disk = new Usage(0.9, 0.3, 0, 0.1, -1, -1);
    Usage cpu = new Usage(0.9, 0.95, 0, 0.1, -1, -1);
    assertThat(fileSystems(disk, disk)).noneMatch(s -> s.startsWith("Warning"));
    assertThat(fileSystems(disk, cpu))
        .anyMatch(s -> s.contains("limited by the disk in create x8 (CPU and disk)."));
    assertThat(fileSystems(Usage.UNKNOWN, Usage.UNKNOWN))
        .anyMatch(s -> s.contains("limited by the disk in create x8 (unknown)."));
  }

  @Test
  void coldReadsThatTheDeviceDidNotDeliverAreReported() {
    List<Turn> turns =
        List.of(
            turn(1, RAFT, phase("cold-read x8", 1, 1000, 1010, 0, Usage.UNKNOWN)),
            turn(2, RAFT, phase("cold-read x8", 1, 1000, 400, 0, Usage.UNKNOWN)),
            turn(3, RAFT, phase("read x8", 1, 1000, 0, 0, Usage.UNKNOWN)));
    assertThat(Findings.of(results(turns, RAFT)))
        .singleElement()
        .asString()
        .contains("round 2", "only 40 % of the bytes of cold-read x8");
  }

  @Test
  void twoRoundsProveNothingAndAStolenMachineIsNamed() {
    List<Turn> turns =
        List.of(turn(1, RAFT, 1000, 30), turn(1, FLASH, 9000, 0), turn(2, FLASH, 9000, 0));
    assertThat(Findings.of(results(turns, RAFT, FLASH)))
        .anyMatch(s -> s.startsWith("Fewer than 3 rounds"))
        .anyMatch(s -> s.startsWith("In 1 of 3 runs CPU steal"))
        .noneMatch(s -> s.contains("faster"));
  }

  @Test
  void thePageCallsNobodyAndTakesNoWordForMarkup(@TempDir Path directory) throws Exception {
    Results results = results(three(RAFT, 1000, 1100, 1200), RAFT);
    results.plan().write(directory);
    for (Turn turn : results.turns()) {
      Plan.keep(directory, turn);
    }
    String page = Files.readString(Report.write(directory));
    assertThat(page).contains("is &lt;flash&gt; faster?").doesNotContain("<script>alert");
    assertThat(page).doesNotContainPattern("(src|href)\\s*=\\s*[\"']?(https?:)?//");
    assertThat(Files.readString(directory.resolve("results.csv"))).hasLineCount(4);
    assertThat(Files.readString(directory.resolve("report.md"))).contains("1,100 (1,000 to 1,200)");
  }

  @Test
  void whatFailedIsSaid() {
    Turn good = turn(1, RAFT, 100, 0);
    PhaseResult failing =
        new PhaseResult(
            "create x8",
            8,
            1,
            0,
            1,
            2,
            3,
            4,
            7,
            100,
            0,
            4096,
            0,
            10,
            50,
            0,
            Usage.UNKNOWN,
            Stages.UNKNOWN);
    Turn bad =
        new Turn(
            1,
            "raft",
            "ext4",
            "",
            false,
            1,
            List.of(failing),
            List.of(),
            Turn.Outage.NONE,
            Map.of(),
            List.of());
    assertThat(String.join(" ", Findings.of(results(List.of(good), RAFT))))
        .doesNotContain("failed");
    assertThat(String.join(" ", Findings.of(results(List.of(bad), RAFT))))
        .contains("7 operations of create x8 failed");
  }

  @Test
  void anExperimentOfWhichNothingCouldBeTriedIsNoSuccess() {
    Turn skipped = Turn.without(1, RAFT, "needs root", true);
    assertThat(Experiment.isComplete(List.of(skipped))).isFalse();
    assertThat(Experiment.isComplete(List.of(skipped, turn(1, FLASH, 100, 0)))).isTrue();
    assertThat(Experiment.isComplete(List.of(Turn.without(1, RAFT, "broken", false)))).isFalse();
  }
}
