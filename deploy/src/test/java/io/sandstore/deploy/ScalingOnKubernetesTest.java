package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Grows and shrinks a deployment under load on a real cluster, which is wiped afterwards. */
@Tag("long")
@Tag("kubernetes-scaling")
@ExtendWith(PodsOnFailure.class)
class ScalingOnKubernetesTest {

  private static final Duration LIMIT = Duration.ofMinutes(10);
  private static final Duration PAUSE = Duration.ofMillis(400);
  private static final String ZONES = "deploy/examples/zones.yaml";
  private static final String ZONE = "topology.kubernetes.io/zone";
  private static final Shell here = new Shell(ManifestsTest.ROOT, Map.of());

  @BeforeAll
  static void build() throws Exception {
    here.make("k8s-build").succeeds();
    here.kubectl("apply", "-f", ZONES);
    here.kubectl("label", "nodes", "--all", "--overwrite", ZONE + "=east");
  }

  @AfterAll
  static void removeZones() throws Exception {
    here.kubectl("delete", "--ignore-not-found", "-f", ZONES);
    here.kubectl("label", "nodes", "--all", ZONE + "-");
  }

  @AfterEach
  void destroy() throws Exception {
    helm("uninstall store --ignore-not-found");
    here.make("k8s-destroy").succeeds();
  }

  private static Shell.Result helm(String words) throws Exception {
    return helm("helm", words + " --timeout=8m");
  }

  private static Shell.Result helm(String program, String words) throws Exception {
    String line = program + " --namespace=default --kube-context=" + Shell.CONTEXT + " " + words;
    return here.run(LIMIT, List.of(line.split(" ", -1)));
  }

  private static Shell.Result upgrade(String values) throws Exception {
    return helm("upgrade store " + ChartTest.CHART + " --reuse-values --wait --set=" + values);
  }

  private static Load.Endpoint endpoint() throws Exception {
    return new Load.Endpoint(here, here.machine() + ":30080");
  }

  private static List<Member> members() throws Exception {
    try (SandstoreClient client = Load.connect(endpoint())) {
      return client.status().getNodesList().stream()
          .map(ClusterStatus.Entry::getStatus)
          .max(Comparator.comparingLong(NodeStatus::getAppliedIndex))
          .orElseThrow()
          .getMembersList();
    }
  }

  static void awaitSize(int nodes) throws Exception {
    Shell.await(
        nodes + " pods and members",
        LIMIT,
        () ->
            here.field("statefulset/sandstore", "{.status.replicas} {.status.readyReplicas}")
                    .equals(nodes + " " + nodes)
                && members().size() == nodes);
  }

  private static String firstPods() throws Exception {
    return here.kubectl(
        "get",
        "pods",
        "sandstore-0",
        "sandstore-1",
        "sandstore-2",
        "-o",
        "jsonpath={.items[*].metadata.uid}");
  }

  @Test
  void makeAndKubectlScaleWithoutRestartsOrLoss() throws Exception {
    here.make("k8s-deploy", "ENVIRONMENT=edge").succeeds();
    String pods = firstPods();
    try (Load load = new Load(endpoint(), "/make", PAUSE)) {
      here.kubectl("scale", "statefulset/sandstore", "--replicas=4");
      awaitSize(4);
      here.make("k8s-scale", "NODES=5").succeeds();
      awaitSize(5);
      String machine = here.field("pod/sandstore-4", "{.spec.nodeName}");
      assertThat(members())
          .allMatch(member -> member.getZone().equals("east") && member.getHost().equals(machine));

      here.kubectl("scale", "statefulset/sandstore", "--replicas=3");
      Shell.await(
          "two pods stop",
          LIMIT,
          () -> here.field("statefulset/sandstore", "{.status.replicas}").equals("3"));
      here.make("k8s-status")
          .fails(
              "without draining",
              "scale statefulset sandstore --replicas=5",
              "sandstore node remove");
      assertThat(here.field("pvc/data-sandstore-4", "{.status.phase}")).isEqualTo("Bound");

      here.make("k8s-scale", "NODES=3").succeeds();
      awaitSize(3);
      load.verify();
    }
    assertThat(firstPods()).isEqualTo(pods);
  }

