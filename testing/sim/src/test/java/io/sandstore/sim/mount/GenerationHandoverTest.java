package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.SnapshotRestore;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The FUSE generations of revived directories when one mount process follows another. */
class GenerationHandoverTest {
  @Test
  void successorAdvancesTheGenerationOncePerRemoval() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient other = CalmCluster.client(host);
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          kernel.mkdir("d");
          new Snapshots(other).create("/", "s");
          for (long round = 1; round <= 2; round++) {
            kernel.rmdir("d");
            new SnapshotRestore(other).undelete("/", "s", "d");
            for (int successor = 0; successor < 2; successor++) {
              kernel.kill();
              kernel.serve();
              assertThat(kernel.generation("d")).isEqualTo(round);
            }
          }
        });
  }
}
