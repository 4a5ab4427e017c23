package io.sandstore.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Stage;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import org.junit.jupiter.api.Test;

class StageTimesTest {

  private static NodeStatus node(String name, long uptimeMs, long requests, long fsyncNanos) {
    NodeStatus.Builder node = NodeStatus.newBuilder().setName(name).setUptimeMs(uptimeMs);
    node.getStagesBuilder()
        .addOperationsBuilder()
        .setName("create")
        .setRequests(requests)
        .putNanos("fsync", fsyncNanos);
    node.getStagesBuilder().addOperationsBuilder().setName("idle");
    return node.build();
  }

  private static StageTimes reading(NodeStatus... nodes) {
    ClusterStatus.Builder status = ClusterStatus.newBuilder();
    for (NodeStatus node : nodes) {
      status.addNodesBuilder().setName(node.getName()).setStatus(node);
    }
    return StageTimes.of(status.build());
  }

  @Test
  void increaseIsSummedOverTheNodesAndARestartedOneCountsFromZero() {
    StageTimes before = reading(node("a", 50, 10, 100), node("b", 50, 1, 5));
    StageTimes after = reading(node("a", 60, 13, 170), node("b", 5, 2, 8), node("new", 60, 99, 99));
    assertThat(after.isComplete()).isTrue();
    assertThat(after.since(before))
        .containsOnlyKeys("create")
        .hasEntrySatisfying(
            "create",
            spent -> {
              assertThat(spent.requests()).isEqualTo(5);
              assertThat(spent.nanos(Stage.FSYNC)).isEqualTo(78);
            });
  }

  @Test
  void nodeOfAnOlderReleaseMakesTheReadingIncomplete() {
    NodeStatus old = NodeStatus.newBuilder().setName("old").build();
    assertThat(reading(node("a", 1, 1, 1), old).isComplete()).isFalse();
  }
}
