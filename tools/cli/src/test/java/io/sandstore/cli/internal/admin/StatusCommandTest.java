package io.sandstore.cli.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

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
  void aMissingPrimaryTakesPrecedence() {
    assertThat(exitCode(FULL.toBuilder().clearPrimary().build())).isEqualTo(69);
  }
}
