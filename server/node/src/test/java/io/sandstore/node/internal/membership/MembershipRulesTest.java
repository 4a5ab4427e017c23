package io.sandstore.node.internal.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.node.internal.peer.AddressBook;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Join;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The pure rules for joining, voting and draining, and their bounds. */
class MembershipRulesTest {

  /** Returns one member per letter, which is its zone. Ids start at 1; the first three vote. */
  private static Configuration cluster(String zones) {
    List<Member> members = new ArrayList<>();
    for (int id = 1; id <= zones.length(); id++) {
      members.add(
          Member.newBuilder()
              .setId(id)
              .setName("n" + id)
              .setZone(zones.substring(id - 1, id))
              .setLearner(id > 3)
              .setStorage(id > 3)
              .build());
    }
    return VoterRules.pinned(Configurations.founders(members));
  }

  private static MemberControl.Roster roster(Configuration members, Long... silent) {
    Map<Long, MemberControl.Contact> contacts = new HashMap<>();
    for (Member member : members.getMembersList()) {
      boolean alive = !List.of(silent).contains(member.getId());
      contacts.put(
          member.getId(),
          new MemberControl.Contact(Duration.ofMinutes(alive ? 0 : 10), alive, alive));
    }
    return new MemberControl.Roster(members, 1, contacts);
  }

  private static Join.Builder join(String name, long id) {
    return Join.newBuilder().setName(name).setMemberId(id);
  }

  private static Configuration drain(Configuration members, List<String> names)
      throws PosixException {
    return DrainRules.apply(
        members,
        ChangeMembers.newBuilder()
            .setAction(ChangeMembers.Action.DRAIN)
            .addAllNames(names)
            .build());
  }

  private static List<Member> voters(Configuration members) {
    return members.getMembersList().stream().filter(member -> !member.getLearner()).toList();
  }

  private static long zones(List<Member> members) {
    return members.stream().map(Member::getZone).distinct().count();
  }

  @Test
  void votersConvergeToTheWidestSpreadAndNeverDropBelowThree() {
    Random random = new Random(1);
    for (int round = 0; round < 500; round++) {
      String zones =
          random
              .ints(4L + random.nextInt(6), 0, 4)
              .mapToObj(Integer::toString)
              .collect(Collectors.joining());
      Configuration.Builder start =
          cluster(zones).toBuilder().setVoters(random.nextBoolean() ? 3 : 5);
      for (int i = random.nextInt(zones.length() - 2); i > 0; i--) {
        start.getMembersBuilder(random.nextInt(zones.length())).setDraining(true);
      }
      Configuration members = start.build();
      for (int step = 0; VoterRules.next(roster(members)).isPresent(); step++) {
        members =
            Configurations.with(
                members, VoterRules.next(roster(members)).orElseThrow().toBuilder());
        assertThat(voters(members)).hasSizeBetween(3, 6);
        assertThat(step).isLessThan(20);
      }
      List<Member> active =
          members.getMembersList().stream().filter(Configurations::isActive).toList();
      assertThat(voters(members))
          .isSubsetOf(active)
          .hasSize(Math.min(members.getVoters(), active.size() < 5 ? 3 : 5));
      assertThat(zones(voters(members))).isEqualTo(Math.min(voters(members).size(), zones(active)));
    }
  }

  @Test
  void voterIsNotDemotedIfTheOthersWouldLackAQuorum() throws PosixException {
    Configuration five =
        drain(
            VoterRules.bootstrap(
                Configurations.founders(
                    cluster("aaaaa").getMembersList().stream()
                        .map(member -> member.toBuilder().clearLearner().clearStorage().build())
                        .toList())),
            List.of("n2"));
    assertThat(VoterRules.next(roster(five, 4L, 5L))).map(Member::getName).contains("n5");
    assertThat(VoterRules.next(roster(five, 5L))).map(Member::getName).contains("n2");
  }

  @Test
  void unresponsiveMemberIsNotPromoted() throws PosixException {
    assertThat(VoterRules.next(roster(drain(cluster("aaaa"), List.of("n2")), 4L))).isEmpty();
  }

