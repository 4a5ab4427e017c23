package io.sandstore.sim.stalls;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.CalmCluster;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** A follower whose log disk stalls while the rest of the node works. */
class StalledLogTest {

  @Test
  void primaryKeepsItsConnections() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          String primary = cluster.primary(host);
          String follower =
              cluster.names().stream()
                  .filter(name -> !name.equals(primary))
                  .findFirst()
                  .orElseThrow();
          SandstoreClient client = CalmCluster.client(host);
          client.mkdir("/before", 0755);
          host.clock().sleep(Duration.ofSeconds(10));
          AtomicInteger handshakes = new AtomicInteger();
          cluster.observe(
              sent -> {
                if (sent.from().name.equals(primary) && sent.header().hasHello()) {
                  handshakes.incrementAndGet();
                }
              });

          cluster.slowForces(follower, Duration.ofSeconds(5));
          client.mkdir("/during", 0755);
          host.clock().sleep(Duration.ofSeconds(1));
          cluster.slowForces(follower, Duration.ZERO);
          host.clock().sleep(Duration.ofSeconds(10));

          assertThat(handshakes).hasValue(0);
          assertThat(cluster.primary(host)).isEqualTo(primary);
        });
  }
}
