package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code smoke --node} passes on healthy nodes. BadBuildOnKubernetesTest has the broken ones. */
@Tag("slow")
class NodeSmokeTest {

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void bothMetadataEngines(String profile, @TempDir Path directory) throws Exception {
    everyNodePassesAndNothingIsLeft(profile, directory);
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("etcd")
  @ValueSource(strings = {"raft-r1", "read", "flash", "training", "chain", "relay", "kvcache"})
  void otherProfiles(String profile, @TempDir Path directory) throws Exception {
    everyNodePassesAndNothingIsLeft(profile, directory);
  }

  private static void everyNodePassesAndNothingIsLeft(String profile, Path directory)
      throws Exception {
    try (TestCluster cluster = new TestCluster(directory, Map.of("SANDSTORE_PROFILE", profile));
        SandstoreClient client = cluster.client()) {
      for (String node : cluster.nodes.names()) {
        TestCluster.Run run = cluster.run("smoke", "--node", node);
        assertThat(run.lines())
            .as(run.err())
            .containsExactly(
                "PASS  " + node + " as the primary",
                "PASS  " + node + " as a follower",
                "PASS  " + node + " as a replica");
        assertThat(run.code()).isZero();
        assertThat(cluster.awaitAll()).isNotEqualTo(node);
      }
      assertThat(client.readdir("/")).isEmpty();
      assertThat(cluster.run("smoke", "--node", "other").err()).contains("no node other responds");
    }
  }
}
