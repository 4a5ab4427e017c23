package io.sandstore.sim.blocks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.BlockCluster;
import io.sandstore.sim.BlockCluster.Node;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Errno;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the background scans with more blocks or files than one of their steps covers. */
@Tag("long")
@Tag("scenarios")
class ManyBlocksTest {
  private static BlockCluster withSmallBlocks(int count) {
    BlockCluster cluster = new BlockCluster("flash");
    cluster.writeInline(count, 1);
    cluster.pass(5);
    return cluster;
  }

  @Test
  void aRestartedNodeIsReadyAfterOneStepAndStillFindsAMissingBlock() {
    BlockCluster cluster = withSmallBlocks(30_000);
    cluster.write(1);
    long uploaded = cluster.committed.lastBlock();
    cluster.writeInline(20_000, 1);
    Node node = cluster.nodes.getLast();
    node.losePower();
    node.disk.wipe(); // the log restores all blocks but the uploaded one
    cluster.rowsScanned = 0;
    node.start(Duration.ZERO);
    cluster.world.run(Duration.ofSeconds(5).toNanos(), () -> node.plane.health().complete());
    assertThat(cluster.rowsScanned)
        .as("one step, and a page of the scrubber")
        .isEqualTo(16_384 + 256);
    cluster.await("the missing block", 5, () -> node.plane.has(uploaded));
  }

  @Test
  void aRestartedNodeIsNotReadyWithoutItsNewestBlocks() {
    BlockCluster cluster = withSmallBlocks(20_000);
    cluster.write(1);
    Node node = cluster.nodes.getLast();
    node.losePower();
    node.disk.wipe();
    node.start(Duration.ZERO);
    cluster.world.run(Duration.ofSeconds(5).toNanos(), () -> node.plane.health().complete());
    assertThat(node.plane.has(cluster.committed.lastBlock())).isTrue();
  }

  @Test
  void moreMissingBlocksThanAreRememberedAllComeBack() {
    BlockCluster cluster = new BlockCluster("flash");
    Node node = cluster.add("");
    cluster.writeInline(4097, 1);
    cluster.nodes.getFirst().change(member -> member.setDraining(true));
    cluster.await("the drain", 60, () -> node.held() == 4097);
    node.losePower();
    node.disk.wipe();
    node.disk.capacityBytes = 1 << 20;
    node.start(Duration.ZERO);
    cluster.pass(5);
    assertThat(node.plane.health().complete()).isFalse();
    node.disk.capacityBytes = 1 << 30;
    cluster.await("readiness", 60, () -> node.plane.health().complete());
    assertThat(node.stored()).isEqualTo(4097);
  }

  @Test
  void expiryContinuesWhereItsLastRoundStopped() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (int i = 0; i < 33_000; i++) {
            client.symlink("x", "/" + i);
          }
          client.mkdir("/last", 0755);
          client.xattrs("/last").set(CacheFiles.MARK, "ttl=1".getBytes(UTF_8));
          client.open("/last/f", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644).close();
          host.clock().sleep(Duration.ofSeconds(25));
          assertThatThrownBy(() -> client.stat("/last/f"))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
        });
  }

  @Test
  void theCollectorChecksAFewThousandBlocksASecond() {
    BlockCluster cluster = withSmallBlocks(20_000);
    cluster.write(1);
    cluster.settings.put("SANDSTORE_COLLECT_S", "60");
    Node node = cluster.add(""); // stores the inline blocks of the log from before it joined
    node.run(() -> node.plane.sink().force());
    cluster.await("the scan", 70, () -> node.stored() < 20_000);
    cluster.pass(1);
    assertThat(node.stored()).isBetween(9_000L, 17_000L);
    cluster.await("its end", 10, () -> node.stored() == node.held());
  }
}
