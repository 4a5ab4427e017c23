package io.sandstore.sim.blocks;

import static io.sandstore.sim.BlockCluster.BLOCK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.sandstore.replication.Configurations;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.BlockCluster;
import io.sandstore.sim.BlockCluster.Node;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests where blocks end up, and at what cost, when members join, drain, fill up or fail. */
class RebalanceTest {

  private static BlockCluster cluster(int nodes, int blocks, String... zones) {
    BlockCluster cluster = new BlockCluster("raft", zones);
    cluster.growTo(nodes);
    cluster.write(blocks);
    return cluster;
  }

  /** 512 blocks are 2 GiB at the default block size. Changes come ten seconds apart. */
  @Test
  @Tag("long")
  @Tag("scenarios")
  void threeFiveNineAndBackIsBalancedAndMovesLittle() {
    BlockCluster cluster = cluster(3, 512);
    int from = 3;
    for (int to : List.of(5, 9, 3)) {
      cluster.bytesMoved = 0;
      for (int size = from; size != to; size += Integer.signum(to - from)) {
        if (to > from) {
          cluster.add("");
        } else {
          cluster.nodes.get(size - 1).change(member -> member.setDraining(true));
        }
        cluster.pass(10);
      }
      cluster.settle();
      double minimum = 3.0 * 512 * BLOCK * Math.abs(to - from) / Math.max(to, from);
      List<Long> held = cluster.nodes.stream().limit(to).map(Node::held).toList();
      System.out.printf(
          "RESULT %d to %d nodes: moved %.2f of the minimum, blocks %s%n",
          from, to, cluster.bytesMoved / minimum, held);
      assertThat(cluster.bytesMoved / minimum).isBetween(0.85, 1.2);
      assertThat(held)
          .allSatisfy(blocks -> assertThat(blocks).isCloseTo(3L * 512 / to, withinPercentage(15)));
      from = to;
    }
    assertThat(cluster.nodes.subList(3, 9)).allMatch(node -> node.stored() == 0);
  }

  @Test
  void aSettledClusterNeitherScansNorMoves() {
    BlockCluster cluster = cluster(3, 30);
    cluster.growTo(5);
    assertThat(cluster.nodes.getLast().plane.bytesToMove()).isPositive();
    cluster.settle();
    cluster.pass(5);
    cluster.rowsScanned = 0;
    cluster.moveCommands = 0;
    cluster.pass(120);
    assertThat(cluster.rowsScanned).isZero();
    assertThat(cluster.moveCommands).isZero();
  }

  @Test
  void movesKeepToTheRate() {
    BlockCluster cluster = cluster(3, 100);
    cluster.settings.put("SANDSTORE_REBALANCE_MB", "1");
    cluster.add("");
    cluster.world.run(Duration.ofMinutes(1).toNanos(), () -> cluster.bytesMoved > 0);
    cluster.pass(2);
    assertThat(cluster.bytesMoved).isBetween(3L << 19, 5L << 19);
  }

  @Test
  void slowMovesPauseOnlyWhileClientsAreActive() {
    assertThat(batchesInFourSeconds()).isGreaterThanOrEqualTo(3);
    assertThat(batchesInFourSeconds(3)).as("on the receiver").isOne();
    assertThat(batchesInFourSeconds(0, 1, 2)).as("on the sources").isOne();
  }

  /** Each batch has 512 KiB and takes about one second. */
  private long batchesInFourSeconds(int... busyNodes) {
    BlockCluster cluster = cluster(3, 100);
    cluster.settings.put("SANDSTORE_REBALANCE_MB", "1");
    cluster.moveDelay = Duration.ofMillis(400);
    cluster.add("");
    for (int busy : busyNodes) {
      cluster.nodes.get(busy).serveClients();
    }
    cluster.world.run(Duration.ofMinutes(1).toNanos(), () -> cluster.bytesMoved > 0);
    cluster.pass(4);
    return cluster.bytesMoved >> 19;
  }

  @Test
  void receiversOnOneMachinePauseLonger() {
    assertThat(batchesOfFourReceivers(member -> member)).isGreaterThanOrEqualTo(8);
    assertThat(batchesOfFourReceivers(member -> member.setHost("laptop"))).isBetween(4L, 7L);
    assertThat(batchesOfFourReceivers(member -> member.setAddress("10.0.0.1:" + member.getSlot())))
        .isBetween(4L, 7L);
  }

