package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The update flow changes the profile of a simulated cluster. */
@Tag("long")
@Tag("flows")
class ProfileChangeFlowTest {

  private static final String CHANGE = "sandstore profile change large --no-wait --memory-added";

  @TempDir Path directory;

  private static String run(StandIns here, String state, String flow, String... variables)
      throws Exception {
    String output = here.flow(flow, variables).output();
    assertThat(output).contains("state: " + state);
    return output;
  }

  private static List<String> replaced(StandIns here) {
    return here.cluster.history.stream().filter(line -> line.startsWith("replacing")).toList();
  }

  /** Returns each node's profile, memory request and memory limit. */
  private static List<String> pods(StandIns here) {
    List<String> pods = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      Map<String, Object> pod = here.cluster.get("pod", "sandstore-" + i).orElseThrow();
      String config =
          SimulatedCluster.text(".spec.containers[0].envFrom[0].configMapRef.name", pod);
      pods.add(
          String.join(
              " ",
              SimulatedCluster.text(
                  ".data.SANDSTORE_PROFILE", here.cluster.get("configmap", config).orElseThrow()),
              SimulatedCluster.text(".spec.containers[0].resources.requests.memory", pod),
              SimulatedCluster.text(".spec.containers[0].resources.limits.memory", pod)));
    }
    return pods;
  }

  @Test
  void updateAsksTheNodesFirstAddsMemoryAndLeavesNoRollback() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      here.deployed();
      here.pushed = 2;
      assertThat(run(here, "refused", "update", "PROFILE=flash")).contains("incompatible");
      here.broken.add("sandstore profile");
      assertThat(run(here, "refused", "update", "PROFILE=large")).contains("no pod was replaced");
      assertThat(here.calls).anyMatch(call -> call.startsWith(CHANGE));
      assertThat(pods(here)).containsOnly("raft 640Mi 640Mi");

      here.broken.clear();
      run(here, "updated", "update", "PROFILE=large");
      assertThat(pods(here)).containsOnly("large 832Mi 832Mi");
      assertThat(replaced(here)).hasSize(3);
      assertThat(run(here, "refused", "rollback")).contains("no update to roll back");
    }
  }

  @Test
  void changeWhoseFirstPodIsNotReadyCannotRollBackButContinues() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      here.deployed();
      here.pushed = 2;
      here.cluster.images.put(StandIns.image(2), SimulatedCluster.Image.CRASHES);
      run(here, "halted", "update", "PROFILE=large");
      assertThat(run(here, "refused", "rollback")).contains("cannot be undone");

      here.cluster.images.clear();
      run(here, "updated", "update", "PROFILE=large");
      assertThat(pods(here)).containsOnly("large 832Mi 832Mi");
    }
  }

  @Test
  void strandedPodsDoNotWaitForEachOther() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      here.deployed();
      SimulatedCluster.map(here.cluster.get("statefulset", "sandstore").orElseThrow(), "spec")
          .put("replicas", 5);
      here.cluster.advance(20_000);
      here.pushed = 2;
      here.cluster.replacing =
          pod -> {
            if (pod.equals("sandstore-2")) {
              here.cluster.away("sandstore-0", 3_600_000);
              here.cluster.away("sandstore-1", 3_600_000);
            }
          };
      run(here, "updated", "update", "PROFILE=large", "POD_TIMEOUT=30");
      assertThat(replaced(here)).hasSize(5);
    }
  }

  @Test
  void interruptedChangeCannotRollBackAndContinuesWithAStrandedPod() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      here.deployed();
      here.pushed = 2;
      Process update = here.startFlow("update", "PROFILE=large");
      here.before =
          call -> {
            if (replaced(here).size() == 2 && call.contains("get pods")) {
              here.signal(update, "INT");
            }
          };
      assertThat(StandIns.finish(update).state()).isEqualTo("interrupted");
      here.before = _ -> {};
      here.cluster.advance(60_000);
      assertThat(run(here, "refused", "rollback")).contains("cannot be undone");

      here.cluster.away("sandstore-0", 3_600_000);
      here.cluster.advance(20_000);
      run(here, "updated", "update", "PROFILE=large");
      assertThat(pods(here)).containsOnly("large 832Mi 832Mi");
    }
  }
}
