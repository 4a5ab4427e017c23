package io.sandstore.cli.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.control.StatusJson;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import org.junit.jupiter.api.Test;

class StatusCommandTest {

  private static final NodeStatus READY =
      NodeStatus.newBuilder().setPrimary("n-0").setReady(true).build();
  private static final NodeStatus FULL = READY.toBuilder().setDegraded("no space left").build();

  /** Returns the exit code for these nodes and one that does not respond. */
  private static int exitCode(NodeStatus... nodes) {
    ClusterStatus.Builder all = ClusterStatus.newBuilder();
    all.addNodesBuilder().setName("down");
    for (NodeStatus node : nodes) {
      all.addNodesBuilder().setStatus(node);
    }
    return StatusCommand.exitCode(all.build()).number();
  }

  @Test
  void nodesThatRestartOrCatchUpAreNoFailure() {
    assertThat(exitCode(READY, NodeStatus.newBuilder().setUnderReplicatedBlocks(5).build()))
        .isZero();
  }

  @Test
  void aNodeThatCannotStoreItsReplicasGives3() {
    assertThat(exitCode(READY, FULL)).isEqualTo(3);
  }

  @Test
  void aFullHeapAndLostDataGive3ButAWarningDoesNot() {
    NodeStatus.Builder node = READY.toBuilder().setReplicas(3).setHeapLimitBytes(100 << 20);
    assertThat(exitCode(node.setHeapUsedBytes(90 << 20).build())).isZero();
    assertThat(exitCode(node.clone().setLostBlocks(1).build())).isEqualTo(3);
    assertThat(exitCode(node.setHeapUsedBytes(100 << 20).build())).isEqualTo(3);
  }

  @Test
  void textAndJsonShowTheSameConditions() throws Exception {
    ClusterStatus.Builder all = ClusterStatus.newBuilder();
    all.addNodesBuilder()
        .setName("n-0")
        .setStatus(READY.toBuilder().setReplicas(1).setLostBlocks(2));
    Condition lost = Health.of(all.build()).conditions().getFirst();

    assertThat(StatusCommand.healthLines(Health.of(all.build())))
        .startsWith(
            "health: critical",
            "  critical: " + lost.summary() + " [data_lost]",
            "    help: " + lost.help())
        .anyMatch(line -> line.startsWith("1 replica per block"));
    JsonNode health = new ObjectMapper().readTree(StatusJson.pretty(all.build())).at("/0/health");
    assertThat(health.at("/status").asText()).isEqualTo("critical");
    assertThat(health.at("/conditions/0"))
        .extracting(JsonNode::asText)
        .containsExactly("data_lost", "critical", "", lost.summary(), lost.help());
  }

  @Test
  void aMissingPrimaryTakesPrecedence() {
    assertThat(exitCode(FULL.toBuilder().clearPrimary().build())).isEqualTo(69);
  }
}
