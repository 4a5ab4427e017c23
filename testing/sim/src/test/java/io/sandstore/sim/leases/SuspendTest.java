package io.sandstore.sim.leases;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.CalmCluster;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The monotonic clock of a suspended machine stops, so its leases seem to be valid afterwards. */
class SuspendTest {

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void aPrimaryServesNoStaleReadAfterItResumes(String profile) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile));
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          String primary = cluster.primary(host);
          SandstoreClient reader = new SandstoreClient(host, ClientConfig.of(primary + ":9070"));
          reader.mkdir("/before", 0755);
          host.clock().sleep(Duration.ofSeconds(2));

          Duration suspended = Duration.ofSeconds(20);
          long resumes = host.clock().nanos() + suspended.toNanos();
          cluster.suspend(primary, suspended);
          cluster.isolate(primary);
          CalmCluster.client(host).mkdir("/meanwhile", 0755);
          host.clock().sleep(Duration.ofNanos(resumes - host.clock().nanos()).plusMillis(1));

          assertThat(cluster.inspect(primary).mayReadAlone()).isFalse();
          assertThat(reader.readdir("/")).hasSize(2);
        });
  }
}
