package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.node.Inspection;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The scrubber finds corrupt blocks quickly, also across restarts, and reports no others. */
class ScrubTest {

  private static final String NODE = "n-1";

  /** The scrub interval of the cluster. */
  private static final Duration STEP = Duration.ofMillis(200);

  private final SimCluster cluster = new SimCluster(1);

  private static void write(SandstoreClient client, String path, int bytes) throws IOException {
    try (SandFile file = client.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(bytes));
    }
  }

  private Inspection inspect() {
    return cluster.node(NODE).inspect().orElseThrow();
  }

  private long corruptFound() {
    return cluster.inspections().stream().mapToLong(i -> i.blocks().health().corruptFound()).sum();
  }

  private void idle(Duration time) {
    cluster.world.run(time.toNanos(), () -> false);
  }

  /** Without a quorum the node stays at a state that still refers to the deleted block. */
  @Test
  void aBlockDeletedBeforeARestartIsNotReportedAsCorrupt() {
    cluster.inClient(
        () -> {
          write(cluster.client, "/f", 50_000);
          for (int i = 0; i < 20; i++) {
            cluster.client.symlink("x".repeat(4000), "/" + i); // enough log for a snapshot
          }
          cluster.sleep(Duration.ofSeconds(30));
          cluster.client.truncate("/f", 0);
          cluster.sleep(Duration.ofSeconds(7));
        });
    assertThat(cluster.disks.get(NODE).files("blocks/")).isZero();
    SimCluster.NAMES.forEach(cluster::kill);

    cluster.restart(NODE, false);
    idle(Duration.ofSeconds(5));
    assertThat(inspect().namespace().blocksAfter(0, 1)).as("not replayed yet").hasSize(1);
    assertThat(corruptFound()).isZero();

    List.of("n-0", "n-2").forEach(name -> cluster.restart(name, false));
    cluster.awaitWhole();
    idle(Duration.ofSeconds(5));
    assertThat(corruptFound()).isZero();
  }

  private void writeSmallBlocks(int count) {
    cluster.inClient(
        () -> {
          for (int i = 0; i < count; i++) {
            write(cluster.client, "/" + i, 100);
          }
        });
  }

  private void corrupt(long block) {
    assertThat(cluster.disks.get(NODE).flipBit(path -> path.endsWith("%016x".formatted(block))))
        .isNotNull();
  }

  /** A pass takes four steps, and the node restarts after each. */
  @Test
  void thePositionAndTheAgeSurviveRestarts() throws Exception {
    CalmCluster calm = new CalmCluster(Map.of("SANDSTORE_SCRUB_MS", "10000"));
    String node = "sandstore-1";
    calm.run(
        host -> {
          calm.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          for (int i = 0; i < 100; i++) {
            write(client, "/" + i, 5000);
          }
          host.clock().sleep(Duration.ofSeconds(1));
          long last = calm.inspect(node).namespace().blocksAfter(0, 100).getLast();
          assertThat(calm.disk(node).flipBit(path -> path.endsWith("%016x".formatted(last))))
              .isNotNull();
          Duration age = Duration.ZERO;
          for (int i = 0; i < 6 && calm.inspect(node).blocks().health().corruptFound() == 0; i++) {
            age = calm.inspect(node).blocks().scrubAge();
            calm.node(node).close();
            calm.end(node);
            calm.start(node);
            host.clock().sleep(Duration.ofSeconds(4));
          }
          assertThat(calm.inspect(node).blocks().health().corruptFound()).isOne();
          assertThat(age).isGreaterThan(Duration.ofSeconds(10));
        });
  }

  @Test
  void aStepChecksManySmallBlocks() {
    writeSmallBlocks(300);
    cluster.awaitWhole();
    cluster.world.run(
        STEP.multipliedBy(10).toNanos(), () -> inspect().blocks().health().blocks() == 300);
    inspect().namespace().blocksAfter(0, 300).forEach(this::corrupt);
    cluster.world.run(STEP.multipliedBy(140).toNanos(), () -> corruptFound() == 300);
    assertThat(corruptFound()).isEqualTo(300);
    idle(STEP.multipliedBy(20));
    assertThat(inspect().blocks().scrubAge()).isLessThan(STEP.multipliedBy(60));
  }
}
