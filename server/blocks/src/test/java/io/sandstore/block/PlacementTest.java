package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class PlacementTest {

  private static Configuration members(int count) {
    return Configurations.founders(
        LongStream.rangeClosed(1, count)
            .mapToObj(i -> Member.newBuilder().setId(i * 7919).setName("n" + i).build())
            .toList());
  }

  @Test
  void blocksAreSpreadOverAllMembersAndNotTheFirstThree() {
    Map<String, Integer> counts = new HashMap<>();
    for (long block = 1; block <= 10_000; block++) {
      List<Member> holders = Placement.DEFAULT.of(block, members(5));
      assertThat(holders).hasSize(3).doesNotHaveDuplicates();
      holders.forEach(member -> counts.merge(member.getName(), 1, Integer::sum));
    }
    assertThat(counts).hasSize(5);
    assertThat(counts.values()).allMatch(count -> count > 5_500 && count < 6_500);
  }

  @Test
  void aMemberThatGoesMovesOnlyItsOwnBlocks() {
    Configuration five = members(5);
    Configuration four = five.toBuilder().removeMembers(2).build();
    for (long block = 1; block <= 1000; block++) {
      List<Member> before = Placement.DEFAULT.of(block, five);
      List<Member> after = Placement.DEFAULT.of(block, four);
      long kept = before.stream().filter(after::contains).count();
      assertThat(kept).isEqualTo(before.contains(five.getMembers(2)) ? 2 : 3);
    }
  }

  @Test
  void fewerReplicasFillMembersEvenly() {
    for (int replicas = 1; replicas <= 2; replicas++) {
      Map<String, Integer> counts = new HashMap<>();
      for (long block = 30; block < 60; block++) {
        new Placement(replicas, true)
            .of(block, members(3))
            .forEach(member -> counts.merge(member.getName(), 1, Integer::sum));
      }
      assertThat(counts.values()).hasSize(3).containsOnly(10 * replicas);
    }
  }

  @Test
  void everyThirdBlockDoesNotLandOnOneMember() {
    Map<Member, Integer> counts = new HashMap<>();
    for (long block = 3; block <= 9000; block += 3) {
      counts.merge(new Placement(1, true).of(block, members(3)).getFirst(), 1, Integer::sum);
    }
    assertThat(counts.values()).allMatch(count -> count > 900 && count < 1100);
  }

  @Test
  void candidatesAreWhatIsMissing() {
    Configuration five = members(5);
    assertThat(Placement.DEFAULT.candidates(1, 0b111, five)).isEmpty();
    assertThat(Placement.DEFAULT.candidates(1, 0b001, five))
        .hasSize(2)
        .noneMatch(m -> m.getSlot() == 0);
    assertThat(Placement.DEFAULT.candidates(1, 0b11, members(2))).isEmpty();
  }
}
