package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Node;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Updates what earlier releases built and deployed with their own flows, on a real cluster, which
 * is wiped afterwards. Needs the releases that {@code build_releases} has cached.
 */
@Tag("long")
@Tag("kubernetes-upgrade")
@ExtendWith(PodsOnFailure.class)
class UpgradeOnKubernetesTest {

  private static final int FLOOR = FeatureLevel.FLOOR.number();
  private static final int NEWEST = FeatureLevel.newest().number();
  private static final Duration BUILD_LIMIT = Duration.ofMinutes(20);
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final Duration PAUSE = Duration.ofMillis(400);
  private static final List<String> PODS = List.of("sandstore-0", "sandstore-1", "sandstore-2");
  private static final String IMAGE = "{.spec.containers[0].image}";
  private static final Shell here = new Shell(ManifestsTest.ROOT, Map.of("POD_TIMEOUT", "300"));

  /** The highest feature level that a node knows, and the one that its cluster is at. */
  private record Levels(int known, int current) {}

  @TempDir Path checkout;
  private Load.Endpoint endpoint;

  /** Fills Docker's cache, so that no build competes with the load. */
  @BeforeAll
  static void build() throws Exception {
    here.make("k8s-build").succeeds();
  }

  @AfterEach
  void destroy() throws Exception {
    here.make("k8s-destroy").succeeds();
  }

  /** Builds a release's image and deploys it. Returns its checkout, whose command line works. */
  private Shell deploy(String version, String commit) throws Exception {
    String unpack = "git archive $1 | tar -x -C \"$2\"";
    here.run(LIMIT, List.of("sh", "-c", unpack, "sh", commit, checkout.toString())).succeeds();
    // The flows of these releases fail with GNU awk.
    Path programs = Files.createDirectories(checkout.resolve("target/programs"));
    Files.createSymbolicLink(programs.resolve("awk"), Path.of("/usr/bin/mawk"));
    Shell old = new Shell(checkout, Map.of("PATH", programs + ":" + System.getenv("PATH")));
    old.run(BUILD_LIMIT, List.of("deploy/flows/build.sh", "target/image-name")).succeeds();

    Path jars = ManifestsTest.ROOT.resolve("target/releases/" + version + "/lib").toRealPath();
    Path target = Files.createDirectories(checkout.resolve("tools/cli/target"));
    Files.createSymbolicLink(target.resolve("lib"), jars);
    old.run(BUILD_LIMIT, List.of("deploy/flows/deploy.sh")).succeeds();
    endpoint = new Load.Endpoint(here, here.machine() + ":30080");
    return old;
  }

  private List<NodeStatus> nodes() throws Exception {
    try (SandstoreClient client = Load.connect(endpoint)) {
      return client.status().getNodesList().stream().map(ClusterStatus.Entry::getStatus).toList();
    }
  }

  private void awaitLevels(int known, int current) throws Exception {
    Levels expected = new Levels(known, current);
    Shell.await(
        "all nodes report " + expected,
        LIMIT,
        () ->
            nodes().stream()
                .map(node -> new Levels(node.getKnownLevel(), node.getFeatureLevel()))
                .toList()
                .equals(List.of(expected, expected, expected)));
  }

  @Test
  void olderReleaseStopsAndStartsWithItsData() throws Exception {
    Shell old = deploy("0.4.0", "21895bde");
    String certs = "--certs=" + here.secret("sandstore-client-tls").toAbsolutePath();
    String target = "--target=" + endpoint.address();
    old.run(LIMIT, List.of("bin/sandstore", "put", target, certs, "CHANGELOG.md", "/changes"))
        .succeeds();
    List<Long> members = nodes().stream().map(NodeStatus::getMemberId).toList();

    assertThat(here.make("k8s-update").succeeds().output())
        .contains("replacing all pods at once", "state: updated");
    awaitLevels(NEWEST, FLOOR);
    assertThat(nodes())
        .extracting(NodeStatus::getMemberId)
        .containsExactlyInAnyOrderElementsOf(members);
    String rollout = "now runs release " + Node.VERSION + ", previously 0.4.0";
    assertThat(nodes())
        .as("a rollout is an event")
        .allMatch(n -> n.getEventsList().stream().anyMatch(e -> e.getText().endsWith(rollout)));
    try (SandstoreClient client = Load.connect(endpoint)) {
      assertThat(checkout.resolve("CHANGELOG.md")).hasBinaryContent(client.readAll("/changes"));
    }
    here.make("k8s-rollback").fails("no update to roll back");
  }

