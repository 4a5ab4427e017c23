package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClusterMembers;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.config.MemberSettings;
import io.sandstore.host.Deadline;
import io.sandstore.node.Inspection;
import io.sandstore.replication.Catalog;
import io.sandstore.sim.BlockCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.trees.check.CheckReport;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.wire.MemberStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Disk profiles with one or two replicas per block. */
class ReplicasTest {
  private static final int FILES = 24;

  private SimCluster cluster;

  private interface Condition {
    boolean holds() throws IOException;
  }

  private void start(String profile) {
    cluster = new SimCluster(1, SimCluster.NAMES, _ -> profile);
  }

  /** Every fourth file travels in the log. */
  private static byte[] content(int file) {
    byte[] bytes = new byte[file % 4 == 3 ? 100 : 64 << 10];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  private void writeFiles(int from, int end) throws IOException {
    for (int i = from; i < end; i++) {
      try (SandFile file =
          cluster.client.open("/" + i, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
        file.write(ByteBuffer.wrap(content(i)));
      }
    }
  }

  private void verifyFiles(int end) throws IOException {
    for (int i = 0; i < end; i++) {
      assertThat(Arrays.mismatch(cluster.client.readAll("/" + i), content(i))).isEqualTo(-1);
    }
  }

  private List<Finding> fsck() throws IOException {
    return new Diagnostics(cluster.client)
        .check(new Diagnostics.Options("/", true, true, FILES), (_, _, _) -> {})
        .findings();
  }

  private ClusterMembers admin() {
    return cluster.client.members();
  }

  private MemberStatus member(String name) throws IOException {
    return admin().list().stream()
        .filter(member -> member.getMember().getName().equals(name))
        .findAny()
        .orElseThrow();
  }

  private List<Catalog.Row> rows() {
    return cluster.inspections().getFirst().namespace().rowsAfter(0, Integer.MAX_VALUE);
  }

  private void await(String what, Condition condition) throws IOException {
    Deadline deadline = cluster.deadline(Duration.ofSeconds(100));
    while (!condition.holds()) {
      assertThat(deadline.passed()).as("timed out: %s; %s", what, rows()).isFalse();
      cluster.sleep(Duration.ofSeconds(1));
    }
  }

  /** Waits until the running nodes store exactly so many copies of every block. */
  private void awaitCopies(int replicas) throws IOException {
    await(
        replicas + " copies",
        () ->
            cluster.inspections().getFirst().namespace().underReplicatedCount() == 0
                && cluster.inspections().stream()
                        .mapToLong(node -> node.blocks().health().blocks())
                        .sum()
                    == (long) replicas * rows().size());
  }

  @ParameterizedTest
  @CsvSource({"raft-r1, 1", "flash-r2, 2"})
  void writesAndFreeSpaceFollowTheSetting(String profile, int replicas) {
    start(profile);
    cluster.inClient(
        () -> {
          writeFiles(0, FILES);
          assertThat(rows())
              .filteredOn(row -> row.length() > 100)
              .allMatch(row -> Long.bitCount(row.where()) == replicas);
          awaitCopies(replicas);
          assertThat(admin().list()).allMatch(member -> member.getBlocks() > 0);
          assertThat(fsck()).isEmpty();
          verifyFiles(FILES);
          cluster.disks.values().forEach(disk -> disk.capacityBytes = 600 << 20);
          cluster.disks.get("n-2").capacityBytes = 200 << 20;
          assertThat(cluster.client.statfs().getCapacityBytes()).isEqualTo((1400 << 20) / replicas);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft-r1", "flash-r1"})
  void oneReplicaSurvivesARollingRestartWithPowerLoss(String profile) {
    start(profile);
    cluster.inClient(
        () -> {
          int files = FILES;
          writeFiles(0, files);
          awaitCopies(1);
          for (String name : SimCluster.NAMES) {
            cluster.kill(name);
            writeFiles(files, files + 4);
            files += 4;
            cluster.restart(name, true);
            verifyFiles(files);
            await(
                "ready",
                () -> cluster.inspections().stream().filter(Inspection::ready).count() == 3);
          }
          awaitCopies(1);
          verifyFiles(files);
        });
  }

  @Test
  void oneReplicaSurvivesGrowthReplacementAndRemoval() {
    start("raft-r1");
    cluster.inClient(
        () -> {
          writeFiles(0, FILES);
          List.of("n-3", "n-4").forEach(cluster::add);
          await("rebalanced", () -> admin().list().size() == 5 && member("n-4").getBlocks() > 0);
          admin().replace("n-1", "n-3");
          admin().remove(List.of("n-4"));
          writeFiles(FILES, FILES + 8);
          await("removed", () -> admin().list().size() == 3);
          List.of("n-1", "n-4").forEach(cluster::kill);
          verifyFiles(FILES + 8);
          awaitCopies(1);
        });
  }

  @Test
  void aStoppedNodeWithOnlyReplicasCannotBeReplaced() {
    start("raft-r1");
    cluster.inClient(
        () -> {
          writeFiles(0, FILES);
          cluster.add("n-3");
          await("joined", () -> admin().list().size() == 4);
          cluster.kill("n-1");
          assertThatThrownBy(() -> admin().replace("n-1", "n-3"))
              .hasMessageContaining("last copies");
        });
  }

  @Test
  void anEmptyDiskGivesUpItsOnlyReplicasAndFsckNamesTheFiles() {
    start("raft-r1");
    cluster.inClient(
        () -> {
          writeFiles(0, FILES);
          awaitCopies(1);
          long held = member("n-1").getBlocks();
          cluster.kill("n-1");
          cluster.disks.get("n-1").wipe();
          cluster.restart("n-1", false);
          await(
              "ready", () -> cluster.inspections().stream().filter(Inspection::ready).count() == 3);

          List<Finding> findings = fsck();
          assertThat(findings)
              .hasSizeLessThanOrEqualTo((int) held)
              .anyMatch(found -> found.code().equals(CheckReport.LOST_DATA));
          for (Finding found : findings) {
            if (found.code().equals(CheckReport.LOST_DATA)) {
              assertThatThrownBy(() -> cluster.client.readAll(found.path()))
                  .hasMessageContaining("replica");
            } else { // The log gives a small block to the new member, which is not its holder.
              assertThat(found.code()).isEqualTo("at-risk");
              assertThat(cluster.client.readAll(found.path()))
                  .hasSize(100)
                  .isEqualTo(content(Integer.parseInt(found.path().substring(1))));
            }
            cluster.client.unlink(found.path());
          }
          for (int i = 0; i < FILES; i++) {
            String path = "/" + i;
            if (findings.stream().noneMatch(found -> found.path().equals(path))) {
              assertThat(Arrays.mismatch(cluster.client.readAll(path), content(i))).isEqualTo(-1);
            }
          }
          await("a clean check", () -> fsck().isEmpty());
        });
  }

  @Test
  void twoReplicasAreRestoredOnTheTwoNodesThatRemain() {
    start("raft-r2");
    cluster.settings = _ -> new MemberSettings("", "", 0, Duration.ofSeconds(20));
    cluster.inClient(
        () -> {
          SimCluster.NAMES.forEach(name -> cluster.restart(name, false));
          writeFiles(0, FILES);
          awaitCopies(2);
          cluster.kill("n-1");
          verifyFiles(FILES);
          writeFiles(FILES, FILES + 4);
          await("out", () -> member("n-1").getMember().getOut());
          awaitCopies(2);
          cluster.disks.get("n-1").wipe();
          cluster.restart("n-1", false);
          await("rebalanced", () -> !member("n-1").getMember().getOut());
          await("rebalanced", () -> member("n-1").getBlocks() > 0);
          awaitCopies(2);
          verifyFiles(FILES + 4);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft-r1", "raft-r2"})
  void aWritePassesOverANodeThatHangs(String profile) {
    BlockCluster blocks = new BlockCluster(profile);
    blocks.write(6);
    blocks.network.cut("n-1", "n-0");
    blocks.write(12);
    assertThat(blocks.rows().subList(6, 18)).allMatch(row -> (row.where() & 0b010) == 0);
  }

  /** The target deletes its copy before the delayed command that records it commits. */
  @Test
  void aSourceKeepsTheOnlyCopyUntilTheNewHolderConfirmsItsOwn() {
    BlockCluster blocks = new BlockCluster("raft-r1");
    blocks.write(12);
    BlockCluster.Node target = blocks.add("");
    blocks.moveDelay = Duration.ofSeconds(30);
    blocks.await("a command", 30, () -> blocks.moveCommands > 0);
    blocks.moveDelay = Duration.ofHours(1);
    target.losePower();
    target.change(member -> member.setDraining(true));
    target.start(Duration.ZERO);
    blocks.await("collection", 20, () -> target.stored() == 0);
    target.losePower();
    target.change(member -> member.setDraining(false));
    blocks.await("the late command", 30, () -> target.held() > 0);
    blocks.pass(15);
    target.start(Duration.ZERO);
    blocks.pass(5);
    target.readAll();
  }
}