  @Test
  void deploymentWithoutSpareCertificatesGrowsAndKeepsItsSize(@TempDir Path directory)
      throws Exception {
    Shell older = here.copyTo(directory);
    Path secrets = directory.resolve("deploy/flows/secrets.sh");
    Files.writeString(
        secrets, Files.readString(secrets).replace("prepared_nodes=9", "prepared_nodes=3"));
    Files.delete(directory.resolve("bin/sandstore"));
    Files.createSymbolicLink(
        directory.resolve("bin/sandstore"), ManifestsTest.ROOT.resolve("bin/sandstore"));
    older.with("ENVIRONMENT", "edge").run(LIMIT, List.of("deploy/flows/deploy.sh")).succeeds();
    try (Load load = new Load(endpoint(), "/older", PAUSE)) {
      assertThat(here.make("k8s-scale", "NODES=4").succeeds().output())
          .contains("sandstore-0: replacing");
      awaitSize(4);
      load.verify();
    }
    assertThat(here.field("cronjob/sandstore-certificates", "{.spec}")).contains("--max-nodes=4");
    here.make("k8s-deploy", "ENVIRONMENT=edge").succeeds();
    awaitSize(4);
  }

  @Test
  void helmDrainsBeforeAnUpgradeStopsPods() throws Exception {
    String image = Files.readString(ManifestsTest.ROOT.resolve("target/k8s/raft.image")).strip();
    helm("install store %s --wait --wait-for-jobs --set=environment=edge,image=%s,eviction=%s"
            .formatted(ChartTest.CHART, image, Shell.EVICTION))
        .succeeds();
    String pods = firstPods();
    try (Load load = new Load(endpoint(), "/helm", PAUSE)) {
      upgrade("replicas=5,voters=5").succeeds();
      awaitSize(5);
      assertThat(members()).hasSize(5).noneMatch(Member::getLearner);
      upgrade("replicas=3,voters=3").succeeds();
      awaitSize(3);
      load.verify();
    }
    assertThat(firstPods()).isEqualTo(pods);
  }

  @ParameterizedTest
  @ValueSource(strings = {"helm3", "helm"})
  void helmShrinksOnlyOnRequestAfterAFailedUpgrade(String program) throws Exception {
    String image = Files.readString(ManifestsTest.ROOT.resolve("target/k8s/raft.image")).strip();
    String chart = " store " + ChartTest.CHART + " --wait --timeout=8m";
    String upgrade = "upgrade" + chart + " --reuse-values --set=";
    String failingGrowth = upgrade + "replicas=4 --timeout=2s";
    String unrelated = upgrade + "csi.inline.maxVolumes=64";
    helm(
            program,
            "install"
                + chart
                + " --wait-for-jobs --set=environment=edge,image="
                + image
                + ",eviction="
                + Shell.EVICTION)
        .succeeds();
    String pods = firstPods();
    try (Load load = new Load(endpoint(), "/helm", PAUSE)) {
      helm(program, failingGrowth).fails("UPGRADE FAILED");
      awaitSize(4);
      helm(program, unrelated).succeeds();
      awaitSize(4);
      helm(program, "rollback store 1 --wait --timeout=8m").succeeds();
      awaitSize(3);

      helm(program, upgrade + "replicas=3").succeeds();
      helm(program, failingGrowth).fails("UPGRADE FAILED"); // on the volume of a removed node
      awaitSize(4);
      helm(program, unrelated).fails("set replicas=4", "shrinkAfter=6");
      awaitSize(4);
      helm(program, upgrade + "shrinkAfter=6").succeeds();
      awaitSize(3);
      load.verify();
    }
    assertThat(firstPods()).isEqualTo(pods);
  }
}
