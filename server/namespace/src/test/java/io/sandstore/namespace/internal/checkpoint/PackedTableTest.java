package io.sandstore.namespace.internal.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.HeapTable;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PackedTableTest {
  private static final List<String> NAMES = List.of("", "é", "n".repeat(40), "n".repeat(41));

  private final Random random = new Random(1);
  private final FrozenMap<Saved.Key, Object> model = new FrozenMap<>(Weights::saved);
  private final HeapTable<Saved.Key, Object> table =
      (HeapTable<Saved.Key, Object>) HeapTables.create().saved();

  private Saved.Key key() {
    String name = NAMES.get(random.nextInt(NAMES.size()));
    return new Saved.Key(
        random.nextInt(100), Saved.Kind.XATTR, name, random.nextInt(2), random.nextInt(2));
  }

  private void change(int times, int putPercent) {
    for (int i = 0; i < times; i++) {
      Saved.Key key = key();
      if (random.nextInt(100) < putPercent) {
        ByteString value = ByteString.copyFromUtf8("v".repeat(random.nextInt(200)));
        table.put(key, value);
        model.put(key, value);
      } else {
        assertThat(table.remove(key)).isEqualTo(model.remove(key));
      }
      Saved.Key to = key();
      assertThat(table.first(key, to)).isEqualTo(model.first(key, to));
      assertThat(table.last(key, to)).isEqualTo(model.last(key, to));
    }
  }

  @Test
  void agreesWithASortedMapWhileItGrowsAndShrinksDuringACheckpoint() {
    for (int round = 0; round < Integer.getInteger("packed.rounds", 3); round++) {
      change(2000, 90);
      var expected = Table.head(model.all(), Integer.MAX_VALUE);
      assertThat(Table.head(table.all(), Integer.MAX_VALUE)).isEqualTo(expected);
      assertThat(table.liveBytes()).isPositive().isLessThan(model.liveBytes());
      table.freeze();
      List<Map.Entry<Saved.Key, Object>> frozen = new ArrayList<>();
      while (frozen.addAll(table.nextSlice(50))) {
        change(100, 10);
      }
      assertThat(frozen).isEqualTo(expected);
    }
    model.all().keySet().forEach(table::remove);
    assertThat(table.size()).isZero();
    assertThat(table.bytes()).isZero();
  }
}
