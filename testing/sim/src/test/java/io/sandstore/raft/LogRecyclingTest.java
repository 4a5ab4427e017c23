package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.sim.CalmCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A new log segment is filled with zeros first, which doubles what the log writes. */
class LogRecyclingTest {
  private static final int SEGMENT_BYTES = 4 << 20;
  private static final int SEGMENTS_PER_SNAPSHOT = 4;
  private static final int FILE_BYTES = 32 << 10;

  private final CalmCluster cluster =
      new CalmCluster(Map.of("SANDSTORE_SEGMENT_MB", "4", "SANDSTORE_SNAPSHOT_MB", "16"));

  @Test
  void steadySmallWritesReuseTheSegmentsOfTheFirstSnapshots() throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          String node = cluster.primary(host);
          int most = 0;
          for (int segment = 0; segment < 4 * SEGMENTS_PER_SNAPSHOT; segment++) {
            fillSegment(client);
            host.clock().sleep(Duration.ofSeconds(1)); // The nodes take turns with log snapshots.
            int now = segmentFiles(node).size();
            assertThat(now).as("no segment is deleted").isGreaterThanOrEqualTo(most);
            most = now;
          }
          assertThat(most).isLessThanOrEqualTo(SEGMENTS_PER_SNAPSHOT + 3);
        });
  }

  @Test
  void onlyThePrimaryKeepsSegmentsForAMemberThatIsDown() throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          String primary = cluster.primary(host);
          List<String> followers =
              cluster.names().stream().filter(name -> !name.equals(primary)).toList();
          String oldest = segmentFiles(primary).getFirst();
          cluster.kill(followers.getFirst());
          SandstoreClient client = CalmCluster.client(host);
          for (int segment = 0; segment <= SEGMENTS_PER_SNAPSHOT; segment++) {
            fillSegment(client);
          }
          host.clock().sleep(Duration.ofSeconds(10));
          assertThat(cluster.disk(primary).paths("raft/snap")).isNotEmpty();
          assertThat(segmentFiles(primary)).contains(oldest);
          assertThat(segmentFiles(followers.getLast())).doesNotContain(oldest);
        });
  }

  private static void fillSegment(SandstoreClient client) throws IOException {
    for (int i = 0; i < SEGMENT_BYTES / FILE_BYTES; i++) {
      new WholeFiles(client)
          .publish("/f", new byte[FILE_BYTES], 0644, Map.of(), WholeFiles.ANYTHING);
    }
  }

  private List<String> segmentFiles(String node) {
    return cluster.disk(node).list("raft").stream()
        .filter(name -> name.startsWith("log-") || name.startsWith("spare-"))
        .toList();
  }
}
