package io.sandstore.collection.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LruMapTest {
  private static List<Integer> keys(LruMap<Integer, String> map) {
    return IntStream.range(0, 9).boxed().filter(map::contains).toList();
  }

  @Test
  void leastRecentlyUsedEntryIsDropped() {
    LruMap<Integer, String> map = new LruMap<>(3);
    List.of(1, 2, 3).forEach(key -> map.put(key, "old"));
    assertThat(map.get(1)).contains("old");
    assertThat(map.getOrPut(2, "new")).isEqualTo("old");
    assertThat(map.contains(3)).isTrue();
    assertThat(map.getOrPut(4, "new")).isEqualTo("new");
    assertThat(keys(map)).containsExactly(1, 2, 4);
  }

  @Test
  void weightFollowsReplacementsAndRemovals() {
    LruMap<Integer, String> map = new LruMap<>(6, String::length);
    List.of(1, 2, 3).forEach(key -> map.put(key, "ab"));
    map.put(1, "a");
    map.removeIf((key, _) -> key == 2);
    assertThat(map.weight()).isEqualTo(3);
    map.put(4, "exceeds the capacity");
    assertThat(keys(map)).containsExactly(4);
    map.remove(4);
    assertThat(map.weight()).isZero();
  }
}
