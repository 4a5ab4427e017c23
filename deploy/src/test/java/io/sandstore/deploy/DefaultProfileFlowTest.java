package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The make targets choose a profile if none is given, on a simulated cluster. */
@Tag("long")
@Tag("flows")
class DefaultProfileFlowTest {

  @TempDir Path directory;

  private static void make(StandIns here, String arguments) throws Exception {
    List<String> command = List.of(("env -u PROFILE make " + arguments).split(" ", -1));
    StandIns.Result result = StandIns.finish(here.start(command, Map.of()));
    assertThat(result.code()).as(result.output()).isZero();
  }

  @Test
  void newLaptopDeploymentGetsLargeAndKeepsIt() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      make(here, "k8s-build k8s-deploy");
      assertThat(here.calls)
          .contains(
              "docker push registry.invalid/me/sandstore-node:raft-latest",
              "docker push registry.invalid/me/sandstore-node:large-latest");
      assertThat(directory.resolve("manifests/configmap.yaml"))
          .content()
          .contains("PROFILE: \"raft\"");
      here.pushed = 2;
      here.calls.clear();
      make(here, "k8s-update");
      assertThat(here.setting("PROFILE")).isEqualTo("large");
      assertThat(here.calls)
          .noneMatch(call -> call.contains("raft-latest") || call.contains("profile change"));

      make(here, "k8s-build PROFILE=large");
      make(here, "k8s-build");
      assertThat(directory.resolve("manifests/configmap.yaml"))
          .content()
          .contains("PROFILE: \"large\"");

      make(here, "k8s-deploy NODE_MB=384");
      assertThat(here.setting("PROFILE")).isEqualTo("raft");
    }
  }

  @Test
  void newDeploymentGetsRaftIfOnlyThatWasPushed() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      here.missingTags.add("large-latest");
      make(here, "k8s-deploy");
      assertThat(here.setting("PROFILE")).isEqualTo("raft");
    }
  }

  @Test
  void clusterOfRaftKeepsItsProfile() throws Exception {
    try (StandIns here = new StandIns(directory)) {
      here.deployed();
      here.pushed = 2;
      for (String target :
          List.of("k8s-update", "k8s-status", "k8s-rollback", "k8s-deploy", "k8s-scale NODES=4")) {
        make(here, target);
        assertThat(here.setting("PROFILE")).as(target).isEqualTo("raft");
      }
      assertThat(here.calls)
          .contains("docker push registry.invalid/me/sandstore-node:large-latest");
      make(here, "k8s-destroy");
      assertThat(here.ours()).isEmpty();
    }
  }
}
