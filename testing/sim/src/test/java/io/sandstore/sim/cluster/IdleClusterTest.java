package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.CalmCluster;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts what nodes with default settings do to their disks while no client works. */
class IdleClusterTest {

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void idleNodesReadNothingAndOnlyLogTheTime(String profile) throws Exception {
    CalmCluster cluster =
        new CalmCluster(
            profile.equals("raft")
                ? Map.of()
                : Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_SEGMENT_MB", "8"));
    AtomicInteger reads = new AtomicInteger();
    List<String> changes = new ArrayList<>();
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          host.clock().sleep(Duration.ofSeconds(1));
          SandstoreClient client = CalmCluster.client(host);
          try (SandFile file =
              client.open("/f", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
            file.write(ByteBuffer.allocate(1 << 20));
          }
          host.clock().sleep(Duration.ofSeconds(30));
          for (String name : cluster.names()) {
            cluster.disk(name).failsToRead = () -> reads.incrementAndGet() < 0;
            cluster.disk(name).observer = (change, path) -> changes.add(change + " " + path);
          }
          host.clock().sleep(Duration.ofSeconds(150));
        });
    assertThat(reads).hasValue(0);
    assertThat(changes).allMatch(change -> change.contains("/log-"));
    // Three nodes log at most two commands every 75 s.
    assertThat(changes).filteredOn(change -> change.startsWith("FORCE")).hasSizeBetween(1, 12);
  }
}
