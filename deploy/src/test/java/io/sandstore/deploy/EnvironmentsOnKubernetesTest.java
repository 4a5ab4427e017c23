package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.sandstore.client.SandstoreClient;
import io.sandstore.replication.Profile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Every profile and environment on a real cluster, as {@code make e2e-environments} runs them:
 * deploy, smoke test, an update of image and configuration under load, the primary's pod killed,
 * destroy. Two namespaces go through that at once. Only the deploy is told the environment.
 */
@Tag("long")
@Tag("environments")
class EnvironmentsOnKubernetesTest {

  private static final Duration MINUTES = Duration.ofMinutes(3);

  /** All that is written has to fit into the 64 MiB of a chain on the edge. */
  private static final Duration PAUSE = Duration.ofMillis(500);

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of("ENDPOINT", ""));
  @TempDir Path temporary;

  @Test
  void raftOnTheLaptopBesideChainOnTheEdge() throws Exception {
    besideEachOther(
        new Store(here, "raft", "ENVIRONMENT=laptop"),
        new Store(here, "chain", "ENVIRONMENT=edge"));
  }

  @Test
  void chainOnTheLaptopBesideRaftOnTheEdge() throws Exception {
    besideEachOther(
        new Store(here, "chain", "ENVIRONMENT=laptop"),
        new Store(here, "raft", "ENVIRONMENT=edge REPLICAS=4"));
  }

  /** A laptop has no load balancer: the cloud's Service is reached by its port of the machine. */
  @Test
  @Tag("kubernetes-profiles")
  void flashOnTheLaptopBesideReadInTheCloud() throws Exception {
    besideEachOther(
        new Store(here, "flash", "ENVIRONMENT=laptop"),
        new Store(
            here.with("ENDPOINT", here.machine() + ":30082"),
            "read",
            "ENVIRONMENT=cloud STORAGE_CLASS=sandstore-local-ssd CLIENTS=10.0.0.0/8 CPUS=1 NODE_PORT=30082"));
  }

  @Test
  @Tag("kubernetes-profiles")
  void relayOnTheEdgeBesideAProfileFromElsewhere() throws Exception {
    Path mine = temporary.resolve("mine.conf");
    Files.writeString(mine, "log = raft\nblocks = segments\nreads = everyone\n");
    besideEachOther(
        new Store(here, "relay", "ENVIRONMENT=edge"),
        new Store(here, mine.toString(), "ENVIRONMENT=laptop"));
  }

  @Test
  @Tag("kubernetes-profiles")
  void largeOnTheLaptop() throws Exception {
    Store store = new Store(here, "large", "ENVIRONMENT=laptop");
    try {
      System.out.println(store.live());
      store.destroy();
    } finally {
      store.remove();
    }
  }

  private void besideEachOther(Store first, Store second) throws Exception {
    try (ExecutorService both = Executors.newVirtualThreadPerTaskExecutor()) {
      Future<String> one = both.submit(first::live);
      Future<String> other = both.submit(second::live);
      assertAll(() -> System.out.println(one.get()), () -> System.out.println(other.get()));
      first.destroy();
      second.shell.make("k8s-smoke").succeeds();
      second.destroy();
    } finally {
      first.remove();
      second.remove();
    }
  }

  /** One installation, with a namespace and a checkout of its own. */
  private final class Store {
    private final String namespace;
    private final String choices;
    private final Shell shell;

    Store(Shell from, String profile, String choices) throws Exception {
      this.choices = choices;
      String name = Profile.named(profile).name();
      namespace = "sandstore-e2e-" + name;
      shell =
          from.with("NAMESPACE", namespace)
              .with("PROFILE", profile)
              .copyTo(temporary.resolve(name));
      shell.make("k8s-build").succeeds();
    }

    /** Returns what clients noticed of it. */
    String live() throws Exception {
      try {
        assertThat(shell.make(("k8s-deploy " + choices).split(" ", -1)).succeeds().output())
            .contains("steps passed");
        return underLoad(
            shell.machine()
                + ":"
                + shell.field("service/sandstore-client", "{.spec.ports[0].nodePort}"));
      } catch (Exception | AssertionError e) {
        PodsOnFailure.show(shell);
        throw e;
      }
    }

    private String underLoad(String address) throws Exception {
      Load.Endpoint endpoint = new Load.Endpoint(shell, address);
      try (Load load = new Load(endpoint, "/" + namespace, PAUSE);
          SandstoreClient client = Load.connect(endpoint)) {
        load.awaitMore(20, MINUTES);
        assertNoRestarts();
        long began = System.nanoTime();
        update();
        // Not after the kill: a pod deleted by force may still hold its volume's lock when its
        // successor starts, which then rightly ends and is started again.
        assertNoRestarts();
        long gap = load.longestGapMillis(began);
        long killed = System.nanoTime();
        killPrimary(endpoint);
        load.awaitMore(20, MINUTES);
        load.verify();
        assertThat(client.readdir("/")).as("nothing of the other namespace").hasSize(1);
        return "e2e: %s %s: %d files read back; longest gap %d ms in the update, %d ms after the kill"
            .formatted(namespace, choices, load.count(), gap, load.longestGapMillis(killed));
      }
    }

    private void update() throws Exception {
      String image = ofPods("{.items[0].spec.containers[0].image}");
      shell.edit(CheckoutEdit.CHANGED_SETTING);
      shell.edit(CheckoutEdit.CHANGED_IMAGE);
      shell.make("k8s-update").succeeds();
      assertThat(ofPods("{.items[*].spec.containers[0].image}")).doesNotContain(image);
      for (String pod : ofPods("{.items[*].metadata.name}").split(" ", -1)) {
        assertThat(shell.kubectl("exec", pod, "--", "printenv", "SANDSTORE_SLOW_MS"))
            .isEqualTo("1234");
        assertThat(shell.kubectl("logs", pod)).doesNotContain("[error]");
      }
    }

    private void killPrimary(Load.Endpoint endpoint) throws Exception {
      String primary = Load.primary(endpoint);
      shell.kubectl("delete", "pod", primary, "--grace-period=0", "--force", "--wait=false");
      Shell.await(
          "another is the primary",
          MINUTES,
          () -> !List.of("", primary).contains(Load.primary(endpoint)));
      Shell.await(primary + " is back", MINUTES, () -> shell.ready(primary));
    }

    private void assertNoRestarts() throws Exception {
      assertThat(ofPods("{.items[*].status.containerStatuses[0].restartCount}"))
          .as("restarts in " + namespace)
          .matches("0( 0)+");
    }

    private String ofPods(String path) throws Exception {
      return shell.kubectl("get", "pods", "-l", "component=node", "-o", "jsonpath=" + path);
    }

    void destroy() throws Exception {
      shell.make("k8s-destroy").succeeds();
      assertThat(
              shell.kubectl("get", "all,pvc,configmaps,pdb", "-l", "app=sandstore", "-o", "name"))
          .isEmpty();
      assertThat(shell.field("pv", "{.items[*].spec.claimRef.namespace}"))
          .doesNotContain(namespace);
    }

    void remove() throws Exception {
      shell.make("k8s-destroy");
      shell.tryKubectl("delete", "namespace", namespace, "--ignore-not-found");
    }
  }
}
