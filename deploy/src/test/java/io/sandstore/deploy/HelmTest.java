package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import io.sandstore.client.SandstoreClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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

/** The life of a Helm release on a real cluster, which is wiped afterwards. */
@Tag("long")
@Tag("install")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(PodsOnFailure.class)
class HelmTest {

  private static final Duration LIMIT = Duration.ofMinutes(8);
  private static final String WAIT = "--timeout=6m";
  private static final List<String> PODS = List.of("sandstore-0", "sandstore-1", "sandstore-2");

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of());
  @TempDir static Path temporary;

  @AfterAll
  void destroy() throws Exception {
    helm("uninstall", "store", "--ignore-not-found");
    here.make("k8s-destroy").succeeds();
  }

  private Shell.Result helm(String... words) throws Exception {
    List<String> command =
        new ArrayList<>(List.of("helm", "--kube-context=" + Shell.CONTEXT, "--namespace=default"));
    command.addAll(List.of(words));
    return here.run(LIMIT, command);
  }

  private Shell.Result upgrade(String value, String timeout) throws Exception {
    return helm(
        "upgrade", "store", ChartTest.CHART, "--reuse-values", "--set=" + value, "--wait", timeout);
  }

  private static String build(Shell checkout) throws Exception {
    checkout.make("k8s-build").succeeds();
    return Files.readString(checkout.checkout().resolve("target/k8s/raft.image")).strip();
  }

  private Load.Endpoint endpoint() throws Exception {
    return new Load.Endpoint(here, here.machine() + ":30080");
  }

  /** Runs a command that must succeed, with this test's own file of contexts. */
  private String sandstore(String... words) throws Exception {
    List<String> command = new ArrayList<>(List.of("bin/sandstore"));
    command.addAll(List.of(words));
    Shell client = here.with("SANDSTORECONFIG", temporary.resolve("contexts/config").toString());
    return client.run(LIMIT, command).succeeds().output();
  }

  private String ofPod(String pod, String path) throws Exception {
    return here.field("pod/" + pod, path);
  }

  @Test
  @Order(1)
  void installPassesItsTest() throws Exception {
    String image = "--set=eviction=" + Shell.EVICTION + ",image=" + build(here);
    helm("install", "store", ChartTest.CHART, image, "--set=tls.mode=existing")
        .fails("the Secret sandstore-client-tls does not exist");
    helm("install", "store", ChartTest.CHART, image, "--set=storageClass=none")
        .fails("has no StorageClass none");
    helm(
            "install",
            "store",
            ChartTest.CHART,
            image,
            "--set=s3.enabled=true",
            "--wait",
            "--wait-for-jobs",
            WAIT)
        .succeeds();
    assertThat(helm("test", "store", "--logs").succeeds().output())
        .contains("26 of 26 steps passed");
    here.make("k8s-status").succeeds();

    sandstore("context", "add", "store", "--kubernetes", "--kube-context", Shell.CONTEXT, "--use");
    sandstore("mkdir", "/first");
    assertThat(sandstore("ls")).contains("first");
  }

  @Test
  @Order(2)
  void changeThatTheDataDependsOnIsRejected() throws Exception {
    String before = here.field("statefulset/sandstore", "{.metadata.generation}");
    for (String value : List.of("profile=flash", "claimGb=1")) {
      upgrade(value, WAIT).fails("an upgrade cannot change", value);
    }
    here.make("k8s-update").fails("use 'helm upgrade'");
    assertThat(here.field("statefulset/sandstore", "{.metadata.generation}")).isEqualTo(before);
  }

  @Test
  @Order(3)
  void upgradeUnderLoadFailsNoRequest() throws Exception {
    String image = build(here.with("DOCKER_BUILD_FLAGS", "--label=round=2"));
    assertThat(image).isNotEqualTo(ofPod("sandstore-0", "{.spec.containers[0].image}"));
    try (Load load = new Load(endpoint(), "/upgrade");
        S3Load objects = new S3Load(here)) {
      upgrade("image=" + image, WAIT).succeeds();
      for (String pod : PODS) {
        assertThat(ofPod(pod, "{.spec.containers[0].image}")).isEqualTo(image);
      }
      load.verify();
      objects.verify();
    }
  }

  @Test
  @Order(4)
  void crashingImageHaltsAtTheFirstPodAndIsRolledBack() throws Exception {
    Shell crashing = here.copyTo(temporary.resolve("crashing"));
    crashing.edit(CheckoutEdit.CRASH_AT_START);
    String image = build(crashing);
    String others =
        ofPod("sandstore-0", "{.metadata.uid}") + ofPod("sandstore-1", "{.metadata.uid}");
    try (Load load = new Load(endpoint(), "/crash")) {
      upgrade("image=" + image, "--timeout=30s").fails("sandstore");
      Shell.await(
          "sandstore-2 crashes",
          LIMIT,
          () ->
              ofPod("sandstore-2", "{.status.containerStatuses[0].restartCount}")
                  .matches("[1-9]\\d*"));
      load.awaitMore(50, LIMIT);
      helm("rollback", "store", "--wait", WAIT).succeeds();
      assertThat(ofPod("sandstore-2", "{.spec.containers[0].image}")).isNotEqualTo(image);
      assertThat(here.ready("sandstore-2")).isTrue();
      assertThat(ofPod("sandstore-0", "{.metadata.uid}") + ofPod("sandstore-1", "{.metadata.uid}"))
          .isEqualTo(others);
      load.verify();
    }
  }

  @Test
  @Order(5)
  void cronJobWritesAnEncryptedBackupThatRestores() throws Exception {
    String claim =
        """
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata:
          name: backups
          labels: {app: sandstore, sandstore.io/instance: helm}
        spec:
          accessModes: [ReadWriteOnce]
          storageClassName: sandstore-local-ssd
          resources: {requests: {storage: 1Gi}}
        """;
    String secret =
        """
        apiVersion: v1
        kind: Secret
        metadata:
          name: backup-key
          labels: {app: sandstore, sandstore.io/instance: helm}
        stringData: {key: the-32-bytes-of-this-test-s-key.}
        """;
    String values =
        "backup.enabled=true,backup.claim=backups,backup.keySecret=backup-key,backup.source=/saved"
            + ",workloads.backup.labels.team=a,s3.replicas=1";
    Path original = Files.createDirectory(temporary.resolve("original"));
    Files.writeString(original.resolve("small"), "text");
    Files.writeString(original.resolve("large"), "0123456789".repeat(500_000));
    sandstore("put", original.toString(), "/saved");
    upgrade(values, WAIT).fails("the claim backups does not exist");
    here.kubectl("apply", "-f", Files.writeString(temporary.resolve("c.yaml"), claim).toString());
    upgrade(values, WAIT).fails("the Secret backup-key does not exist");
    here.kubectl("apply", "-f", Files.writeString(temporary.resolve("s.yaml"), secret).toString());
    upgrade(values, WAIT).succeeds();
    assertThat(here.field("deployment/sandstore-s3", "{.spec.replicas}")).isEqualTo("1");

    String from = "--from=cronjob/sandstore-backup";
    here.kubectl("create", "job", "backup", from);
    here.kubectl("wait", "--for=condition=Complete", "--timeout=170s", "job/backup");
    JsonNode job =
        new ObjectMapper()
            .readTree(here.kubectl("create", "job", "restore", from, "--dry-run=client", "-ojson"));
    ArrayNode arguments = (ArrayNode) job.at("/spec/template/spec/containers/0/args");
    arguments.removeAll();
    List.of("restore", "--key-file=/key/key", "/backup/repository", "/restored")
        .forEach(arguments::add);
    Path file = Files.writeString(temporary.resolve("restore.json"), job.toString());
    here.kubectl("create", "-f", file.toString());
    here.kubectl("wait", "--for=condition=Complete", "--timeout=170s", "job/restore");
    here.kubectl("delete", "job", "backup", "restore");

    String restored = temporary.resolve("restored").toString();
    sandstore("get", "/restored", restored);
    assertThat(Path.of(restored)).isNotEmptyDirectory();
    here.run(LIMIT, List.of("diff", "-r", original.toString(), restored)).succeeds();
  }

  @Test
  @Order(6)
  void uninstallKeepsTheDataForAnInstallWithExistingSecrets() throws Exception {
    String image =
        "--set=eviction="
            + Shell.EVICTION
            + ",image="
            + ofPod("sandstore-0", "{.spec.containers[0].image}");
    helm("uninstall", "store", "--wait", "--cascade=foreground", WAIT).succeeds();
    assertThat(
            here.kubectl(
                "get",
                "statefulsets,deployments,services,jobs,cronjobs,configmaps",
                "-l",
                "app=sandstore",
                "-o",
                "name"))
        .isEmpty();
    helm(
            "install",
            "store",
            ChartTest.CHART,
            image,
            "--set=tls.mode=existing",
            "--wait",
            "--wait-for-jobs",
            WAIT)
        .succeeds();
    helm("test", "store").succeeds();
    try (SandstoreClient client = Load.connect(endpoint())) {
      assertThat(client.readdir("/upgrade")).isNotEmpty();
    }
  }
}
