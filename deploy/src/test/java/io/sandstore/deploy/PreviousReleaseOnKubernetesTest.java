package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Upgrades what the chart and the flows of release 0.3.0 deployed, on a real cluster, which is
 * wiped afterwards. Both run the current image.
 */
@Tag("long")
@Tag("install")
@ExtendWith(PodsOnFailure.class)
class PreviousReleaseOnKubernetesTest {

  private static final String RELEASE = "f833d8a3";
  private static final Duration LIMIT = Duration.ofMinutes(8);
  private static final Duration PAUSE = Duration.ofMillis(400);
  private static final String PROBE = "{.spec.containers[0].startupProbe.failureThreshold}";
  private static final Shell here = new Shell(ManifestsTest.ROOT, Map.of());

  @TempDir static Path older;

  @BeforeAll
  static void build() throws Exception {
    here.make("k8s-build").succeeds();
    String unpack = "git archive $1 deploy profiles | tar -x -C \"$2\"";
    here.run(LIMIT, List.of("sh", "-c", unpack, "sh", RELEASE, older.toString())).succeeds();
    Files.writeString(
        older.resolve("deploy/environments/laptop/defaults"),
        "SANDSTORE_EVICTION=" + Shell.EVICTION + "\n",
        StandardOpenOption.APPEND);
    Path launcher = Files.createDirectory(older.resolve("bin")).resolve("sandstore");
    Files.createSymbolicLink(launcher, ManifestsTest.ROOT.resolve("bin/sandstore"));
  }

  @AfterEach
  void destroy() throws Exception {
    here.make("k8s-destroy").succeeds();
  }

  private static void helm(String words) throws Exception {
    String line = "helm --namespace=default --wait --timeout=6m --kube-context=" + Shell.CONTEXT;
    here.run(LIMIT, List.of((line + " " + words).split(" ", -1))).succeeds();
  }

  private static Load load() throws Exception {
    return new Load(new Load.Endpoint(here, here.machine() + ":30080"), "/older", PAUSE);
  }

  @Test
  void helmUpgradesWithTheOldValuesAndAddsNoController() throws Exception {
    String image = Files.readString(ManifestsTest.ROOT.resolve("target/k8s/raft.image")).strip();
    helm(
        "install store %s --wait-for-jobs --set=image=%s,csi.enabled=true,csi.kubeletDir=%s"
                .formatted(
                    older.resolve(ChartTest.CHART), image, CsiOnKubernetesTest.kubeletDirectory())
            + ",settings.SANDSTORE_EVICTION="
            + Shell.EVICTION);
    try (Load load = load()) {
      for (String values : List.of("--reuse-values", "--reset-then-reuse-values")) {
        helm("upgrade store " + ChartTest.CHART + " " + values);
        assertThat(here.kubectl("get", "deployments", "-l", "app=sandstore-csi", "-o", "name"))
            .isEmpty();
      }
      ScalingOnKubernetesTest.awaitSize(3);
      assertThat(here.field("pod/sandstore-0", PROBE)).isEqualTo("3600");
      load.verify();
    }
  }

  @Test
  void makeUpdatesADeploymentOfTheOldManifests() throws Exception {
    new Shell(older, Map.of()).run(LIMIT, List.of("deploy/flows/deploy.sh")).succeeds();
    try (Load load = load()) {
      assertThat(here.make("k8s-update", "DOCKER_BUILD_FLAGS=--label=round=2").succeeds().output())
          .contains("the manifests are not compared", "sandstore-0: ready", "state: updated");
      assertThat(here.field("pod/sandstore-0", PROBE)).isEqualTo("3600");
      load.verify();
    }
  }
}
