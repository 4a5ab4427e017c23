package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.config.MemberSettings;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.host.DiskFile;
import io.sandstore.node.Build;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimSortedStore;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A block without an intact replica is reported, stalls nothing, and heals if one returns. */
class LostBlocksTest {

  private static final int BYTES = 60_000;

  private final byte[] content = new byte[BYTES];
  private SimCluster cluster;

  /** The only block of the file {@code /damaged}. */
  private long block;

  private interface Check {
    boolean holds() throws IOException;
  }

  private void start(String profile, Build build) {
    new Random(1).nextBytes(content);
    cluster = new SimCluster(1, SimCluster.NAMES, _ -> profile);
    cluster.adapt = SimSortedStore::in;
    cluster.build = build;
    cluster.settings = _ -> new MemberSettings("", "", 0, Duration.ofMinutes(10));
    cluster.awaitWhole();
    cluster.inClient(
        () -> {
          write("/damaged");
          write("/intact");
          await(
              "three replicas", 10, () -> cluster.client.statfs().getUnderReplicatedBlocks() == 0);
        });
    cluster.awaitWhole();
    block = cluster.inspections().getFirst().namespace().blocksAfter(0, 1).getFirst();
  }

  private void write(String path) throws IOException {
    try (SandFile file =
        cluster.client.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(content));
    }
  }

  /** Inverts the first data byte of a replica in any store. A second call repairs it. */
  private void flip(String node) throws IOException {
    SimDisk disk = cluster.disks.get(node);
    ByteBuffer start = ByteBuffer.wrap(content, 1, 32);
    for (String path : disk.paths("blocks/")) {
      ByteBuffer stored = disk.contentOf(path);
      for (int at = 0; at + 33 <= stored.limit(); at++) {
        boolean isOther =
            path.matches(".*/\\p{XDigit}{16}") && !path.endsWith("%016x".formatted(block));
        if (!isOther && stored.slice(at + 1, 32).equals(start)) {
          try (DiskFile file = disk.open(path, false)) {
            file.write(ByteBuffer.wrap(new byte[] {(byte) ~stored.get(at)}), at);
            file.force();
          }
          return;
        }
      }
    }
    throw new AssertionError(node + " has no replica");
  }

  private void await(String what, int seconds, Check check) throws IOException {
    for (int i = 0; i < seconds && !check.holds(); i++) {
      cluster.sleep(Duration.ofSeconds(1));
    }
    assertThat(check.holds()).as("%s within %d s: %s", what, seconds, codes()).isTrue();
  }

  private List<Code> codes() throws IOException {
    return Health.of(cluster.client.status()).conditions().stream().map(Condition::code).toList();
  }

  private boolean areReady(int nodes) {
    return cluster.inspections().stream().filter(Inspection::ready).count() == nodes;
  }

  private void assertLost() throws IOException {
    assertThat(codes()).contains(Code.DATA_LOST);
    assertThatThrownBy(() -> cluster.client.readAll("/damaged"))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EIO));
    assertThat(cluster.client.readAll("/intact")).isEqualTo(content);
  }

  private void awaitHealed() throws IOException {
    await("healing", 60, () -> cluster.client.statfs().getUnderReplicatedBlocks() == 0);
    assertThat(codes()).doesNotContain(Code.DATA_LOST);
    assertThat(cluster.client.readAll("/damaged")).isEqualTo(content);
  }

  private void replaceDiskAfterCorruptingTheOthers() throws IOException {
    flip("n-0");
    flip("n-1");
    cluster.kill("n-2");
    cluster.disks.get("n-2").wipe();
    cluster.restart("n-2", false);
    await("readiness", 30, () -> areReady(3));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "large"})
  void newDiskBecomesReadyAndTheBlockHealsWhenAReplicaReturns(String profile) {
    start(profile, Build.THIS);
    cluster.inClient(
        () -> {
          replaceDiskAfterCorruptingTheOthers();
          assertLost();
          assertThat(codes()).contains(Code.CORRUPTION_FOUND).doesNotContain(Code.REPLICAS_MISSING);
          cluster.sleep(Duration.ofSeconds(90)); // two scans of the garbage collector
          assertLost();
          SimCluster.NAMES.forEach(name -> cluster.restart(name, true));
          await("readiness", 30, () -> areReady(3));
          assertLost();

          flip("n-1");
          cluster.restart(
              "n-1", false); // A segment store indexes only what was intact at its start.
          awaitHealed();
        });
    cluster.awaitWhole();
  }

  @Test
  void blockThatIsMissingEverywhereFailsWithEioUntilItsFileIsDeleted() {
    start("raft", Build.THIS);
    cluster.inClient(
        () -> {
          for (String name : SimCluster.NAMES) {
            cluster.disks.get(name).delete("blocks/%02x/%016x".formatted(block & 0xff, block));
            // Otherwise the power loss below may restore the file.
            cluster.disks.get(name).forceDirectory("blocks/%02x".formatted(block & 0xff));
            cluster.restart(name, false);
          }
          await("readiness", 30, () -> areReady(3));
          assertLost();
          SimCluster.NAMES.forEach(name -> cluster.restart(name, true));
          await("readiness", 10, () -> areReady(3));
          assertThat(cluster.inspections()).allMatch(node -> node.blocks().isLost(block));

          cluster.client.unlink("/damaged");
          await("the end of the loss", 60, () -> !codes().contains(Code.DATA_LOST));
        });
  }

  @Test
  void drainFinishesWithoutALostBlock() {
    start("raft", Build.THIS);
    cluster.inClient(
        () -> {
          for (String name : SimCluster.NAMES) {
            flip(name);
          }
          cluster.add("n-3");
          await("readiness", 30, () -> areReady(4));
          cluster.client.members().remove(List.of("n-2"));
          await("the removal", 200, () -> cluster.client.members().list().size() == 3);
          assertLost();
        });
  }

  @Test
  void deadNodeWithTheLastIntactReplicaIsReplacedAndItsDiskHealsTheBlock() {
    start("raft", Build.THIS);
    cluster.inClient(
        () -> {
          cluster.kill("n-2");
          flip("n-0");
          flip("n-1");
          cluster.add("n-3");
          cluster.sleep(Duration.ofSeconds(5));
          cluster.client.members().drain(List.of("n-2"));
          cluster.sleep(Duration.ofMinutes(2));
          assertThat(codes())
              .as("a holder that stays a member may return")
              .doesNotContain(Code.DATA_LOST);

          cluster.client.members().replace("n-2", "n-3");
          await("the replacement", 200, () -> cluster.client.members().list().size() == 3);
          await("readiness", 30, () -> areReady(3));
          assertLost();

          cluster.restart("n-2", false);
          awaitHealed();
        });
  }
}
