package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.sim.BlockCluster;
import io.sandstore.sim.BlockCluster.Node;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Tests that no interleaving of a move with garbage collection or a restart costs a copy. */
class BlockMoveTest {
  private final BlockCluster cluster = new BlockCluster("raft");
  private final Node target;

  BlockMoveTest() {
    cluster.write(12);
    target = cluster.add("");
  }

  /** Returns the number of copies on the target once it has sent its first command. */
  private long awaitDelayedCommand() {
    cluster.moveDelay = Duration.ofSeconds(30);
    cluster.await("a command", 30, () -> cluster.moveCommands > 0);
    cluster.moveDelay = Duration.ZERO;
    assertThat(target.stored()).isPositive();
    return target.stored();
  }

  @Test
  void aNewCopySurvivesMembershipChangesUntilItsCommandCommits() {
    long copies = awaitDelayedCommand();
    target.change(member -> member.setDraining(true));
    cluster.pass(20);
    assertThat(target.stored()).isEqualTo(copies);
    target.change(member -> member.setDraining(false));
    cluster.settle();
  }

  @Test
  void aNewCopySurvivesPowerLossAndALaggingLog() {
    long copies = awaitDelayedCommand();
    target.lag(true);
    target.losePower();
    target.start(Duration.ZERO);
    for (int second = 0; second < 40; second++) {
      cluster.pass(1);
      assertThat(target.stored()).isEqualTo(copies);
    }
    target.lag(false);
    cluster.settle();
    assertThat(cluster.bytesMoved).isEqualTo(copies * BlockCluster.BLOCK);
  }

  @Test
  void aCopyThatALateCommandRecordsIsFetchedAgain() {
    awaitDelayedCommand();
    target.losePower();
    target.change(member -> member.setDraining(true));
    target.start(Duration.ZERO);
    cluster.await("collection", 20, () -> target.stored() == 0);
    // No other move may bring the blocks here or take them away.
    cluster.moveDelay = Duration.ofHours(1);
    cluster.nodes.subList(0, 3).forEach(node -> node.change(member -> member.setWeight(1 << 20)));
    target.change(member -> member.setDraining(false).setWeight(1));
    cluster.await("the late command", 30, () -> target.held() > 0);
    cluster.await("the copies", 2, () -> target.stored() == target.held());
  }

  @Test
  void aSourceKeepsItsCopyForReadersAndThenForwardsThem() {
    Node source = cluster.nodes.getFirst();
    cluster.await("a move", 30, () -> source.held() < 12);
    cluster.pass(3);
    assertThat(source.stored()).isEqualTo(12);
    cluster.pass(4);
    assertThat(source.stored()).isEqualTo(source.held());
    source.readAll();
    assertThat(source.plane.health().corruptFound()).isZero();
  }

  @Test
  void replayKeepsBlocksThatMovedAwayAndBack() {
    cluster.settle();
    target.change(member -> member.setDraining(true));
    cluster.settle();
    Node source = cluster.nodes.getFirst();
    source.losePower();
    source.start(Duration.ofSeconds(7));
    assertThat(cluster.world.run(Duration.ofMinutes(4).toNanos(), () -> source.stored() < 12))
        .as("a block was deleted")
        .isFalse();
    assertThat(source.hasReplayed()).isTrue();
  }

  @Test
  void replayKeepsBlocksThatArriveLaterInTheLog() {
    target.change(member -> member.setDraining(true));
    target.change(member -> member.setDraining(false));
    cluster.settle();
    long copies = target.stored();
    target.losePower();
    target.start(Duration.ofSeconds(7));
    assertThat(cluster.world.run(Duration.ofMinutes(4).toNanos(), () -> target.stored() < copies))
        .as("a block was deleted")
        .isFalse();
    assertThat(target.hasReplayed()).isTrue();
  }

  @Test
  void surplusStaysUntilTheReturnedMemberHasItsCopies() {
    cluster.settle();
    target.change(member -> member.setOut(true));
    cluster.settle();
    target.losePower();
    target.disk.wipe();
    target.disk.capacityBytes = 1 << 20;
    target.start(Duration.ZERO);
    target.change(member -> member.setOut(false));
    cluster.pass(40);
    assertThat(cluster.nodes.subList(0, 3)).allMatch(node -> node.held() == 12);
    target.disk.capacityBytes = 1 << 30;
    cluster.settle();
    assertThat(cluster.rows()).allMatch(row -> Long.bitCount(row.where()) == 3);
  }
}