  /** Counts the batches, of about one second each, in seven seconds with active clients. */
  private long batchesOfFourReceivers(UnaryOperator<Member.Builder> location) {
    BlockCluster cluster = cluster(3, 200);
    cluster.settings.put("SANDSTORE_REBALANCE_MB", "1");
    cluster.moveDelay = Duration.ofMillis(400);
    cluster.growTo(7);
    List<Node> added = cluster.nodes.subList(3, 7);
    added.forEach(node -> node.change(location));
    added.forEach(Node::serveClients);
    cluster.world.run(Duration.ofMinutes(1).toNanos(), () -> cluster.bytesMoved > 0);
    cluster.pass(7);
    return cluster.bytesMoved >> 19;
  }

  @Test
  void movesWaitForRepairButNotForOneThatIsStuck() {
    BlockCluster cluster = cluster(6, 60);
    cluster.repairDelay = Duration.ofMinutes(5);
    cluster.nodes.getLast().change(member -> member.setOut(true));
    cluster.settings.put("SANDSTORE_REBALANCE_MB", "1");
    cluster.add("");
    cluster.pass(30);
    assertThat(cluster.bytesMoved).isZero();
    cluster.await("moves", 15, () -> cluster.bytesMoved > 0);
    assertThat(cluster.committed.underReplicatedCount()).isPositive();
  }

  @Test
  void aLostZoneLosesNothingAndGetsItsCopiesBack() {
    BlockCluster cluster = cluster(3, 40, "a", "b", "c");
    cluster.growTo(9);
    cluster.settle();
    List<Node> zone = List.of(cluster.nodes.get(2), cluster.nodes.get(5), cluster.nodes.get(8));
    assertOneCopyPerZone(cluster);
    zone.forEach(Node::losePower);
    cluster.write(20);
    cluster.nodes.getFirst().readAll();

    zone.forEach(node -> node.change(member -> member.setOut(true)));
    assertThat(cluster.committed.underReplicatedCount()).isEqualTo(40);
    cluster.await("three copies", 60, () -> cluster.committed.underReplicatedCount() == 0);
    assertThat(zone.stream().mapToLong(Node::held).sum()).isEqualTo(40);

    cluster.bytesMoved = 0;
    zone.forEach(node -> node.start(Duration.ZERO));
    zone.forEach(node -> node.change(member -> member.setOut(false)));
    cluster.settle();
    assertOneCopyPerZone(cluster);
    assertThat(cluster.bytesMoved)
        .as("only the new blocks are copied")
        .isBetween(20L * BLOCK, 24L * BLOCK);
  }

  private static void assertOneCopyPerZone(BlockCluster cluster) {
    for (int zone = 0; zone < 3; zone++) {
      long slots = 0b001_001_001L << zone;
      assertThat(cluster.rows()).allMatch(row -> Long.bitCount(row.where() & slots) == 1);
    }
  }

  @Test
  void writersSkipFullAbsentDrainingAndOutMembers() {
    BlockCluster cluster = cluster(8, 0);
    cluster.nodes.get(3).disk.capacityBytes = 1 << 20;
    cluster.nodes.get(4).losePower();
    cluster.nodes.get(5).losePower();
    cluster.nodes.get(6).change(member -> member.setDraining(true));
    cluster.nodes.get(7).change(member -> member.setOut(true));
    cluster.pass(1);
    cluster.write(30);
    assertThat(cluster.rows()).hasSize(30).allMatch(row -> row.where() == 0b111);
  }

  @Test
  void aWriteNeedsSpaceOnTwoMembers() {
    BlockCluster cluster = cluster(6, 0);
    cluster.nodes.subList(0, 4).forEach(node -> node.disk.capacityBytes = 1 << 20);
    cluster.write(5);
    cluster.nodes.get(4).disk.capacityBytes = 1 << 20;
    assertThatThrownBy(() -> cluster.write(1))
        .cause()
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
  }

