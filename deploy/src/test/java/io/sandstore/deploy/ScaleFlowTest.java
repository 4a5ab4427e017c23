package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The scale flow against a simulated cluster, and the flows that must keep its result. */
@Tag("long")
@Tag("flows")
class ScaleFlowTest {

  @TempDir Path directory;

  private static String replicas(StandIns here) {
    return SimulatedCluster.text(
        ".spec.replicas", here.cluster.get("statefulset", "sandstore").orElseThrow());
  }

  private static void run(StandIns here, String state, String flow, String... variables)
      throws Exception {
    assertThat(here.flow(flow, variables).output()).contains("state: " + state);
  }

  @Test
  void updateAndDeployKeepAGrownSize() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      run(here, "deployed", "deploy");
      run(here, "scaled", "scale", "NODES=5");
      here.pushed = 2;
      assertThat(here.flow("update").output()).contains("sandstore-4: ready", "state: updated");
      run(here, "deployed", "deploy");
      assertThat(replicas(here)).isEqualTo("5");
      run(here, "deployed", "deploy", "REPLICAS=3");
      assertThat(replicas(here)).isEqualTo("3");
    }
  }

  @Test
  void noPodStopsUnlessItsNodeWasRemoved() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      run(here, "deployed", "deploy");
      run(here, "scaled", "scale", "NODES=5");
      for (String size : List.of("", "2", "33", "many")) {
        run(here, "refused", "scale", "NODES=" + size);
      }
      here.broken.add("sandstore node");
      run(here, "refused", "scale", "NODES=3");
      assertThat(replicas(here)).isEqualTo("5");
      here.broken.clear();
      run(here, "scaled", "scale", "NODES=3");
      assertThat(replicas(here)).isEqualTo("3");
    }
  }
}