  @Test
  void markingOutHonorsTheDelayAndLeavesThreeActiveMembers() {
    MemberControl.Roster roster = roster(cluster("aaaa"), 3L, 4L);
    assertThat(DrainRules.marked(roster, Duration.ofMinutes(10), 3).getMembersList())
        .filteredOn(Member::getOut)
        .hasSize(1);
    assertThat(DrainRules.marked(roster, Duration.ofSeconds(601), 3)).isEqualTo(roster.members());
    assertThat(DrainRules.marked(roster, Duration.ZERO, 3)).isEqualTo(roster.members());
  }

  @Test
  void slotIsNotReusedWhileAMaskHasItsBit() throws PosixException {
    MemberControl.Roster roster = roster(cluster("aaa").toBuilder().setNextSlot(63).build());
    Join join = join("new", 99).build();
    assertThat(JoinRules.admit(roster, join, (1L << 63) | 0b11000).getMembers(3).getSlot())
        .isEqualTo(5);
    assertThatThrownBy(() -> JoinRules.admit(roster, join, -1)).hasMessageContaining("slots");
  }

  @Test
  void fullClusterAdmitsOnlySuccessors() throws PosixException {
    Configuration full =
        JoinRules.admit(
            roster(cluster("a".repeat(JoinRules.MEMBERS_MAX - 1))), join("last", 98).build(), 0);
    assertThatThrownBy(() -> JoinRules.admit(roster(full), join("new", 99).build(), 0))
        .hasMessageContaining("at most 60");
    assertThatThrownBy(() -> JoinRules.admit(roster(full), join("n5", 99).build(), 0))
        .hasMessageContaining("still running");
    assertThat(JoinRules.admit(roster(full, 5L), join("n5", 99).build(), 0).getMembersList())
        .extracting(Member::getId)
        .contains(99L)
        .doesNotContain(5L);
  }

  @Test
  void formerIdentityCannotJoinOrDisplaceItsSuccessor() {
    Configuration four = cluster("aaaa");
    MemberControl.Roster roster = roster(DrainRules.removed(four, four.getMembers(3)), 3L);
    for (Join.Builder join :
        List.of(join("n4", 4), join("n3", 99).setUpdate(true), join("other", 2))) {
      assertThatThrownBy(() -> JoinRules.admit(roster, join.build(), 0))
          .hasMessageContaining("new identity");
    }
  }

  @Test
  void onlyTheLatestRemovalsAreRecorded() {
    Configuration members = cluster("aaa");
    for (int i = 0; i <= DrainRules.REMOVED_MAX; i++) {
      members = DrainRules.removed(members, Member.newBuilder().setId(100L + i).build());
    }
    assertThat(members.getRemovedList())
        .extracting(Member::getId)
        .hasSize(DrainRules.REMOVED_MAX)
        .startsWith(101L);
  }

  @Test
  void drainNeedsSpaceOnTheRemainingNodes() throws PosixException {
    Configuration before = cluster("aaaa");
    Configuration after = drain(before, List.of("n4"));
    List<NodeStatus> responses =
        before.getMembersList().stream()
            .map(
                member ->
                    NodeStatus.newBuilder()
                        .setMemberId(member.getId())
                        .setDiskAvailableBytes(member.getId() == 1 ? 300 : 9000)
                        .build())
            .toList();
    IntFunction<DrainCheck> holding =
        bytes ->
            new DrainCheck(
                responses,
                new BlockCensus(
                    Map.of(0b1000L, BlockUsage.of(bytes)),
                    BlockUsage.NONE,
                    _ -> List.of(before.getMembers(3))));
    holding.apply(300).verify(before, after, 3);
    assertThatThrownBy(() -> holding.apply(301).verify(before, after, 3))
        .hasMessageContaining("301 bytes are stored");
  }