  @Test
  void aWriteNeedsTwoOfThreeZones() {
    BlockCluster cluster = cluster(7, 0, "a", "b", "c");
    List.of(1, 2, 4, 5).forEach(slot -> cluster.nodes.get(slot).losePower());
    assertThatThrownBy(() -> cluster.write(1)).hasMessageContaining("only one zone");
    cluster.nodes.get(5).start(Duration.ZERO);
    cluster.pass(2);
    cluster.write(5);
    assertThat(cluster.nodes.get(5).held()).isEqualTo(5);
  }

  @Test
  void inlineBlocksFollowTheVotersIntoNewZones() {
    BlockCluster cluster = new BlockCluster("raft", "a", "a", "a");
    cluster.writeInline(5, 100);
    List.of("b", "c")
        .forEach(
            zone -> cluster.add(zone).change(member -> member.setStorage(false).setLearner(false)));
    cluster.writeInline(1, BLOCK);
    cluster.settle();
    assertThat(cluster.nodes.subList(3, 5)).allMatch(node -> node.held() == 6);
    assertThat(cluster.rows().getLast().where()).isEqualTo(0b11111);
  }

  @Test
  void rebalancingEndsWhenTheNewMemberIsFull() {
    BlockCluster cluster = cluster(3, 20);
    Node small = cluster.add("");
    small.disk.capacityBytes = (1 << 20) + 5 * BLOCK;
    cluster.settle();
    assertThat(small.held()).isBetween(1L, 8L);
    assertThat(small.plane.degraded()).isEmpty();
  }

  @Test
  void repairAndDrainPassOverFullAndAbsentMembers() {
    BlockCluster cluster = cluster(7, 30);
    cluster.nodes.get(3).disk.capacityBytes = 1 << 20;
    cluster.nodes.get(4).losePower();
    cluster.nodes.get(5).change(member -> member.setOut(true));
    cluster.nodes.get(6).change(member -> member.setDraining(true));
    cluster.await("three copies", 60, () -> cluster.committed.underReplicatedCount() == 0);
    cluster.await("the drain", 60, () -> cluster.nodes.get(6).held() == 0);
  }

  @Test
  void aDeadMemberDrainsAndARemovedOneFreesItsSlot() {
    BlockCluster cluster = cluster(5, 20);
    cluster.nodes.subList(3, 5).forEach(Node::losePower);
    cluster.nodes.get(3).change(member -> member.setOut(true).setDraining(true));
    cluster.nodes.get(4).change(member -> member.setOut(true));
    cluster.settle();
    cluster.configure(
        Configurations.without(
            cluster.committed.configuration(), cluster.nodes.get(4).member.getId()));
    assertThat(cluster.committed.census().slotsInUse()).isEqualTo(0b10111);
    cluster.await("a free slot", 30, () -> cluster.committed.census().slotsInUse() == 0b111);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash"})
  void inlineBlocksStayOnVotersUntilOneDrains(String profile) {
    BlockCluster cluster = new BlockCluster(profile);
    cluster.growTo(5);
    cluster.writeInline(20, 100);
    cluster.pass(30);
    assertThat(cluster.rows())
        .allMatch(row -> row.where() == 0b111 && !cluster.nodes.getLast().plane.has(row.block()));
    Node voter = cluster.nodes.get(2);
    voter.change(member -> member.setDraining(true));
    cluster.await(
        "the drain",
        40,
        () -> cluster.rows().stream().noneMatch(row -> voter.plane.has(row.block())));
    assertThat(cluster.bytesMoved).isEqualTo(20 * 100);
    cluster.nodes.forEach(Node::losePower);
    cluster.nodes.subList(3, 5).forEach(node -> node.start(Duration.ZERO));
    cluster.nodes.getLast().readAll();
  }

  @Test
  void pooledCapacitySumsTheDisksOfActiveMembers() {
    BlockCluster cluster = cluster(5, 0);
    cluster.nodes.forEach(node -> node.disk.capacityBytes = 10_000_000L << node.member.getSlot());
    cluster.nodes.getLast().change(member -> member.setDraining(true));
    cluster.pass(1);
    Node first = cluster.nodes.getFirst();
    first.run(() -> assertThat(first.plane.pooledCapacity(5).totalBytes()).isEqualTo(150_000_000));
  }
}
