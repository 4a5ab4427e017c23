package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.map;
import static io.sandstore.deploy.SimulatedCluster.object;
import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.config.NodeConfig;
import io.sandstore.deploy.StandIns.Result;
import io.sandstore.replication.Profile;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Environments and their variables, on the simulated cluster and with the real Kustomize. */
@Tag("long")
@Tag("flows")
class EnvironmentsTest {

  private static final String CLOUD =
      "ENVIRONMENT=cloud STORAGE_CLASS=fast CLIENTS=192.0.2.0/24,10.0.0.0/8";
  private static final String POD = ".spec.template.spec";
  private static final String CONTAINER = POD + ".containers[0]";
  private static final String SHARED_CLAIM = POD + ".volumes[*].persistentVolumeClaim.claimName";
  private static final String SOCKET_DIR =
      CONTAINER + ".env[?(@.name==\"SANDSTORE_SOCKET_DIR\")].value";

  @TempDir Path directory;
  private StandIns here;
  private SimulatedCluster cluster;

  @BeforeEach
  void begin() throws Exception {
    here = new StandIns(directory.resolve("checkout"));
    cluster = here.cluster;
    cluster.put("storageclass", "", "fast", object("reclaimPolicy", "Delete"));
    cluster.put("storageclass", "", "keeping", object("reclaimPolicy", "Retain"));
    map(machine(), "metadata").remove("labels"); // only the laptop needs one
  }

  @AfterEach
  void end() throws Exception {
    here.close();
  }

  private Map<String, Object> machine() {
    return cluster.all("node").findAny().orElseThrow();
  }

  private String run(String flow, String variables, String state) throws Exception {
    Result result = here.flow(flow, ("STEADY=0 " + variables).strip().split(" ", -1));
    assertThat(result.state()).as(result.output()).isEqualTo(state);
    return result.output();
  }

  private String field(String kind, String name, String path) {
    return text(path, cluster.get(kind, name).orElseThrow());
  }

  private String ofNodes(String path) {
    return field("statefulset", "sandstore", path);
  }

