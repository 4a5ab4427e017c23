package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class EquivalentNamesTest {

  @Test
  void searchSkipsMostOfADirectoryOfKoreanNames() {
    NavigableSet<String> directory = new TreeSet<>();
    for (char syllable = '가'; syllable <= '힣'; syllable++) {
      directory.add(syllable + ".txt");
    }
    assertThat(visited(directory, new EquivalentNames("사진.txt")).size()).isLessThan(10);
  }

  @Test
  void searchSkipsNoEquivalentName() {
    List<String> parts =
        List.of(
            "", "A", "z", "\u00c5", "\u212b", "\u030a", "\u0323", "\u1ea0", "\u1109", "\u1161",
            "사");
    NavigableSet<String> directory = new TreeSet<>();
    parts.forEach(a -> parts.forEach(b -> parts.forEach(c -> directory.add(a + b + c))));
    for (String name : List.of("\u00c5\u0323", "\u00c5사", "사\u00c5", "z\u00c5", "사사")) {
      EquivalentNames wanted = new EquivalentNames(name);
      assertThat(visited(directory, wanted))
          .containsAll(directory.stream().filter(wanted::includes).toList());
    }
  }

  /** Searches with pages of one name. */
  private static NavigableSet<String> visited(
      NavigableSet<String> directory, EquivalentNames wanted) {
    NavigableSet<String> visited = new TreeSet<>();
    String name = directory.first();
    while (name != null) {
      visited.add(name);
      name = directory.higher(wanted.skipFrom(name));
    }
    return visited;
  }
}