  @Test
  void previousReleaseRollsUnderLoadAndReturnsOnlyUntilTheLevelRises() throws Exception {
    deploy("0.5.0", "6e3fe511");
    awaitLevels(FLOOR, FLOOR);
    try (Load load = new Load(endpoint, "/level", PAUSE)) {
      load.awaitMore(20, LIMIT);
      try (Quorum quorum = new Quorum()) {
        assertThat(here.make("k8s-update").succeeds().output())
            .containsSubsequence("sandstore-2: ready", "sandstore-1: ready", "sandstore-0: ready");
        assertThat(quorum.least()).as("nodes in the quorum at any time").isGreaterThanOrEqualTo(2);
      }
      awaitLevels(NEWEST, FLOOR);
      here.make("k8s-rollback").succeeds();
      awaitLevels(FLOOR, FLOOR);

      here.make("k8s-update").succeeds();
      try (SandstoreClient client = Load.connect(endpoint)) {
        client.finalizeUpgrade();
      }
      awaitLevels(NEWEST, NEWEST);
      rollBackOverALevel(load);
      load.verify();
    }
  }

  /** The old node exits, and the rollback halts there. Another rollback restores the new one. */
  private void rollBackOverALevel(Load load) throws Exception {
    String image = here.field("pod/sandstore-0", IMAGE);
    assertThat(image).contains("@sha256:");
    here.make("k8s-rollback").fails("sandstore-2 does not start", "no more pods are replaced");
    for (String pod : PODS.subList(0, 2)) {
      assertThat(here.ready(pod)).as(pod).isTrue();
      assertThat(here.field("pod/" + pod, IMAGE)).isEqualTo(image);
    }
    Shell.await(
        "sandstore-2 has exited",
        LIMIT,
        () -> here.tryKubectl("logs", "sandstore-2", "--previous").code() == 0);
    assertThat(here.make("k8s-logs-crash", "POD=sandstore-2").succeeds().output())
        .contains("knows feature levels up to " + FLOOR);
    load.awaitMore(20, LIMIT);
    here.make("k8s-rollback").succeeds();
    awaitLevels(NEWEST, NEWEST);
    load.awaitMore(20, LIMIT);
  }

  /** Polls how many nodes are in the quorum. */
  private final class Quorum implements AutoCloseable {
    private final AtomicBoolean running = new AtomicBoolean(true);
    private final AtomicInteger least = new AtomicInteger(Integer.MAX_VALUE);
    private final Thread thread = Thread.ofVirtual().start(this::poll);

    private void poll() {
      try (SandstoreClient client = Load.connect(endpoint)) {
        while (running.get()) {
          List<String> roles =
              client.status().getNodesList().stream().map(n -> n.getStatus().getRole()).toList();
          // An entry that stops just now says nothing of any node: the next poll has another one.
          if (roles.size() == PODS.size()) {
            int voters =
                (int)
                    roles.stream()
                        .filter(r -> !List.of("", "JOINING", "LEARNER").contains(r))
                        .count();
            least.accumulateAndGet(voters, Math::min);
          }
          Thread.sleep(100);
        }
      } catch (Exception e) {
        least.set(-1);
      }
    }

    int least() {
      return least.get();
    }

    @Override
    public void close() throws InterruptedException {
      running.set(false);
      thread.join();
    }
  }
}
