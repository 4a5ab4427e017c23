package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A client and a cluster below the floor. */
class ClientFloorTest {

  private static final Duration HOUR = Duration.ofHours(1);

  @Test
  void clientsAndNodesHaveTheSameFloor() {
    assertThat(ClusterLevel.FLOOR).isEqualTo(FeatureLevel.FLOOR.number());
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void unfinalizedClusterIsRejectedUntilTheSameClientFinalizesIt(String profile) throws Exception {
    Build old = new Build(FeatureLevel.RELEASE_0_4, HOUR);
    CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile), old);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          for (String name : cluster.names()) {
            cluster.kill(name);
            cluster.start(name, new Build(FeatureLevel.FLOOR, FeatureLevel.BEFORE_LEVELS, HOUR));
            cluster.awaitAll(host);
          }
          try (SandstoreClient client = CalmCluster.client(host)) {
            assertThatThrownBy(() -> client.mkdir("/d", 0755))
                .isInstanceOf(PosixException.class)
                .hasMessageContainingAll("is at feature level 11", "sandstore finalize");
            assertThat(client.status().getNodesList())
                .hasSize(3)
                .allMatch(node -> node.hasStatus());
            assertThat(client.finalizeUpgrade()).isEqualTo(ClusterLevel.FLOOR);
            assertThat(client.readdir("/")).isEmpty();
          }
        });
  }
}
