package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.sandstore.replication.Catalog;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TopologyTest {
  private static Topology topology(int size, UnaryOperator<Member.Builder> each) {
    Configuration.Builder members = Configuration.newBuilder();
    for (int i = 0; i < size; i++) {
      members.addMembers(
          each.apply(Member.newBuilder().setId(i + 1L).setSlot(i).setName("sandstore-" + i)));
    }
    return new Topology(members.build(), 3);
  }

  @Test
  void anyTwoGibibytesFillNineMembersWithinFifteenPercent() {
    Topology nine = topology(9, member -> member);
    for (long first = 1; first < 100_000; first += 1000) {
      int[] held = new int[9];
      for (long block = first; block < first + 512; block++) {
        nine.members(nine.additions(nine.byWeight(block), 0, 0))
            .forEach(member -> held[member.getSlot()]++);
      }
      assertThat(IntStream.of(held))
          .allSatisfy(blocks -> assertThat(blocks).isCloseTo(171, withinPercentage(15)));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void sharesFollowWeights(int zones) {
    Topology mixed =
        topology(
            9,
            member ->
                member
                    .setZone("z" + member.getSlot() % zones)
                    .setWeight(1L + member.getSlot() / 3));
    for (Member member : mixed.members(mixed.all)) {
      assertThat(mixed.share(member))
          .isCloseTo((double) member.getWeight() / 18, withinPercentage(10));
    }
  }

  @Test
  void replicasSpanAllZonesAndThenHostsUpToTheLastSlot() {
    Topology full =
        topology(
            64,
            member ->
                member.setZone("z" + member.getSlot() % 2).setHost("h" + member.getSlot() % 4));
    long used = 0;
    for (long block = 1; block < 500; block++) {
      long where = full.additions(full.byWeight(block), 0, 0);
      used |= where;
      assertThat(full.members(where)).extracting(Member::getZone).contains("z0", "z1");
      assertThat(full.members(where))
          .extracting(Member::getHost)
          .hasSize(3)
          .doesNotHaveDuplicates();
    }
    assertThat(used).isEqualTo(-1);
  }

  @Test
  void membersOnOneHostStillGetThreeReplicas() {
    Topology five = topology(5, member -> member.setHost("h"));
    assertThat(Long.bitCount(five.additions(five.byWeight(1), 0, 0))).isEqualTo(3);
  }

  @Test
  void movesInAnyOrderEndWithoutReturningOrReducingTheSpread() {
    Random random = new Random(1);
    for (long block = 1; block < 3000; block++) {
      int zones = 1 + random.nextInt(4);
      Topology topology =
          topology(
              9,
              member ->
                  member
                      .setZone("z" + random.nextInt(zones))
                      .setHost("h" + random.nextInt(3))
                      .setStorage(member.getSlot() > 4)
                      .setDraining(member.getSlot() % 3 != 0 && random.nextInt(4) == 0));
      long where =
          random
              .ints(0, 9)
              .distinct()
              .limit(3L + random.nextInt(3))
              .mapToLong(slot -> 1L << slot)
              .sum();
      int length = random.nextBoolean() ? 1 : 1 << 20;
      long unavailable = random.nextBoolean() ? 0 : 1L << random.nextInt(9);
      long visited = where;
      Ranking ranking = new Ranking(topology.drawn(block), random.nextBoolean());
      for (List<MovePlan.Move> moves;
          !(moves =
                  MovePlan.of(topology, ranking, new Catalog.Row(block, length, where), unavailable)
                      .stream()
                      .filter(move -> move.target() != unavailable)
                      .toList())
              .isEmpty(); ) {
        MovePlan.Move move = moves.get(random.nextInt(moves.size()));
        boolean placed = !MovePlan.isMisplaced(topology, where, length == 1);
        assertThat(move.target() & visited & ~where).as("block %d returns", block).isZero();
        where = (where & ~move.sources()) | move.target();
        visited |= where;
        assertThat(Long.bitCount(where)).isGreaterThanOrEqualTo(3);
        assertThat(placed && MovePlan.isMisplaced(topology, where, length == 1)).isFalse();
      }
      assertThat(unavailable == 0 && MovePlan.isMisplaced(topology, where, length == 1)).isFalse();
    }
  }
}
