package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** 'kubectl apply -f manifests/' on a real cluster, which is wiped afterwards. */
@Tag("long")
@Tag("install")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(PodsOnFailure.class)
class PlainApplyTest {

  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final String KINDS =
      "statefulsets,services,configmaps,secrets,jobs,cronjobs,roles,rolebindings,networkpolicies";

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of("EVICTION", Shell.EVICTION));
  @TempDir static Path temporary;

  @AfterAll
  void destroy() throws Exception {
    here.make("k8s-destroy").succeeds();
    assertThat(here.kubectl("get", KINDS + ",pods,pvc", "-l", "app=sandstore", "-o", "name"))
        .isEmpty();
  }

  @Test
  @Order(1)
  void applyAloneStartsAClusterWithTls() throws Exception {
    here.make("k8s-build").succeeds();
    here.kubectl("apply", "-f", "manifests/");
    Shell.await(
        "the setup Job completes",
        LIMIT.multipliedBy(2),
        () -> here.field("jobs", "{.items[*].status.succeeded}").equals("1"));
    here.kubectl("rollout", "status", "--timeout=170s", "statefulset/sandstore");
    assertThat(here.make("k8s-smoke").succeeds().output()).contains("26 of 26 steps passed");
    assertThat(here.field("pods", "{.items[*].status.containerStatuses[0].restartCount}"))
        .matches("0( 0)+");
    assertThat(here.kubectl("exec", "etcd-cluster-0", "--", "etcdctl", "auth", "status"))
        .contains("Status: true");
    assertThat(here.kubectl("exec", "etcd-cluster-0", "--", "etcdctl", "role", "get", "sandstore"))
        .contains("(prefix /sandstore/)");
  }

  @Test
  @Order(2)
  void applyingAgainChangesNothing() throws Exception {
    // The controller updates the status once more, minReadySeconds after the last pod is ready.
    Shell.await(
        "all nodes are available",
        LIMIT,
        () -> here.field("statefulset/sandstore", "{.status.availableReplicas}").equals("3"));
    String versions =
        "jsonpath={range .items[*]}{.kind}/{.metadata.name}={.metadata.resourceVersion} {end}";
    String before = here.kubectl("get", KINDS, "-l", "app=sandstore", "-o", versions);
    assertThat(here.kubectl("apply", "-f", "manifests/").lines())
        .allMatch(line -> line.endsWith(" unchanged"));
    here.tryKubectl("diff", "-f", "manifests/").succeeds();
    assertThat(here.kubectl("get", KINDS, "-l", "app=sandstore", "-o", versions)).isEqualTo(before);
  }

  @Test
  @Order(3)
  void nodeCanReadNoOtherNodesKey() throws Exception {
    assertThat(
            here.kubectl(
                "exec", "sandstore-1", "--", "grep", "-Rl", "PRIVATE KEY", "/certs", "/key"))
        .isEqualTo("/key/key.pem");
    assertThat(here.secret("sandstore-1-tls").resolve("tls.key"))
        .hasContent(here.kubectl("exec", "sandstore-1", "--", "cat", "/key/key.pem"));
  }

  @Test
  @Order(3)
  void jobCanAccessOnlyItsOwnSecrets() throws Exception {
    String account = "--as=system:serviceaccount:default:sandstore-certificates";
    here.tryKubectl("auth", "can-i", "get", "secret/sandstore-0-tls", account).succeeds();
    here.tryKubectl("auth", "can-i", "get", "secret/other", account).fails("no");
    here.tryKubectl("auth", "can-i", "create", "secrets", account).fails("no");
    here.tryKubectl("auth", "can-i", "list", "secrets", account).fails("no");
  }

  @Test
  @Order(4)
  void renewalReachesRunningNodesWithoutARestart() throws Exception {
    // The flows and the CronJob share the CAs.
    here.make("k8s-certs", "DO=create --client ann").succeeds();
    String before = here.field("secret/sandstore-0-tls", "{.data.tls\\.crt}");
    JsonNode job =
        new ObjectMapper()
            .readTree(
                here.kubectl(
                    "create",
                    "job",
                    "renew",
                    "--from=cronjob/sandstore-certificates",
                    "--dry-run=client",
                    "-o",
                    "json"));
    ((ArrayNode) job.at("/spec/template/spec/containers/0/args")).add("--renew-days=400");
    try (Load load = new Load(new Load.Endpoint(here, here.machine() + ":30080"), "/renewal")) {
      here.kubectl(
          "create",
          "-f",
          Files.writeString(temporary.resolve("job.json"), job.toString()).toString());
      here.kubectl("wait", "--for=condition=Complete", "--timeout=170s", "job/renew");
      assertThat(here.field("secret/sandstore-0-tls", "{.data.tls\\.crt}")).isNotEqualTo(before);
      Shell.await(
          "the node loads it",
          LIMIT,
          () -> here.kubectl("logs", "sandstore-0").contains("loaded new certificates"));
      load.verify();
    }
    assertThat(here.field("pod/sandstore-0", "{.status.containerStatuses[0].restartCount}"))
        .isEqualTo("0");
    assertThat(here.make("k8s-certs").succeeds().output()).contains("the certificate of ann");
  }

  @Test
  @Order(5)
  void flowsUpdateAndRollBackTheAppliedCluster() throws Exception {
    Shell newer = here.copyTo(temporary.resolve("newer"));
    newer.edit(CheckoutEdit.CHANGED_IMAGE);
    newer.edit(CheckoutEdit.CHANGED_SETTING);
    newer.make("k8s-update").succeeds();
    assertThat(here.kubectl("exec", "sandstore-0", "--", "printenv", "SANDSTORE_SLOW_MS"))
        .isEqualTo("1234");
    newer.make("k8s-rollback").succeeds();
    here.make("k8s-status").succeeds();
    here.make("k8s-smoke").succeeds();
  }
}
