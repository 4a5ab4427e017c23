package io.sandstore.node.internal.admission;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.ConversionStatus;
import io.sandstore.wire.NodeStatus;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HeapMembersTest {

  private final HeapMembers members = new HeapMembers();

  private boolean isCaughtUp(long epoch, long primaryIndex, long memberIndex) {
    NodeStatus report =
        NodeStatus.newBuilder()
            .setName("n1")
            .setAppliedIndex(memberIndex)
            .setConversion(ConversionStatus.newBuilder().setStateBytesMax(1000))
            .build();
    members.update(epoch, members.mark(() -> primaryIndex), Set.of("n1"), List.of(report), 0);
    return members.usages().iterator().next().caughtUp();
  }

  @Test
  void laggingMemberIsCaughtUpOnceItReachesTheFirstMark() {
    assertThat(isCaughtUp(1, 100, 10)).isFalse();
    assertThat(isCaughtUp(1, 110, 99)).isFalse();
    assertThat(isCaughtUp(1, 120, 100)).isTrue();
    assertThat(isCaughtUp(1, 130, 101)).as("later commands are charged").isTrue();
    assertThat(isCaughtUp(2, 130, 101)).as("in a new epoch").isFalse();
    assertThat(isCaughtUp(3, 130, 130)).isTrue();
  }
}