  @ParameterizedTest
  @CsvSource({"1.20, policy/v1beta1", "newest, policy/v1"})
  void everyProfileInEveryEnvironmentIsKnownToKubernetesAndToTheNode(String release, String policy)
      throws Exception {
    here.kubectl.policy = policy;
    // In the way, so that each deploy ends as soon as its manifests are written.
    cluster.put("service", "default", "etcd-cluster", object());
    try (URLClassLoader models = ManifestsTest.models(release)) {
      for (String profile : Profile.names()) {
        for (String environment : List.of("ENVIRONMENT=laptop", "ENVIRONMENT=edge", CLOUD)) {
          String variables = environment + " PROFILE=" + profile;
          if (variables.equals("ENVIRONMENT=edge PROFILE=large")) {
            variables += " NODE_MB=512"; // the minimum with RocksDB
          }
          assertThat(run("deploy", variables, "refused"))
              .containsAnyOf("no deploy created", "label it");
          List<Map<String, Object>> manifests =
              SimulatedKubectl.manifests(here.repository.resolve("target/k8s/rendered/default"));
          assertThat(manifests).hasSize(17);
          Map<String, String> node = new TreeMap<>(Map.of("SANDSTORE_NAME", "sandstore-0"));
          for (Map<String, Object> manifest : manifests) {
            assertThat(ManifestsTest.unknownFields(models, manifest)).as(variables).isEmpty();
            if (manifest.get("kind").equals("PodDisruptionBudget")) {
              assertThat(manifest).containsEntry("apiVersion", policy);
            }
            map(manifest, "data").forEach((key, value) -> node.put(key, (String) value));
          }
          assertThat(NodeConfig.of(node).profile().name()).isEqualTo(profile);
        }
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"laptop", "edge"})
  void podsOfOneMachineShareAVolumeForSockets(String environment) throws Exception {
    map(map(machine(), "metadata"), "labels").put("sandstore.io/storage", "ssd");
    run("deploy", "S3=1 ENVIRONMENT=" + environment, "deployed");
    String mount = CONTAINER + ".volumeMounts[?(@.name==\"sockets\")]";
    assertThat(field("persistentvolumeclaim", "sandstore-sockets", ".status.phase"))
        .isEqualTo("Bound");
    assertThat(ofNodes(SOCKET_DIR)).startsWith(ofNodes(mount + ".mountPath") + "/");
    assertThat(ofNodes(SHARED_CLAIM)).isEqualTo("sandstore-sockets");
    assertThat(field("deployment", "sandstore-s3", SHARED_CLAIM)).isEqualTo("sandstore-sockets");
    assertThat(field("deployment", "sandstore-s3", mount + ".readOnly")).isEqualTo("true");
    run("destroy", "", "destroyed");
    assertThat(cluster.all("persistentvolumeclaim")).isEmpty();
    assertThat(cluster.all("persistentvolume")).isEmpty();
  }

  @Test
  void anotherStorageClassKeepsTheLocalSockets() throws Exception {
    cluster.put("storageclass", "", "local-path", object("provisioner", "rancher.io/local-path"));
    assertThat(run("deploy", "ENVIRONMENT=edge STORAGE_CLASS=fast", "deployed"))
        .contains("the nodes connect through local sockets");
    assertThat(ofNodes(SHARED_CLAIM)).isEqualTo("sandstore-sockets");
    assertThat(field("persistentvolumeclaim", "sandstore-sockets", ".status.phase"))
        .isEqualTo("Bound");
    assertThat(field("persistentvolumeclaim", "data-sandstore-0", ".spec.storageClassName"))
        .isEqualTo("fast");
  }

  @ParameterizedTest
  @CsvSource({
    "SANDSTORE_SOCKET_DIR=off, 1, SANDSTORE_SOCKET_DIR is off",
    "STORAGE_CLASS=fast, 1, the cluster has no local-path provisioner",
    "'', 2, the cluster has several machines"
  })
  void podsShareNoVolumeThatIsUnwantedUnavailableOrWouldBindThemToOneOfTwoMachines(
      String variables, int machines, String reason) throws Exception {
    if (machines == 2) {
      cluster.put("node", "", "second", object("status", map(machine(), "status")));
    }
    assertThat(run("deploy", "ENVIRONMENT=edge " + variables, "deployed"))
        .contains("the nodes connect through TLS, because " + reason);
    assertThat(cluster.get("persistentvolumeclaim", "sandstore-sockets")).isEmpty();
    assertThat(ofNodes(SHARED_CLAIM)).isEmpty();
    assertThat(ofNodes(SOCKET_DIR)).isEmpty();
  }

  @Test
  void quotaCountsTheVolumeForSockets() throws Exception {
    Map<String, Object> hard = object("persistentvolumeclaims", "4");
    Map<String, Object> status = object("hard", hard, "used", object());
    cluster.put("resourcequota", "default", "few", object("status", status));
    assertThat(run("deploy", "ENVIRONMENT=edge", "refused"))
        .contains("persistentvolumeclaims is limited to 4", "needs 5", "SANDSTORE_SOCKET_DIR=off");
    run("deploy", "ENVIRONMENT=edge SANDSTORE_SOCKET_DIR=off", "deployed");
  }

  @Test
  void updateAddsTheStartupProbeThatEarlierReleasesLacked() throws Exception {
    run("deploy", "ENVIRONMENT=edge", "deployed");
    String probe = ofNodes(CONTAINER + ".startupProbe");
    Map<String, Object> set = cluster.get("statefulset", "sandstore").orElseThrow();
    assertThat(((Map<?, ?>) JsonPath.find(CONTAINER, set).getFirst()).remove("startupProbe"))
        .isNotNull();
    here.pushed++;
    run("update", "", "updated");
    assertThat(ofNodes(CONTAINER + ".startupProbe")).hasSameSizeAs(probe).contains("3600");
  }

  @Test
  void anEdgeBoxIsSmallAndLaterFlowsRememberWhatWasChosen() throws Exception {
    map(map(machine(), "status"), "nodeInfo").put("architecture", "arm64");
    run(
        "deploy",
        "ENVIRONMENT=edge ARCH=arm64 REPLICAS=4 CLAIM_GB=7 NODE_PORT=30123 S3=1",
        "deployed");
    assertThat(ofNodes(CONTAINER + ".resources.limits.memory")).isEqualTo("256Mi");
    assertThat(ofNodes(CONTAINER + ".env")).contains("-Xmx100m", "SANDSTORE_NAME");
    assertThat(ofNodes(CONTAINER + ".startupProbe")).contains("/livez");
    assertThat(field("persistentvolumeclaim", "data-sandstore-3", ".spec")).contains("7Gi");
    assertThat(ofNodes(POD + ".volumes")).contains("sandstore-3-tls", "sandstore-3/key.pem");
    assertThat(field("role", "sandstore", ".rules")).contains("sandstore-3");
    assertThat(field("deployment", "sandstore-s3", CONTAINER))
        .contains(",sandstore-3.sandstore-headless:9070");
    assertThat(field("configmap", "sandstore-config", ".data.SANDSTORE_NODES")).isEqualTo("4");

    here.pushed = 2;
    here.calls.clear();
    assertThat(run("update", "NODE_MB=512", "refused")).contains("deployed with NODE_MB=256");
    assertThat(run("update", "", "updated")).contains("sandstore-3: ready");
    assertThat(here.images()).containsOnly(StandIns.image(2));
    assertThat(here.calls)
        .anyMatch(call -> call.matches("docker build --platform linux/arm64 .*-latest-arm64 .*"))
        .anyMatch(call -> call.startsWith("sandstore status --target 192.0.2.7:30123"));
    assertThat(here.flow("status").output()).contains("ENVIRONMENT=edge", "sandstore-3  r");
  }

  @Test
  void oneManifestListServesBothArchitectures() throws Exception {
    map(map(machine(), "status"), "nodeInfo").put("architecture", "arm64");
    run("deploy", "ENVIRONMENT=edge ARCH=amd64,arm64", "deployed");
    here.pushed = 2;
    run("update", "", "updated");
    assertThat(here.calls)
        .anyMatch(call -> call.matches("docker build --platform linux/amd64 .*-latest .*"))
        .anyMatch(call -> call.matches("docker build --platform linux/arm64 .*-latest-arm64 .*"))
        .anyMatch(
            call ->
                call.matches(
                    "docker buildx imagetools create --tag \\S+-multiarch( \\S+@sha256:\\w+){2}"));
    assertThat(here.images()).containsOnly(StandIns.image(2));
  }

  @Test
  void twoNodesAreReplacedOnlyOnRequestAndABrokenOneIsNoDeadEnd() throws Exception {
    run("deploy", "ENVIRONMENT=edge REPLICAS=2", "deployed");
    here.pushed = 2;
    cluster.images.put(StandIns.image(2), SimulatedCluster.Image.NEVER_READY);
    assertThat(run("update", "", "refused")).contains("ALLOW_DOWNTIME=1");
    run("update", "ALLOW_DOWNTIME=1 POD_TIMEOUT=10", "halted");
    run("rollback", "ALLOW_DOWNTIME=1", "rolled-back");
    assertThat(here.images()).containsOnly(StandIns.image(1));
  }

  @Test
  void aSingleReplicaIsLostOnlyOnRequest() throws Exception {
    run("deploy", "ENVIRONMENT=edge PROFILE=kvcache", "deployed");
    here.pushed = 2;
    assertThat(run("update", "PROFILE=kvcache", "refused"))
        .contains("one replica", "ALLOW_DOWNTIME=1");
    run("update", "PROFILE=kvcache ALLOW_DOWNTIME=1", "updated");
  }

  @Test
  void aSingleReplicaOnDiskIsDeployedAndUpdatedByName() throws Exception {
    run("deploy", "ENVIRONMENT=edge PROFILE=raft-r1", "deployed");
    here.pushed = 2;
    run("update", "PROFILE=raft", "refused");
    run("update", "PROFILE=raft-r1", "updated");
  }

  @Test
  void aCloudIsReachedByItsLoadBalancerAndKeepsItsStorageClass() throws Exception {
    int[] looks = {0};
    here.before =
        call -> {
          if (call.contains("get service sandstore-client") && ++looks[0] == 3) {
            map(cluster.get("service", "sandstore-client").orElseThrow(), "status")
                .put("loadBalancer", object("ingress", List.of(object("hostname", "lb.invalid"))));
          }
        };
    assertThat(run("deploy", CLOUD, "deployed"))
        .contains("3 of 3 pods of etcd-cluster", "runs at lb.invalid:9070");
    assertThat(field("service", "sandstore-client", ".spec"))
        .contains("[\"192.0.2.0/24\",\"10.0.0.0/8\"]")
        .doesNotContain("nodePort");
    assertThat(ofNodes(POD + ".topologySpreadConstraints")).contains("/hostname", "/zone");
    assertThat(field("configmap", "sandstore-config", ".data.SANDSTORE_ETCD"))
        .contains("etcd-cluster-2");
    assertThat(cluster.all("poddisruptionbudget")).hasSize(2);
    assertThat(cluster.all("persistentvolume").map(v -> text(".spec.storageClassName", v)))
        .hasSize(6)
        .containsOnly("fast");

    cluster.wipingMs = 8_000;
    run("destroy", "", "destroyed");
    assertThat(here.ours()).isEmpty();
    assertThat(cluster.all("storageclass")).hasSize(2);
  }

  /** The simulated cluster keeps all in one namespace: two at once need the real one. */
  @Test
  void everyCallAndAllAdviceNameTheNamespace() throws Exception {
    here.broken.add("sandstore smoke");
    assertThat(run("deploy", "ENVIRONMENT=edge NAMESPACE=second", "failed"))
        .contains("namespace/second created", "make k8s-status NAMESPACE=second");
    assertThat(cluster.all("namespace").toList().toString()).contains("enforce=restricted");
    assertThat(field("rolebinding", "sandstore", ".subjects[0].namespace"))
        .as("the binding's own")
        .isEmpty();
    assertThat(field("service", "sandstore-client", ".spec")).doesNotContain("nodePort");
    assertThat(here.kubectlCalls())
        .noneMatch(call -> call.contains("default"))
        .allMatch(call -> call.matches("(?s).* (--namespace=second|config|kustomize) .*"));
  }

  @Test
  void aNamespaceThatIsMissingCountsAsDestroyed() throws Exception {
    assertThat(run("destroy", "NAMESPACE=second", "destroyed")).contains("has no namespace second");
  }

  @Test
  void aNamespaceThatTheShellHappensToHaveWipesNothing() throws Exception {
    Result result =
        StandIns.finish(here.start(List.of("make", "k8s-destroy"), Map.of("NAMESPACE", "prod")));

    assertThat(result.output()).contains("make k8s-destroy NAMESPACE=prod");
    assertThat(here.kubectlCalls()).isEmpty();
  }

  @Test
  void aVolumeThatSomebodyHasKeptIsInTheReceipt() throws Exception {
    Map<String, Object> spec =
        object("storageClassName", "fast", "persistentVolumeReclaimPolicy", "Retain");
    spec.put("claimRef", object("namespace", "default", "name", "data-sandstore-1", "uid", "gone"));
    cluster.put("persistentvolume", "", "kept", object("spec", spec));

    assertThat(run("destroy", "", "destroyed")).containsPattern("NOT wiped.*: kept");
  }

  @Test
  void whoeverForgetsTheNamespaceIsToldWhereItRuns() throws Exception {
    Map<String, Object> labels =
        object("app", "sandstore", "component", "node", "sandstore.io/instance", "other");
    cluster.put(
        "statefulset", "second", "sandstore-foreign", object("metadata", object("labels", labels)));
    for (String flow : List.of("update", "rollback", "status", "smoke", "destroy")) {
      assertThat(here.flow(flow).output()).as(flow).contains("add: NAMESPACE=second");
    }
    assertThat(cluster.all("statefulset")).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "ENVIRONMENT=moon | environments: cloud edge laptop",
        "NAMESPACE=My_Own | NAMESPACE must be",
        "REPLICAS=0 | REPLICAS must be a number from 1 to",
        "NODE_MB=255 | NODE_MB must be a number from 256",
        "PROFILE=large ENVIRONMENT=edge | NODE_MB must be at least 512",
        "PROFILE=large NODE_MB=511 | NODE_MB must be at least 512",
        "CLAIM_GB=20Gi | CLAIM_GB must be",
        "NODE_PORT=80 | NODE_PORT must be",
        "ARCH=riscv | ARCH must be amd64 or arm64",
        "ARCH=arm64 | build and deploy with ARCH=amd64",
        "STORAGE_CLASS=slow | STORAGE_CLASS can be: fast",
        "STORAGE_CLASS=keeping | k8s-destroy could not delete the data",
        "DISKS=fast,hdd=slow | a storage class in DISKS can be: fast",
        "DISKS=keeping | k8s-destroy could not delete the data",
        "DISKS=fast:500GiB | each entry of DISKS must be",
        "DISKS=data,ssd=data | data once",
        "PROFILE=chain DISKS=fast | keeps its blocks in memory",
        "CLIENTS=10.0.0.0/8 | CLIENTS has no effect",
        "ENVIRONMENT=cloud | STORAGE_CLASS must name",
        "ENVIRONMENT=cloud STORAGE_CLASS=fast | CLIENTS must list",
        CLOUD + " S3=1 | deploy without S3=1"
      })
  void whatCannotWorkIsRefusedBeforeAnythingChanges(String variables, String words)
      throws Exception {
    assertThat(run("deploy", variables, "refused")).contains(words);
    assertThat(cluster.history).isEmpty();
  }

  @Test
  void aQuotaIsHeldAgainstWhatTheOverlayAsksFor() throws Exception {
    cluster.put(
        "resourcequota",
        "default",
        "few",
        object("status", object("hard", object("pods", "5"), "used", object("pods", "0"))));
    assertThat(run("deploy", CLOUD, "refused")).contains("Sand Store needs 6");
  }

  @Test
  void aChoiceIsNotLostInAManifestThatWasEdited() throws Exception {
    Path set = here.repository.resolve("deploy/k8s/statefulset-sandstore.yaml");
    Files.writeString(set, Files.readString(set).replace("20Gi", "30Gi"));
    assertThat(run("deploy", "CLAIM_GB=50", "refused"))
        .contains("cannot be changed to 'storage: 50Gi'");
  }
}
