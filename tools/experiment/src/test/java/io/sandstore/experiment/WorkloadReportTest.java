package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WorkloadReportTest {

  private static final Turn.Pair RAFT = new Turn.Pair("raft", "ext4");
  private static final Turn.Pair CHAIN = new Turn.Pair("chain", "ext4");
  private static final WorkloadPlan WORKLOADS =
      WorkloadPlan.of(List.of("training", "checkpoint"), Map.of("samples", "9"), 64);

  @TempDir Path directory;

  @Test
  void storedPlanKeepsItsWorkloads() throws IOException {
    writePlan();
    assertThat(Plan.read(directory).workloads()).isEqualTo(WORKLOADS);
  }

  @Test
  void reportHasMetricsControlsComparisonsAndSkips() throws IOException {
    writePlan();
    for (int round = 1; round <= 3; round++) {
      writeTurn(round, RAFT, 100 * round);
      writeTurn(round, CHAIN, 200 * round);
    }
    assertThat(Report.write(directory))
        .content()
        .contains("training read, samples/s", "<h2>Workload training");
    assertThat(directory.resolve("report.md"))
        .content()
        .contains(
            "| read, samples/s | 200 (100 to 300) | 400 (200 to 600) |",
            "| read (local), samples/s | 900",
            "faster: training read 2.00 times (1.95 to 2.05).",
            "workload training: 9 samples",
            "In 6 of 6 runs CPU steal")
        .containsOnlyOnce("Workload checkpoint, chain on ext4: skipped: too large.")
        .doesNotContain("## Workload checkpoint", "failover");
    assertThat(Files.readAllLines(directory.resolve("results.csv")))
        .hasSize(13)
        .contains("2,chain,ext4,training,read,samples/s,400.000,7.0,,");
  }

  @Test
  void filesOfAnEarlierReleaseGiveTheReportOfPhases() throws IOException {
    Files.writeString(
        directory.resolve("plan.json"),
        """
        {"id": "1", "question": "", "rounds": 1, "machine": {},
         "pairs": [{"profile": "raft", "substrate": "ext4"}]}
        """);
    Files.writeString(
        Files.createDirectory(directory.resolve("turns")).resolve("001-raft-ext4.json"),
        """
        {"round": 1, "profile": "raft", "substrate": "ext4", "problem": "", "controls": [],
         "phases": [{"name": "create x8", "rate": 500, "operations": 1}], "facts": {},
         "outage": {"millis": 900, "perTenth": []}}
        """);
    Report.write(directory);
    assertThat(directory.resolve("report.md"))
        .content()
        .contains("| create x8, /s | 500 |", "| create x8 | unknown |")
        .doesNotContain("Workload");
    assertThat(directory.resolve("results.csv"))
        .content()
        .startsWith("round,profile,substrate,operation,");
  }

  private void writePlan() throws IOException {
    new Plan(
            "1",
            "",
            List.of(RAFT, CHAIN),
            List.of(),
            3,
            List.of(),
            List.of(),
            1,
            0,
            4,
            0,
            false,
            Map.of(),
            WORKLOADS,
            Sweep.NONE,
            false,
            false,
            "",
            0,
            List.of(),
            false)
        .write(directory);
  }

  private void writeTurn(int round, Turn.Pair pair, int rate) throws IOException {
    String json =
        """
        {"workload": "training", "parameters": "9 samples", "warnings": [], "skipped": "",
         "metrics": [{"name": "read", "unit": "samples/s", "value": %d, "headline": true},
           {"name": "read (local)", "unit": "samples/s", "value": 900, "headline": false}]}
        """
            .formatted(rate);
    List<WorkloadResult> results =
        List.of(
            WorkloadResult.parse(json, 7),
            new WorkloadResult("checkpoint", "", List.of(), List.of(), "too large", 0));
    Plan.keep(
        directory,
        new Turn(
            round,
            pair.profile(),
            pair.substrate(),
            "",
            false,
            -1,
            List.of(),
            List.of(),
            Turn.Outage.NONE,
            Map.of(),
            results));
  }
}
