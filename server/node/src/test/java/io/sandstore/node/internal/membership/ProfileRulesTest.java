package io.sandstore.node.internal.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.ConversionStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProfileRulesTest {

  private static final long MIB = 1 << 20;
  private static final long STATE_BYTES = 100 * MIB;

  /** Three segments, the metadata and one compaction. */
  private static final long NEEDED = 3 * 256 * MIB + STATE_BYTES + 64 * MIB;

  private static final Configuration MEMBERS =
      Configuration.newBuilder()
          .addMembers(Member.newBuilder().setId(1).setName("n1"))
          .addMembers(Member.newBuilder().setId(2).setName("n2"))
          .build();

  private final List<NodeStatus.Builder> nodes = new ArrayList<>(List.of(node(1), node(2)));
  private Configuration members = MEMBERS;
  private boolean memoryAdded;

  private static NodeStatus.Builder node(int id) {
    return NodeStatus.newBuilder()
        .setName("n" + id)
        .setMemberId(id)
        .setDiskTotalBytes(20_000 * MIB)
        .setDiskAvailableBytes(NEEDED)
        .setConversion(
            ConversionStatus.newBuilder()
                .setStateBytes(STATE_BYTES)
                .setSpareMemoryBytes(ProfileRules.SPARE_MEMORY_BYTES));
  }

  private Configuration change(String from, Profile to) throws PosixException {
    return change(Profile.named(from), to);
  }

  private Configuration change(Profile from, Profile to) throws PosixException {
    ChangeMembers request =
        ChangeMembers.newBuilder()
            .setProfile(to.name())
            .setProfileParts(to.line())
            .setMemoryAdded(memoryAdded)
            .build();
    List<NodeStatus> all = nodes.stream().map(NodeStatus.Builder::build).toList();
    return new ProfileRules(from, all).apply(members, request);
  }

  private Configuration change(String from, String to) throws PosixException {
    return change(from, Profile.named(to));
  }

  @Test
  void changeIsRecordedOnceAndCanBeRepeatedWhileANodeIsDown() throws PosixException {
    assertThat(change("large", "large")).isEqualTo(MEMBERS);
    members = change("raft", "large");
    assertThat(members.getTargetProfile()).isEqualTo(Profile.named("large").id());
    nodes.removeLast();
    assertThat(change("raft", "large")).isEqualTo(members);
    assertThat(change("large", "large")).isEqualTo(members);
    assertThatThrownBy(() -> change("raft", Profile.of("mine", Profile.named("large").line())))
        .hasMessageContaining("only once");
  }

  @ParameterizedTest
  @CsvSource({
    "raft, flash, the only conversion",
    "large, raft, the only conversion",
    "raft, chain, the only conversion",
    "chain, large, keeps 'log'",
    "raft-r1, large, keeps 'replicas'",
    "read, large, keeps 'reads'"
  })
  void otherChangesAreRejected(String from, String to, String message) {
    assertThatThrownBy(() -> change(from, to)).hasMessageContaining(message);
  }

  @Test
  void needsEveryMember() {
    nodes.removeLast();
    assertThatThrownBy(() -> change("raft", "large")).hasMessageContaining("n2 is down");
  }

  @Test
  void needsMemoryOnEveryNodeUnlessTheRestartAddsIt() throws PosixException {
    nodes.getLast().getConversionBuilder().setSpareMemoryBytes(ProfileRules.SPARE_MEMORY_BYTES - 1);
    assertThatThrownBy(() -> change("raft", "large")).hasMessageContaining("n2 has 467 MiB");
    memoryAdded = true;
    assertThat(change("raft", "large").getTargetProfile()).isNotEmpty();
  }

  @Test
  void needsDiskSpaceForEachNodeThatSharesADisk() throws PosixException {
    nodes.getLast().setDiskAvailableBytes(NEEDED - 1);
    assertThatThrownBy(() -> change("raft", "large")).hasMessageContaining("the disk of n2 has");
    nodes.forEach(node -> node.setDiskId("shared").setDiskAvailableBytes(2 * NEEDED - 1));
    assertThatThrownBy(() -> change("raft", "large")).hasMessageContaining("of n1 and n2");
    assertThat(change("flash", "large").getTargetProfile()).as("has its segments").isNotEmpty();
  }

  @Test
  void conversionMustKeepTheCodec() {
    Profile encoded = Profile.of("mine", "log:raft,blocks:files,codec:zstd");
    assertThatThrownBy(() -> change(encoded, Profile.named("large")))
        .hasMessageContaining("keeps 'codec'");
  }

  @Test
  void mediumCannotBeConvertedBecauseSegmentsWouldLackItsBlocks() {
    Profile raft = Profile.named("raft");
    List<Profile.Part> parts = new ArrayList<>(raft.parts());
    parts.replaceAll(p -> p.key().equals("blocks") ? new Profile.Part("blocks", "tape", "") : p);
    Profile tape =
        (Profile)
            Proxy.newProxyInstance(
                Profile.class.getClassLoader(),
                new Class<?>[] {Profile.class},
                (_, method, arguments) ->
                    method.getName().equals("parts") ? parts : method.invoke(raft, arguments));
    assertThatThrownBy(() -> change(tape, Profile.named("large")))
        .hasMessageContaining("the medium tape cannot be converted");
  }
}
