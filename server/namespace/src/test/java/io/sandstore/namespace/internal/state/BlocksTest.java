package io.sandstore.namespace.internal.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.block.HolderMask;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.checkpoint.HeapTables;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class BlocksTest {
  private static final Configuration FIVE =
      Configurations.founders(
          LongStream.rangeClosed(1, 5)
              .mapToObj(id -> Member.newBuilder().setId(id).setName("n" + id).build())
              .toList());

  private final Blocks blocks = new Blocks(HeapTables.create(), new HolderMask());

  BlocksTest() {
    configure(FIVE);
  }

  private void configure(Configuration members) {
    blocks.configure(members, FeatureLevel.newest());
  }

  private void markFirstOut() {
    configure(FIVE.toBuilder().setMembers(0, FIVE.getMembers(0).toBuilder().setOut(true)).build());
  }

  private long add(long where) {
    long id = blocks.allocate(1);
    blocks.add(id, 10, where);
    return id;
  }

  @Test
  void staleAndCompetingMovesChangeNothing() {
    long id = add(0b111);
    assertThat(blocks.moveHolder(1, 4, List.of(id, id, 99L))).containsExactly(id);
    assertThat(blocks.moveHolder(1, 5, List.of(id))).isEmpty();
    assertThat(blocks.moveHolder(2, 4, List.of(id))).isEmpty();
    assertThatThrownBy(() -> blocks.moveHolder(2, 6, List.of(id))).isInstanceOf(Refused.class);
    markFirstOut();
    assertThatThrownBy(() -> blocks.moveHolder(2, 1, List.of(id)))
        .hasMessageContaining("it is out");
    assertThat(blocks.census().byWhere()).containsOnlyKeys(0b1110L);
  }

  @Test
  void lossIsRecordedOnlyForTheCheckedHoldersAndANewHolderUndoesIt() {
    long lost = add(0b011);
    long repaired = add(0b111);
    assertThat(blocks.recordLoss(0b011, List.of(lost, lost, repaired, 99L))).isOne();
    assertThat(blocks.recordLoss(0, List.of(lost))).isZero();
    assertThat(blocks.census().lost().blocks()).isOne();
    assertThat(blocks.census().storedBytes()).isEqualTo(10);
    assertThat(blocks.census().heldBy(FIVE.getMembers(0)).blocks()).isOne();

    blocks.addHolder(5, List.of(lost));
    assertThat(blocks.census().lost().blocks()).isZero();
    assertThat(blocks.underReplicatedCount()).isOne();
  }

  @Test
  void copiesOnAnOutMemberStayRecordedButDoNotCount() {
    add(0b111);
    add(0b1111);
    long pair = add(0b11);
    markFirstOut();
    assertThat(blocks.census().heldBy(FIVE.getMembers(0)).bytes()).isEqualTo(30);
    assertThat(blocks.census().lastCopies(FIVE.getMembers(1)).blocks()).isOne();
    assertThat(blocks.underReplicatedPage(0, 9).blocks()).containsExactly(1L, pair);
    configure(FIVE);
    assertThat(blocks.underReplicatedPage(0, 9).blocks()).containsExactly(pair);
    blocks.release(pair);
    assertThat(blocks.underReplicatedCount()).isZero();
  }

  @Test
  void aRemovalRewritesNoRowAndAReusedSlotInheritsNoBlock() {
    long id = add(0b111);
    configure(Configurations.without(FIVE, 1));
    assertThat(blocks.require(id).where()).isEqualTo(0b111);
    assertThat(blocks.where(blocks.require(id))).isEqualTo(0b110);
    configure(FIVE.toBuilder().setMembers(0, FIVE.getMembers(0).toBuilder().setId(6)).build());
    assertThat(blocks.require(id).where()).isEqualTo(0b110);
    assertThat(blocks.underReplicatedCount()).isOne();
  }

  @Test
  void belowLevelTenARemovalRewritesTheRows() {
    long id = add(0b111);
    blocks.configure(Configurations.without(FIVE, 1), FeatureLevel.POSIX);
    assertThat(blocks.require(id).where()).isEqualTo(0b110);
  }

  @Test
  void moreUnderReplicatedBlocksThanTheCacheHoldsAreAllFound() {
    IntStream.range(0, UnderReplicatedCache.SCAN_ROWS).forEach(_ -> add(0b1110));
    IntStream.rangeClosed(0, UnderReplicatedCache.BLOCKS_MAX).forEach(_ -> add(0b111));
    markFirstOut();
    assertThat(countByPages()).isEqualTo(UnderReplicatedCache.BLOCKS_MAX + 1);
    assertThat(blocks.underReplicatedPage(0, 9).blocks()).as("from the table").isEmpty();
    blocks.addHolder(5, List.of(5000L));
    assertThat(countByPages()).isEqualTo(UnderReplicatedCache.BLOCKS_MAX);
    assertThat(blocks.underReplicatedPage(0, 9).blocks()).as("from the cache").hasSize(9);
  }

  private int countByPages() {
    int count = 0;
    long at = 0;
    do {
      Catalog.Page page = blocks.underReplicatedPage(at, 256);
      count += page.blocks().size();
      at = page.next();
    } while (at != 0);
    return count;
  }
}
