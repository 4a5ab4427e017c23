package io.sandstore.sim.stalls;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.sim.SimCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** A disk that neither answers nor fails. */
class HungDiskTest {

  private final SimCluster cluster = new SimCluster(1);

  private List<String> notReady(String name) throws IOException {
    return cluster.node(name).status().ofThis().getNotReadyList();
  }

  @Test
  void aNodeWhoseLogStandsStillIsNotReady() throws IOException {
    String primary = cluster.primary();
    AtomicBoolean hangs = new AtomicBoolean(true);
    cluster.disks.get(primary).observer =
        (change, path) -> {
          while (hangs.get() && path.startsWith("raft/")) {
            cluster.sleep(Duration.ofSeconds(1));
          }
        };
    cluster.inClient(() -> cluster.client.mkdir("/others-go-on", 0755));
    cluster.world.run(Duration.ofSeconds(20).toNanos(), () -> false);
    assertThat(notReady(primary).toString()).contains("the log has been stalled");
    hangs.set(false);
    cluster.awaitWhole();
    assertThat(notReady(primary)).isEmpty();
  }
}
