package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.object;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The flows set the nodes' disk limits and report disk pressure, on a simulated cluster. */
@Tag("long")
@Tag("flows")
class SpaceFlowTest {

  @TempDir Path directory;
  private StandIns here;

  @BeforeEach
  void open() throws IOException {
    here = new StandIns(directory);
  }

  @AfterEach
  void close() throws IOException {
    here.close();
  }

  private String run(String state, String flow, String... variables) throws Exception {
    String output = here.flow(flow, variables).output();
    assertThat(output).contains("state: " + state);
    return output;
  }

  @Test
  void deployReadsHardAndSoftThresholdsAndUpdatesKeepThem() throws Exception {
    here.kubectl.kubelets.put(
        "laptop",
        """
        "evictionHard":{"memory.available":"100Mi","nodefs.available":"5%","nodefs.inodesFree":"4%"},
        "evictionSoft":{"imagefs.available":"20Gi"},"evictionSoftGracePeriod":{"imagefs.available":"1m"},
        "evictionMinimumReclaim":{"nodefs.available":"10%"}
        """);
    run("deployed", "deploy", "CAPACITY_GB=3");
    assertThat(here.setting("EVICTION"))
        .isEqualTo("imagefs.available=20Gi,nodefs.available=5%,nodefs.inodesFree=4%");

    here.kubectl.kubelets.put("laptop", "");
    assertThat(run("updated", "update")).contains("nothing to do");
    run("updated", "update", "EVICTION=auto");
    assertThat(here.setting("EVICTION")).isEqualTo("none");
    assertThat(here.setting("CAPACITY_MB")).isEqualTo("3072");
  }

  @Test
  void deployWithoutSpaceNamesTheAssumedThresholdAndTheRemedy() throws Exception {
    here.status = "  critical: No space. [disk_full]\n    help: the limit is a headroom\n";
    assertThat(run("failed", "deploy"))
        .contains("assuming up to 15%", "no disk space for files", "a headroom", "EVICTION=5%");
    run("updated", "update", "EVICTION=5%");
    assertThat(here.setting("EVICTION")).isEqualTo("5%");
  }

  @Test
  void invalidLimitsAreRefused() throws Exception {
    for (String variable :
        List.of("EVICTION=15", "EVICTION=101%", "EVICTION=5%,", "CAPACITY_GB=1.5")) {
      assertThat(run("refused", "deploy", variable))
          .contains(variable.replaceFirst("=.*", " must"));
    }
  }

  @Test
  void updateRefusesAReserveThatWouldStopWrites() throws Exception {
    here.deployed();
    SimulatedCluster.map(here.cluster.get("configmap", "sandstore-config").orElseThrow(), "data")
        .put("SANDSTORE_RESERVE_MB", "128");
    here.status = "  \"disk_available_bytes\" : 104857600,\n";
    assertThat(run("refused", "update")).contains("would stop writes: a node has 100 MiB");
  }

  @Test
  void updateOfAnEarlierReleaseAnnouncesTheHeadroomFirst() throws Exception {
    here.deployed();
    SimulatedCluster.map(here.cluster.get("configmap", "sandstore-config").orElseThrow(), "data")
        .remove("SANDSTORE_CAPACITY_MB");
    here.status = "\"disk_free_bytes\" : 21474836480,\n\"disk_total_bytes\" : 107374182400,\n";
    assertThat(run("updated", "update"))
        .containsSubsequence("stop writes at 17.0 GiB free; 20.0 GiB are free now", "rolling out");
  }

  @Test
  void diskPressureIsNamedWithTheWayOut() throws Exception {
    here.deployed();
    SimulatedCluster.map(here.cluster.all("node").findFirst().orElseThrow(), "status")
        .put("conditions", List.of(object("type", "DiskPressure", "status", "True")));
    StandIns.Result status = here.flow("status");
    assertThat(status.code()).isEqualTo(3);
    assertThat(List.of(status.output(), run("refused", "deploy"), run("refused", "update")))
        .allSatisfy(
            output -> assertThat(output).contains("disk pressure on laptop", "lower evictionHard"));
  }
}
