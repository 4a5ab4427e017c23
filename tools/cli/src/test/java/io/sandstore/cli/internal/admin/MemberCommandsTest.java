package io.sandstore.cli.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.CommandLines;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.control.MemberView;
import io.sandstore.control.StatusJson;
import io.sandstore.health.internal.Health;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MemberCommandsTest {

  /** The fifth member is being removed. */
  private static ClusterStatus.Builder cluster(int members, int responding) {
    NodeStatus.Builder node =
        NodeStatus.newBuilder()
            .setPrimary("s-0")
            .setVotersWanted(3)
            .setDiskTotalBytes(100)
            .setDiskFreeBytes(75);
    for (int i = 0; i < members; i++) {
      Member member =
          Member.newBuilder()
              .setName("s-" + i)
              .setZone("east")
              .setLearner(i > 2)
              .setStorage(i > 2)
              .setDraining(i == 4)
              .setLeaving(i == 4)
              .build();
      node.addMembers(member)
          .addMemberStatusesBuilder()
          .setMember(member)
          .setBytes(2048)
          .setBytesToMove(i == 4 ? 2048 : 0);
    }
    ClusterStatus.Builder all = ClusterStatus.newBuilder();
    for (int i = 0; i < members; i++) {
      ClusterStatus.Entry.Builder entry =
          all.addNodesBuilder().setName("s-" + i).setAddress("127.0.0.1:" + (i + 1));
      if (i < responding) {
        entry.setStatus(node.setName("s-" + i));
      }
    }
    return all;
  }

  private static String health(ClusterStatus status) {
    return String.join("\n", StatusCommand.healthLines(Health.of(status)));
  }

  private static MemberView view(int members) {
    return new MemberView(cluster(members, members).build());
  }

  @Test
  void planRemovesTheHighestNumbersAndCancelsOtherRemovals() throws Exception {
    ScalePlan plan = ScalePlan.of(view(11), 9, null);
    assertThat(plan.surplus()).containsExactlyInAnyOrder("s-9", "s-10");
    assertThat(plan.reinstated()).containsExactly("s-4");
  }

  @Test
  void sizesAreCheckedAtTheirBounds() throws Exception {
    assertThat(ScalePlan.of(view(3), 32, 5).kept()).hasSize(32);
    assertThat(ScalePlan.of(view(1), 1, null).surplus()).isEmpty();
    assertThatThrownBy(() -> ScalePlan.of(view(3), 33, null)).hasMessageContaining("3 to 32");
    assertThatThrownBy(() -> ScalePlan.of(view(3), 2, null)).hasMessageContaining("3 to 32");
    assertThatThrownBy(() -> ScalePlan.of(view(3), 5, 4)).hasMessageContaining("3 or 5");
    assertThatThrownBy(() -> ScalePlan.of(view(3), 4, 5)).hasMessageContaining("as many nodes");
  }

  @Test
  void fixedMembershipCannotBeScaled() {
    ClusterStatus.Builder fixed = cluster(3, 1);
    fixed.getNodesBuilder(0).getStatusBuilder().setVotersWanted(0);
    assertThatThrownBy(() -> ScalePlan.of(new MemberView(fixed.build()), 5, null))
        .hasMessageContaining("members are fixed");
  }

  @Test
  void statusDescribesMembersThatDoNotRespond() throws Exception {
    ClusterStatus status = cluster(5, 3).build();
    assertThat(String.join("\n", MemberTable.lines(new MemberView(status))).replaceAll(" +", " "))
        .contains(
            "s-0 voter active east - 25% 2.0 KiB 0 B",
            "s-4 storage draining east - - 2.0 KiB 2.0 KiB");
    assertThat(health(status)).contains("--replicas=5", "node remove s-3 s-4");
    assertThat(
            new ObjectMapper().readTree(StatusJson.pretty(status)).at("/4/member/state").asText())
        .isEqualTo("draining");
  }

  @Test
  void disksOfRemovedNodesMustBeKeptOnlyWhileDataIsLost() {
    ClusterStatus.Builder status = cluster(3, 3);
    assertThat(MembershipProgress.lossWarning(view(3), List.of("s-3"))).isEmpty();
    status.getNodesBuilder(0).getStatusBuilder().setLostBlocks(2);
    MemberView lost = new MemberView(status.build());
    assertThat(MembershipProgress.lossWarning(lost, List.of())).isEmpty();
    assertThat(MembershipProgress.lossWarning(lost, List.of("s-3")).orElseThrow())
        .contains("2 block(s)", "s-3", "keep their data");
  }

  @Test
  void advisedReplicasCoverTheHighestOrdinal() {
    ClusterStatus.Builder status = cluster(5, 1);
    status.getNodesBuilder(0).getStatusBuilder().removeMembers(3);
    assertThat(health(status.build())).contains("--replicas=5");
  }

  @Test
  void removalIsNotAdvisedWhileBlocksAreUnavailable() {
    ClusterStatus status = cluster(9, 3).setUnavailableBlocks(7).build();
    assertThat(health(status)).contains("7 blocks", "--replicas=9").doesNotContain("node remove");
    assertThat(StatusCommand.exitCode(status)).isEqualTo(ExitCode.DEGRADED);
  }

  @Test
  void addedNodeInheritsSettingsAndOverwritesNothing(@TempDir Path directory) throws Exception {
    assertThat(
            CommandLines.of(new String[] {"prepare"})
                .execute(
                    "prepare",
                    directory.toString(),
                    "s-0=127.0.0.1:1",
                    "--heap=1GiB",
                    "--no-context"))
        .isZero();
    Path file = add(directory, "new=127.0.0.1:2", "west").resolve("node.env");
    assertThat(file)
        .content()
        .contains("HEAP=1024MiB\n", "ZONE=west\n", "MEMBERS=s-0=127.0.0.1:1\n");
    Files.writeString(file, "# edited\n", StandardOpenOption.APPEND);
    add(directory, "new=127.0.0.1:2", "west");
    assertThatThrownBy(() -> add(directory, "new=127.0.0.1:3", ""))
        .hasMessageContaining("other settings");
    assertThatThrownBy(() -> add(directory, "other=127.0.0.1:1", ""))
        .hasMessageContaining("already has");
    assertThatThrownBy(() -> add(directory, "other=127.0.0.1:3", "a\nb"))
        .hasMessageContaining("ZONE");
    assertThat(file).content().endsWith("# edited\n");
    assertThat(directory.resolve("other")).doesNotExist();
  }

  private static Path add(Path directory, String machine, String zone) throws IOException {
    return new JoiningNode(directory, PrepareCommand.Machine.parse(machine), zone)
        .write(view(1), Optional.of(directory.resolve("admin")));
  }
}
