package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.SandstoreClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A developer's loop on a real cluster: edits with bugs, and then a fix, with no rollback. */
@Tag("long")
@Tag("kubernetes")
@Tag("kubernetes-bad-build")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(PodsOnFailure.class)
class BadBuildOnKubernetesTest {

  private static final Duration MINUTES = Duration.ofMinutes(3);

  @TempDir static Path temporary;
  private Shell here;
  private Load.Endpoint endpoint;
  private String deployed;

  @BeforeAll
  void deploy() throws Exception {
    here = new Shell(ManifestsTest.ROOT, Map.of()).copyTo(temporary.resolve("checkout"));
    here.make("k8s-build").succeeds();
    here.make("k8s-deploy").succeeds();
    endpoint =
        new Load.Endpoint(
            here, System.getenv().getOrDefault("ENDPOINT", here.machine() + ":30080"));
    deployed = images().getFirst();
  }

  @AfterAll
  void leaveNothing() throws Exception {
    here.make("k8s-destroy");
  }

  private List<String> images() throws Exception {
    return ofNodes(".spec.containers[0].image");
  }

  private List<String> ofNodes(String field) throws Exception {
    String path = "jsonpath={.items[*]" + field + "}";
    return List.of(here.kubectl("get", "pods", "-l", "component=node", "-o", path).split(" "));
  }

  private Shell.Result updateWith(CheckoutEdit bug) throws Exception {
    here.edit(bug);
    try {
      return here.make("k8s-update");
    } finally {
      here.revert(bug);
    }
  }

  @Test
  @Order(1)
  void anImageThatFailsItsOwnChecksIsNeitherPushedNorCached() throws Exception {
    List<String> pods = ofNodes(".metadata.uid");
    for (int run = 0; run < 2; run++) {
      updateWith(CheckoutEdit.LISTING_THROWS).fails("planted by the test", "was not built");
    }
    assertThat(ofNodes(".metadata.uid")).isEqualTo(pods);
  }

  @ParameterizedTest
  @Order(2)
  @CsvSource({
    "LISTING_THROWS_IN_A_POD, as the primary: listing: EIO, planted by the test",
    "WRONG_SIZE_IN_A_POD, as the primary: a buffered write, expected '5'",
    "STORES_NO_BLOCK_IN_A_POD, as a replica, does not store"
  })
  void aBugThatDoesNotCrashStopsAtTheFirstPod(CheckoutEdit bug, String role, String cause)
      throws Exception {
    List<String> others = ofNodes(".metadata.uid").subList(0, 2);
    updateWith(bug).fails("the rollout is halted: sandstore-2", role, cause);
    assertThat(ofNodes(".metadata.uid")).containsAll(others);
    assertThat(images()).containsOnly(deployed);
    try (SandstoreClient client = Load.connect(endpoint)) {
      assertThat(client.readdir("/")).isEmpty();
    }
  }

  @Test
  @Order(3)
  void aFixFollowsACrashUnderLoadAndARepeatedUpdateRestartsNothing() throws Exception {
    updateWith(CheckoutEdit.CRASH_AT_START).fails("the rollout is halted: sandstore-2");
    here.edit(CheckoutEdit.NEWER_VERSION);
    try (Load load = new Load(endpoint, "/fix")) {
      load.awaitMore(20, MINUTES);
      assertThat(here.make("k8s-update").succeeds().output())
          .containsSubsequence(
              "PASS  sandstore-2 as the primary",
              "sandstore-1: replacing",
              "26 of 26 steps passed");
      load.verify();
    }
    assertThat(newBytes(deployed, images().getFirst())).isLessThan(30_000_000);
    List<String> pods = ofNodes(".metadata.uid");
    assertThat(here.make("k8s-update").succeeds().output()).contains("nothing to do");
    assertThat(ofNodes(".metadata.uid")).isEqualTo(pods);
    assertThat(here.field("statefulset/sandstore", "{.metadata.annotations}")).contains(deployed);
    assertThat(here.make("k8s-status").succeeds().output()).contains("profile    raft");
  }

  @Test
  @Order(4)
  void aSecondProfileSharesTheLargeLayers() throws Exception {
    here.make("k8s-build", "PROFILE=chain").succeeds();
    String chain = Files.readString(here.checkout().resolve("target/k8s/chain.image")).strip();
    assertThat(newBytes(images().getFirst(), chain)).isLessThan(10_000);
  }

  /** Returns the compressed size of the layers that only the second image has. */
  private long newBytes(String first, String second) throws Exception {
    Map<String, Long> added = layers(second);
    added.keySet().removeAll(layers(first).keySet());
    return added.values().stream().mapToLong(Long::longValue).sum();
  }

  private Map<String, Long> layers(String image) throws Exception {
    List<String> inspect = List.of("docker", "buildx", "imagetools", "inspect", "--raw", image);
    Map<String, Long> sizes = new HashMap<>();
    for (JsonNode layer :
        new ObjectMapper().readTree(here.run(MINUTES, inspect).succeeds().output()).get("layers")) {
      sizes.put(layer.get("digest").asText(), layer.get("size").asLong());
    }
    return sizes;
  }
}
