package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.sim.BlockCluster;
import io.sandstore.sim.BlockCluster.Node;
import io.sandstore.sim.component.FaultyPlacement;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes, repairs and moves follow a placement policy, and stay safe with a faulty one. */
class PlacementPolicyTest {

  private static final int BLOCKS = 20;

  @TempDir Path directory;

  private BlockCluster cluster(String fault, int nodes, String... zones) throws IOException {
    String text = "log = raft\nblocks = files\nplacement = faulty\nplacement.fault = " + fault;
    FaultyPlacement.NEXT_NODE.set(0);
    BlockCluster cluster =
        new BlockCluster(Files.writeString(directory.resolve("mine.conf"), text).toString(), zones);
    cluster.growTo(nodes);
    cluster.write(BLOCKS);
    return cluster;
  }

  private static List<Integer> held(BlockCluster cluster) {
    return cluster.nodes.stream().map(node -> (int) node.held()).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"none", "unstable"})
  void blocksStayWhereThePolicyPutThemAndRepairAndDrainFollowIt(String kind) throws IOException {
    BlockCluster cluster = cluster(kind, 6);
    cluster.settle();
    cluster.pass(60);
    assertThat(held(cluster)).containsExactly(0, 0, 0, BLOCKS, BLOCKS, BLOCKS);
    assertThat(cluster.moveCommands).isZero();

    cluster.nodes.get(5).change(member -> member.setDraining(true));
    cluster.settle();
    assertThat(held(cluster)).containsExactly(0, 0, BLOCKS, BLOCKS, BLOCKS, 0);

    cluster.nodes.get(4).change(member -> member.setOut(true));
    cluster.settle();
    assertThat(held(cluster)).startsWith(0, BLOCKS, BLOCKS, BLOCKS);
  }

  @Test
  void newNodeGetsOldBlocksOnlyFromAStablePolicy() throws IOException {
    for (String kind : List.of("none", "unstable")) {
      BlockCluster cluster = cluster(kind, 4);
      Node added = cluster.add("");
      cluster.settle();
      cluster.pass(60);
      assertThat(added.held()).as(kind).isEqualTo(kind.equals("none") ? BLOCKS : 0);
    }
  }

  @Test
  void zonesOutrankThePolicy() throws IOException {
    BlockCluster cluster = cluster("none", 3, "a", "b", "c");
    cluster.add("c");
    cluster.add("c");
    cluster.write(BLOCKS);
    cluster.settle();
    assertThat(held(cluster)).containsExactly(2 * BLOCKS, 2 * BLOCKS, 0, 0, 2 * BLOCKS);
  }

  /** With {@code declines}, every node leaves each repair and move to the others. */
  @ParameterizedTest
  @ValueSource(
      strings = {"throws", "hangs", "repeats", "omits", "invents", "null", "shuffles", "declines"})
  void faultyPolicyKeepsThreeReplicasInThreeZones(String fault) throws IOException {
    BlockCluster cluster = cluster(fault, 9, "a", "b", "c");
    requireOnePerZone(cluster, 0);

    Node lost = cluster.nodes.get(3);
    Node drained = cluster.nodes.get(4);
    assertThat(List.of(lost.held(), drained.held())).doesNotContain(0L);
    lost.losePower();
    lost.change(member -> member.setOut(true));
    drained.change(member -> member.setDraining(true));
    cluster.pass(1);
    cluster.await(
        "repair and drain",
        120,
        () -> cluster.committed.underReplicatedCount() == 0 && drained.held() == 0);
    cluster.pass(60);
    long commands = cluster.moveCommands;
    cluster.pass(60);

    assertThat(cluster.moveCommands).as("moves have ended").isEqualTo(commands);
    requireOnePerZone(cluster, 1L << 3);
    cluster.nodes.getFirst().readAll();
  }

  /** A node's zone is its slot modulo three. */
  private static void requireOnePerZone(BlockCluster cluster, long ignored) {
    assertThat(cluster.rows())
        .hasSize(BLOCKS)
        .allSatisfy(
            row ->
                assertThat(List.of(0b001001001, 0b010010010, 0b100100100))
                    .allMatch(zone -> Long.bitCount(row.where() & ~ignored & zone) == 1));
  }
}