  @Test
  void drainOfCompressedBlocksNeedsOnlyTheSpaceThatTheyTake() throws PosixException {
    Configuration before = cluster("aaaa");
    Configuration after = drain(before, List.of("n4"));
    BlockCensus census =
        new BlockCensus(
            Map.of(0b1000L, BlockUsage.of(1200)),
            BlockUsage.NONE,
            _ -> List.of(before.getMembers(3)));
    IntFunction<DrainCheck> using =
        bytes ->
            new DrainCheck(
                before.getMembersList().stream()
                    .map(
                        member ->
                            NodeStatus.newBuilder()
                                .setMemberId(member.getId())
                                .setDiskTotalBytes(1000)
                                .setDiskFreeBytes(1000 - bytes)
                                .setDiskAvailableBytes(300)
                                .build())
                    .toList(),
                census);
    using.apply(300).verify(before, after, 3);
    assertThatThrownBy(() -> using.apply(600).verify(before, after, 3))
        .hasMessageContaining("600 bytes are stored");
  }

  @Test
  void requestsAreCheckedAtTheirBounds() throws PosixException {
    Configuration members = cluster("aaaaa");
    assertThat(drain(members, Collections.nCopies(64, "n4")).getMembers(3).getDraining()).isTrue();
    assertThatThrownBy(() -> drain(members, Collections.nCopies(65, "n4")))
        .hasMessageContaining("not 65");
    assertThatThrownBy(() -> drain(members, List.of())).hasMessageContaining("not 0");
    assertThatThrownBy(
            () ->
                DrainRules.apply(
                    members,
                    ChangeMembers.newBuilder()
                        .setAction(ChangeMembers.Action.SET_VOTERS)
                        .setVoters(4)
                        .build()))
        .hasMessageContaining("3 or 5");
    assertThatThrownBy(
            () ->
                DrainRules.apply(
                    members, ChangeMembers.newBuilder().setActionValue(99).addNames("n4").build()))
        .hasMessageContaining("action 99");
    JoinRules.check(join("n".repeat(253), 9).build());
    for (Member.Builder bad :
        List.of(
            Member.newBuilder().setZone("z".repeat(254)),
            Member.newBuilder().setHost("a\nb"),
            Member.newBuilder().setAddress("no port"),
            Member.newBuilder().setWeight(-1))) {
      assertThatThrownBy(() -> JoinRules.check(join("n", 9).setDescription(bad).build()))
          .hasMessageContaining("invalid");
    }
  }

  @Test
  void settingsHaveDefaultsUnitsAndBounds() {
    assertThat(MemberSettings.of(NodeConfig.values(Map.of()))).isEqualTo(MemberSettings.STANDARD);
    assertThat(MemberSettings.of(Map.of("SANDSTORE_WEIGHT_MB", "2GiB")).weight()).isEqualTo(2048);
    assertThatThrownBy(() -> MemberSettings.of(Map.of("SANDSTORE_ZONE", "z".repeat(254))))
        .hasMessageContaining("SANDSTORE_ZONE");
    assertThatThrownBy(() -> MemberSettings.of(Map.of("SANDSTORE_OUT_AFTER_S", "-1")))
        .hasMessageContaining("SANDSTORE_OUT_AFTER_S");
  }

  @Test
  void announcedAddressesAreBoundedAndYieldToANewConfiguration() {
    Configuration.Builder members = cluster("aaa").toBuilder();
    AddressBook book = new AddressBook(() -> Map.of("n1", "listed:1"), members::build);
    book.announce("n1", "announced:1");
    book.announce("n2", "announced:2");
    assertThat(book.addresses()).isEqualTo(Map.of("n1", "listed:1", "n2", "announced:2"));
    members.getMembersBuilder(1).setAddress("moved:2");
    assertThat(book.address("n2")).isEqualTo("moved:2");
    for (int i = 0; i <= AddressBook.ANNOUNCED_MAX; i++) {
      book.announce("x" + i, "x:1");
    }
    assertThat(book.address("x0")).isEmpty();
    assertThat(book.address("x1")).isEqualTo("x:1");
  }
}
