package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Account;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/**
 * The flows on a real cluster, as {@code make e2e} runs them: one after the other, as a person
 * would in an afternoon. Needs KUBE_CONTEXT and REGISTRY_URL, and leaves nothing behind.
 */
@Tag("long")
@Tag("kubernetes")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(PodsOnFailure.class)
class KubernetesTest {

  private static final Duration MINUTES = Duration.ofMinutes(3);
  private static final List<String> PODS = List.of("sandstore-0", "sandstore-1", "sandstore-2");

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of());
  @TempDir static Path temporary;
  private Load.Endpoint endpoint;

  @BeforeAll
  void buildAndPush() throws Exception {
    assertThat(System.getenv("REGISTRY_URL")).as("REGISTRY_URL").isNotNull();
    here.make("k8s-build").succeeds();
    assertThat(here.kubectl("get", "nodes", "-l", "sandstore.io/storage=ssd", "-o", "name"))
        .as("kubectl label node <node> sandstore.io/storage=ssd")
        .isNotEmpty();
    String given = System.getenv().getOrDefault("ENDPOINT", "");
    endpoint = new Load.Endpoint(here, given.isEmpty() ? here.machine() + ":30080" : given);
  }

  @AfterAll
  void leaveNothing() throws Exception {
    here.make("k8s-destroy");
  }

  // --- From nothing ---

  @Test
  @Order(1)
  void deployFromNothing() throws Exception {
    here.make("k8s-deploy").succeeds();
    assertRunning();
    String claims = "{range .items[*]}{.status.phase} {.spec.storageClassName},{end}";
    assertThat(
            here.kubectl(
                "get", "pvc", "-l", "app=sandstore,component=node", "-o", "jsonpath=" + claims))
        .isEqualTo("Bound sandstore-local-ssd,".repeat(3));
    assertThat(here.make("k8s-smoke").succeeds().output()).contains("26 of 26 steps passed");
    assertThat(here.make("k8s-status").succeeds().output())
        .contains("PRIMARY", "FOLLOWER")
        .containsPattern("sandstore-2 .* commit: [0-9a-f]{8}");
    for (String pod : PODS) {
      String metrics = "/api/v1/namespaces/default/pods/" + pod + ":9080/proxy/metrics";
      assertThat(here.kubectl("get", "--raw", metrics))
          .as("%s has local links if the cluster has one machine", pod)
          .containsPattern("queue=\"local links\".*} " + (sharesSockets() ? "[1-9]" : "0"));
    }
  }

  private boolean sharesSockets() throws Exception {
    return here.kubectl("get", "nodes", "-o", "name").lines().count() == 1;
  }

  private void assertRunning() throws Exception {
    String phases = "{range .items[*]}{.metadata.name}={.status.phase} {end}";
    String nodes = "app=sandstore,component in (node,etcd)";
    assertThat(here.kubectl("get", "pods", "-l", nodes, "-o", "jsonpath=" + phases))
        .isEqualTo(
            "etcd-cluster-0=Running sandstore-0=Running sandstore-1=Running sandstore-2=Running");
    for (String pod : PODS) {
      assertThat(here.ready(pod)).as(pod).isTrue();
    }
  }

  @Test
  @Order(2)
  void theNodePortPointsToThePrimary() throws Exception {
    String service = "kubernetes.io/service-name=sandstore-client";
    String ready = "jsonpath={.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}";
    Shell.await(
        "the primary is the only entry",
        MINUTES,
        () -> {
          String primary = Load.primary(endpoint);
          return !primary.isEmpty()
              && here.kubectl("get", "endpointslices", "-l", service, "-o", ready).equals(primary);
        });
  }

  // --- What is refused leaves the cluster as it is ---

  /** Names and versions of everything that runs. */
  private String everything() throws Exception {
    return here.kubectl(
        "get",
        "statefulsets,pods,services,configmaps,pvc,roles,rolebindings,serviceaccounts,storageclasses",
        "-l",
        "app=sandstore",
        "-o",
        "jsonpath={range .items[*]}{.kind}/{.metadata.name}={.metadata.resourceVersion}\n{end}");
  }

  private interface Attempt {
    void run() throws Exception;
  }

  private void untouched(Attempt attempt) throws Exception {
    String before = everything();
    attempt.run();
    assertThat(everything()).isEqualTo(before);
  }

  @Test
  @Order(3)
  void anUnknownProfileIsRefused() throws Exception {
    untouched(
        () -> here.make("k8s-deploy", "PROFILE=nope").fails("unknown profile 'nope'", "raft"));
  }

  @Test
  @Order(3)
  void applyingTheUnrenderedManifestsIsHarmless() throws Exception {
    String pods = "{.items[*].metadata.uid}";
    String before = here.field("pods", pods);
    here.tryKubectl("apply", "-f", "deploy/k8s").fails("immutable");
    here.make("k8s-smoke").succeeds();
    assertThat(here.field("pods", pods)).isEqualTo(before);
  }

  @Test
  @Order(3)
  void statusReportsAServiceWithoutEndpoints() throws Exception {
    String selector = "{\"spec\":{\"selector\":{\"other\":%s}}}";
    here.kubectl("patch", "service", "sandstore-client", "-p", selector.formatted("\"pods\""));
    try {
      Shell.await(
          "the Service is reported",
          MINUTES,
          () ->
              here.make("k8s-status")
                  .output()
                  .contains("Service sandstore-client has no endpoints"));
    } finally {
      here.kubectl("patch", "service", "sandstore-client", "-p", selector.formatted("null"));
    }
    assertThat(here.make("k8s-status").succeeds().output()).doesNotContain("no endpoints");
  }

  @Test
  @Order(3)
  void missingProvisionerIsFoundBeforeTheWipe() throws Exception {
    Path manifest = temporary.resolve("class.yaml");
    Files.writeString(
        manifest,
        """
        apiVersion: storage.k8s.io/v1
        kind: StorageClass
        metadata: {name: sandstore-e2e}
        provisioner: example.invalid/none
        """);
    here.kubectl("apply", "-f", manifest.toString());
    try {
      untouched(
          () ->
              here.make("k8s-deploy", "STORAGE_CLASS=sandstore-e2e", "VOLUME_TIMEOUT=5")
                  .fails(
                      "provisioner example.invalid/none created no volume", "nothing was deleted"));
    } finally {
      here.kubectl("delete", "-f", manifest.toString());
    }
  }

  @Test
  @Order(4)
  void withoutALoginNothingIsBuiltOrChanged() throws Exception {
    HttpServer registry = privateRegistry();
    try {
      String url = "localhost:" + registry.getAddress().getPort() + "/me";
      Shell stranger =
          here.with("DOCKER_CONFIG", Files.createDirectory(temporary.resolve("d")).toString());
      untouched(() -> stranger.make("k8s-update", "REGISTRY_URL=" + url).fails("not logged in"));
    } finally {
      registry.stop(0);
    }
  }

  /** A registry that wants to know who asks. */
  private static HttpServer privateRegistry() throws Exception {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 8);
    server.createContext(
        "/v2/",
        exchange -> {
          exchange.getResponseHeaders().set("WWW-Authenticate", "Basic realm=\"private\"");
          exchange.sendResponseHeaders(401, -1);
          exchange.close();
        });
    server.start();
    return server;
  }

  @Test
  @Order(5)
  void aBuildThatDoesNotCompileChangesNothing() throws Exception {
    Shell broken = here.copyTo(temporary.resolve("broken"));
    broken.edit(CheckoutEdit.COMPILE_ERROR);
    untouched(() -> broken.make("k8s-update").fails("NodeCommand.java", "the build failed"));
  }

  @Test
  @Order(6)
  void aWrongContextIsRefused() throws Exception {
    untouched(
        () -> {
          here.make("k8s-destroy", "KUBE_CONTEXT=no-such").fails("has no context 'no-such'");
          Shell copy = here.with("KUBECONFIG", dockerDesktop());
          copy.make("k8s-destroy", "KUBE_CONTEXT=docker-desktop", "ALLOW_LOCAL_CLUSTER=")
              .fails("not the remote one");
          copy.make("k8s-destroy", "KUBE_CONTEXT=somewhere", "ALLOW_LOCAL_CLUSTER=")
              .fails("is this computer");
        });
  }

  /** This very cluster under the names of one on this computer. */
  private String dockerDesktop() throws Exception {
    Path file = temporary.resolve("kubeconfig");
    Files.writeString(file, here.kubectl("config", "view", "--minify", "--flatten", "--raw"));
    Shell copy = here.with("KUBECONFIG", file.toString());
    String context = "jsonpath={.contexts[0].context.%s}";
    String cluster = here.kubectl("config", "view", "--minify", "-o", context.formatted("cluster"));
    String user = here.kubectl("config", "view", "--minify", "-o", context.formatted("user"));
    copy.kubectl("config", "set-cluster", "local", "--server=https://127.0.0.1:6443");
    copy.kubectl(
        "config", "set-context", "docker-desktop", "--cluster=" + cluster, "--user=" + user);
    copy.kubectl("config", "set-context", "somewhere", "--cluster=local", "--user=" + user);
    return file.toString();
  }

  @Test
  @Order(7)
  void withoutAnSsdLabelTheDeploySaysWhatToLabel() throws Exception {
    String nodes = here.kubectl("get", "nodes", "-l", "sandstore.io/storage=ssd", "-o", "name");
    try {
      for (String node : nodes.lines().toList()) {
        here.kubectl("label", node, "sandstore.io/storage-");
      }
      untouched(() -> here.make("k8s-deploy").fails("label node <node> sandstore.io/storage=ssd"));
    } finally {
      for (String node : nodes.lines().toList()) {
        here.kubectl("label", node, "sandstore.io/storage=ssd");
      }
    }
  }

  // --- Locks ---

  @Test
  @Order(8)
  void aStrangerIsRefusedAndANodeMayDoNoMoreThanItNeeds() throws Exception {
    here.with("SANDSTORE_CERTS", "")
        .run(MINUTES, List.of("bin/sandstore", "ls", "/", "--target", endpoint.address()))
        .fails("SANDSTORE_CERTS");
    assertThat(here.kubectl("exec", "etcd-cluster-0", "--", "etcdctl", "role", "get", "sandstore"))
        .contains("(prefix /sandstore/)");
    assertThat(rightsBeyondAnybodys("default"))
        .containsExactlyInAnyOrderElementsOf(
            IntStream.range(0, 9).mapToObj(i -> "pods [] [sandstore-" + i + "] [patch]").toList());
    assertThat(rightsBeyondAnybodys("kube-system")).isEmpty();
  }

  @Test
  @Order(9)
  void aServiceAccountIsAUserByATokenThatWasMadeForUs() throws Exception {
    String said =
        here.make("k8s-certs", "DO=create --client guest --role guest").succeeds().output();
    String certificate = said.replaceFirst("(?s).*the certificate of guest: ([^\n]*).*", "$1");
    Shell guest = here.with("SANDSTORE_CERTS", certificate);
    try (SandstoreClient admin = Load.connect(endpoint)) {
      new AccountBook(admin)
          .addUser("sa.default.default", Account.User.newBuilder().setRole("reader"));
    }
    List<String> mkdir = List.of("bin/sandstore", "mkdir", "/a", "--target", endpoint.address());
    here.kubectl("apply", "-f", "deploy/examples/token-review.yaml");
    try {
      Shell.await("nodes may ask", MINUTES, () -> !rightsBeyondAnybodys("kube-system").isEmpty());
      guest.with("SANDSTORE_TOKEN", tokenFor("others")).run(MINUTES, mkdir).fails("for audience");
      guest
          .with("SANDSTORE_TOKEN", tokenFor("sandstore"))
          .run(MINUTES, mkdir)
          .fails("reader 'sa.default.default' may not request 'mkdir'");
    } finally {
      here.kubectl("delete", "-f", "deploy/examples/token-review.yaml");
    }
  }

  private String tokenFor(String audience) throws Exception {
    Path request = temporary.resolve("token-request.json");
    Files.writeString(request, "{\"spec\": {\"audiences\": [\"" + audience + "\"]}}");
    String tokens = "/api/v1/namespaces/default/serviceaccounts/default/token";
    String answer = here.kubectl("create", "--raw", tokens, "-f", request.toString());
    return new ObjectMapper().readTree(answer).at("/status/token").asText();
  }

  private List<String> rightsBeyondAnybodys(String namespace) throws Exception {
    List<String> anybodys = rights("nobody", namespace);
    return rights("sandstore", namespace).stream().filter(r -> !anybodys.contains(r)).toList();
  }

  private List<String> rights(String account, String namespace) throws Exception {
    return here.with("NAMESPACE", namespace)
        .kubectl("auth", "can-i", "--list", "--as=system:serviceaccount:default:" + account)
        .replaceAll(" +", " ")
        .lines()
        .toList();
  }

  @Test
  @Order(9)
  void theImageSaysWhatItIsMadeOf() throws Exception {
    String bill = here.kubectl("exec", "sandstore-0", "--", "cat", "/opt/sbom.cdx.json");
    assertThat(String.join(" ", new ObjectMapper().readTree(bill).findValuesAsText("purl")))
        .contains("pkg:maven/io.grpc/grpc-api@", "/sandstore-node@", "/openjdk@25", "/libc6@")
        .contains("pkg:npm/preact@");
  }

  // --- Faults ---

  @Test
  @Order(10)
  void aDeletedPodRejoinsUnderAnotherAddress() throws Exception {
    String pod = PODS.get(1);
    String address = here.field("pod/" + pod, "{.status.podIP}");
    try (Load load = new Load(endpoint, "/deleted-pod")) {
      load.awaitMore(20, MINUTES);
      // It comes back with a new certificate; the others take theirs as they run.
      here.make("k8s-certs", "DO=rotate").succeeds();
      here.kubectl("annotate", "pod", "sandstore-0", "rotated=yes"); // its kubelet looks at once
      here.kubectl("delete", "pod", pod, "--wait=true");
      Shell.await(pod + " is back", MINUTES, () -> here.ready(pod));
      Shell.await(
          "new certificates",
          MINUTES,
          () -> here.kubectl("logs", "sandstore-0").contains("new certificates from"));
      load.awaitMore(20, MINUTES);
      load.verify();
    }
    assertThat(here.field("pod/" + pod, "{.status.podIP}")).isNotEqualTo(address);
  }

  @Test
  @Order(11)
  void thePrimaryIsKilledAndWritesGoOn() throws Exception {
    String primary = Load.primary(endpoint);
    try (Load load = new Load(endpoint, "/killed-primary")) {
      load.awaitMore(50, MINUTES);
      long killed = System.nanoTime();
      here.kubectl("delete", "pod", primary, "--grace-period=0", "--force", "--wait=false");
      Shell.await(
          "another leads", MINUTES, () -> !List.of("", primary).contains(Load.primary(endpoint)));
      load.awaitMore(50, MINUTES);
      Shell.await(primary + " is back", MINUTES, () -> here.ready(primary));
      note(
          "longest time without an acknowledged write, primary's pod killed: %d ms",
          load.longestGapMillis(killed));
      load.verify();
    }
  }

  private static void note(String format, Object... values) throws Exception {
    String line = "e2e: " + format.formatted(values);
    System.out.println(line);
    Path file = Path.of("target/e2e.txt");
    Files.createDirectories(file.getParent());
    Files.writeString(
        file,
        line + "\n",
        java.nio.file.StandardOpenOption.CREATE,
        java.nio.file.StandardOpenOption.APPEND);
  }

  @Test
  @Order(12)
  void etcdIsKilledAndWritesGoOn() throws Exception {
    try (Load load = new Load(endpoint, "/killed-etcd")) {
      load.awaitMore(20, MINUTES);
      here.kubectl("delete", "pod", "etcd-cluster-0", "--grace-period=0", "--force");
      load.awaitMore(50, MINUTES);
      Shell.await("etcd is back", MINUTES, () -> here.ready("etcd-cluster-0"));
      load.awaitMore(20, MINUTES);
      load.verify();
    }
    for (String pod : PODS) {
      assertThat(here.ready(pod)).isTrue();
    }
    here.kubectl("exec", "etcd-cluster-0", "--", "etcdctl", "version");
    Shell.await(
        "the nodes are registered again",
        MINUTES,
        () ->
            here.tryKubectl(
                        "exec",
                        "etcd-cluster-0",
                        "--",
                        "etcdctl",
                        "get",
                        "--prefix",
                        "/sandstore/v1/nodes/",
                        "--keys-only")
                    .output()
                    .lines()
                    .filter(line -> line.startsWith("/sandstore/v1/nodes/sandstore-"))
                    .count()
                == 3);
  }

  // --- New code ---

  @Test
  @Order(21)
  void logsOfAllPodsComeInOneStreamNewOnesIncluded() throws Exception {
    Path output = temporary.resolve("logs");
    Process logs = here.start(List.of("make", "--no-print-directory", "k8s-logs"), output);
    try {
      Shell.await("three prefixes", MINUTES, () -> prefixes(output) == 3);
      here.kubectl("delete", "pod", PODS.get(2), "--wait=true");
      Shell.await(PODS.get(2) + " is back", MINUTES, () -> here.ready(PODS.get(2)));
      Shell.await(
          "the new pod's log is in the stream",
          MINUTES,
          () ->
              Files.readAllLines(output).stream()
                      .filter(
                          line ->
                              line.startsWith("[sandstore-2]")
                                  && line.contains(" is listening on "))
                      .count()
                  >= 2);
      // An election can be followed by reading.
      assertThat(Files.readString(output))
          .containsPattern("\\[sandstore-\\d] .*term \\d+: PRIMARY");
    } finally {
      logs.descendants().forEach(ProcessHandle::destroy);
      logs.destroy();
      assertThat(logs.waitFor(20, TimeUnit.SECONDS)).isTrue();
    }
  }

  private static long prefixes(Path output) throws Exception {
    return Files.readAllLines(output).stream()
        .filter(line -> line.startsWith("[sandstore-"))
        .map(line -> line.substring(0, line.indexOf(']')))
        .distinct()
        .count();
  }

  @Test
  @Order(22)
  void aCrashingImageHaltsTheRolloutAndARollbackHeals() throws Exception {
    String image = here.field("statefulset/sandstore", "{.spec.template.spec.containers[0].image}");
    Shell crashing = here.copyTo(temporary.resolve("crashing"));
    crashing.edit(CheckoutEdit.CRASH_AT_START);
    try (Load load = new Load(endpoint, "/crash")) {
      load.awaitMore(20, MINUTES);
      crashing
          .make("k8s-update")
          .fails("the rollout is halted: sandstore-2", "k8s-logs-crash", "k8s-rollback");
      assertThat(
              here.field("statefulset/sandstore", "{.spec.updateStrategy.rollingUpdate.partition}"))
          .isEqualTo("3");
      for (String pod : PODS.subList(0, 2)) {
        assertThat(here.ready(pod)).isTrue();
        assertThat(here.field("pod/" + pod, "{.spec.containers[0].image}")).isEqualTo(image);
      }
      load.awaitMore(50, MINUTES);
      Shell.await(
          "sandstore-2 crashed again",
          MINUTES,
          () -> here.tryKubectl("logs", "sandstore-2", "--previous").code() == 0);
      assertThat(here.make("k8s-logs-crash", "POD=sandstore-2").succeeds().output())
          .contains("IllegalStateException: planted by the test", "NodeCommand.run");
      assertNoSecretIn(here.make("k8s-logs-crash", "POD=sandstore-2").output());

      crashing.make("k8s-update").fails("is not Ready", "the same build", "k8s-rollback");

      here.make("k8s-rollback").succeeds();
      assertRunning();
      for (String pod : PODS) {
        assertThat(here.field("pod/" + pod, "{.spec.containers[0].image}")).isEqualTo(image);
      }
      load.awaitMore(20, MINUTES);
      load.verify();
    }
  }

  // --- The end, and from the start ---

  @Test
  @Order(30)
  void destroyLeavesNothing() throws Exception {
    String ours = "jsonpath={range .items[?(@.spec.storageClassName==\"sandstore-local-ssd\")]}";
    List<Path> directories =
        here.kubectl("get", "pv", "-o", ours + "{.spec.hostPath.path}{.spec.local.path}\n{end}")
            .lines()
            .map(Path::of)
            .toList();
    assertThat(directories).hasSize(sharesSockets() ? 5 : 4);
    here.make("k8s-destroy").succeeds();
    assertThat(
            here.kubectl(
                "get",
                "all,pvc,secrets,networkpolicies,configmaps,roles,rolebindings,serviceaccounts,storageclasses",
                "-l",
                "app=sandstore",
                "-o",
                "name"))
        .isEmpty();
    assertThat(here.kubectl("get", "pv", "-o", ours + "{.metadata.name}{end}")).isEmpty();
    // Where the node is this machine, the bytes can be looked for as well.
    assertThat(directories).allSatisfy(directory -> assertThat(directory).doesNotExist());
    assertThat(here.make("k8s-destroy").succeeds().output()).contains("deleted: nothing");
  }

  @Test
  @Order(31)
  void nodesThatAreUpBeforeEtcdWaitForIt() throws Exception {
    for (String file : List.of("configmap", "storageclass", "rbac", "service-headless")) {
      here.kubectl("apply", "-f", "deploy/k8s/" + file + ".yaml");
    }
    here.make("k8s-certs").succeeds();
    String image = Files.readString(ManifestsTest.ROOT.resolve("target/k8s/raft.image")).strip();
    Path manifest = temporary.resolve("sandstore.yaml");
    Files.writeString(
        manifest,
        Files.readString(ManifestsTest.ROOT.resolve("deploy/k8s/statefulset-sandstore.yaml"))
            .replace("sandstore-node:raft-latest", image));
    here.kubectl("apply", "-f", manifest.toString());
    Shell.await(
        "the nodes say that they wait",
        MINUTES,
        () ->
            here.tryKubectl("logs", "sandstore-0")
                .output()
                .contains("cannot bootstrap the cluster"));
    here.kubectl("apply", "-f", "deploy/k8s/statefulset-etcd.yaml");
    for (String pod : PODS) {
      Shell.await(pod + " is ready", MINUTES, () -> here.ready(pod));
      assertThat(here.field("pod/" + pod, "{.status.containerStatuses[0].restartCount}"))
          .isEqualTo("0");
    }
  }

  @Test
  @Order(32)
  void tooLargeRequestsStayPendingAndAreExplained() throws Exception {
    Shell greedy = here.copyTo(temporary.resolve("greedy")).with("DEPLOY_TIMEOUT", "15");
    greedy.edit(CheckoutEdit.UNSCHEDULABLE_REQUESTS);
    greedy
        .make("k8s-deploy")
        .fails(
            "only 0 of 3 nodes", "Insufficient cpu", "Insufficient memory", "SSD has free space");
    assertThat(here.ready("etcd-cluster-0")).isTrue();
  }

  @Test
  @Order(33)
  void deployAfterDestroyStartsEmpty() throws Exception {
    here.make("k8s-build").succeeds(); // the tag still names the image that crashed
    String taint = "sandstore.io/storage=ssd:NoSchedule";
    here.kubectl("taint", "nodes", "-l", "sandstore.io/storage=ssd", "--overwrite", taint);
    try {
      here.make("k8s-deploy", "S3=1").succeeds();
    } finally {
      here.kubectl("taint", "nodes", "-l", "sandstore.io/storage=ssd", taint + "-");
    }
    assertRunning();
    try (SandstoreClient client = Load.connect(endpoint)) {
      // Not by statfs: what the deploy's own smoke test removed is counted until its grace is over.
      assertThat(client.readdir("/")).isEmpty();
    }
  }

  @Test
  @Order(34)
  void whatComesInAsAnObjectIsAFile() throws Exception {
    Path keys = ManifestsTest.ROOT.resolve("target/k8s/s3.keys");
    String[] key = Files.readString(keys).strip().split(" ", 2);
    try (S3Client s3 = S3Load.connect(here, key[0], key[1]);
        SandstoreClient client = Load.connect(endpoint)) {
      s3.createBucket(b -> b.bucket("photos"));
      s3.putObject(b -> b.bucket("photos").key("a/b"), RequestBody.fromString("sand"));
      assertThat(client.stat("/photos/a/b").size()).isEqualTo(4);
      assertThat(s3.getObjectAsBytes(b -> b.bucket("photos").key("a/b")).asUtf8String())
          .isEqualTo("sand");
    }
    StringBuilder shown = new StringBuilder(here.make("k8s-status").succeeds().output());
    shown.append(here.kubectl("get", "all,configmaps,events", "-o", "yaml"));
    shown.append(here.kubectl("get", "secrets", "-o", "jsonpath={.items[*].metadata}"));
    for (String pod : List.of("sandstore-0", "deployment/sandstore-s3")) {
      shown.append(here.kubectl("exec", pod, "--", "printenv"));
    }
    shown.append(here.kubectl("logs", "-l", "app=sandstore", "--all-containers", "--tail=-1"));
    assertThat(shown)
        .contains("SANDSTORE_CERTS=/certs", " is listening on ")
        .doesNotContain(key[1]);
    assertNoSecretIn(shown.toString());
  }

  /** Neither as a Secret has them, nor as their files do. */
  private void assertNoSecretIn(String shown) throws Exception {
    String keys = "jsonpath={range .items[*]}{.data.tls\\.key}{.data.keys} {end}";
    String[] secrets =
        here.kubectl("get", "secrets", "-l", "app=sandstore", "-o", keys).split(" +", -1);
    assertThat(secrets).hasSizeGreaterThanOrEqualTo(6);
    for (String secret : secrets) {
      String file = new String(Base64.getDecoder().decode(secret), StandardCharsets.UTF_8);
      assertThat(shown)
          .doesNotContain(secret)
          .doesNotContain(file.lines().filter(line -> line.length() > 16).toList());
    }
  }
}
