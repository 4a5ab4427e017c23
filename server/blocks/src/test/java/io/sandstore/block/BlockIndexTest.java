package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class BlockIndexTest {

  @Test
  void heapUsageFollowsTheDensityOfIds() {
    BlockIndex index = new BlockIndex();
    LongStream.range(0, 1024).forEach(id -> index.put(id, 1));
    assertThat(index.bytes()).isBetween(8L * 1024, 9L * 1024);
    LongStream.range(0, 1024).forEach(index::remove);
    assertThat(index.bytes()).isZero();
    LongStream.range(0, 10).forEach(id -> index.put(1000 * id, 1));
    assertThat(index.bytes()).isEqualTo(1200);
  }

  @Test
  void behavesLikeASortedMapWhilePagesGrowAndShrink() {
    Random random = new Random(1);
    BlockIndex index = new BlockIndex();
    TreeMap<Long, Long> model = new TreeMap<>();
    for (int putPercent : List.of(50, 100, 10, 0, 70)) {
      for (long number = 1; number < 6000; number++) {
        long id =
            random.nextInt(10) == 0 ? Long.MAX_VALUE - random.nextInt(3) : random.nextInt(600);
        boolean puts = random.nextInt(100) < putPercent;
        assertThat(index.get(id)).isEqualTo(model.getOrDefault(id, BlockIndex.NONE));
        Long before = puts ? model.put(id, number) : model.remove(id);
        assertThat(puts ? index.put(id, number) : index.remove(id))
            .isEqualTo(before == null ? BlockIndex.NONE : before);
      }
      Map<Long, Long> visited = new LinkedHashMap<>();
      for (OptionalLong at = OptionalLong.of(70); at.isPresent(); ) {
        int before = visited.size();
        at = index.visit(at.getAsLong(), 550, 7, visited::put);
        assertThat(visited.size() - before).isLessThanOrEqualTo(7);
      }
      assertThat(visited).containsExactlyEntriesOf(model.subMap(70L, 551L));
      assertThat(index.count()).isEqualTo(model.size());
      assertThat(index.shard(255))
          .isEqualTo(model.keySet().stream().filter(id -> id % 256 == 255).toList());
    }
  }
}
