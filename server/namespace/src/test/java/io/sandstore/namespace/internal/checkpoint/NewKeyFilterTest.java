package io.sandstore.namespace.internal.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.table.Keys;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NewKeyFilterTest {
  private static final int CAPACITY = 1024;

  private final NewKeyFilter<Keys.Dentry> filter =
      new NewKeyFilter<>(Keys.Dentry::parent, CAPACITY);

  private static List<Keys.Dentry> names(long directory) {
    return IntStream.range(0, CAPACITY).mapToObj(i -> new Keys.Dentry(directory, "f" + i)).toList();
  }

  @Test
  void excludesNoAddedKeyAtOrBeyondItsCapacity() {
    names(5).forEach(filter::add);
    assertThat(names(5)).noneMatch(filter::excludes);
    assertThat(names(6).stream().filter(filter::excludes).count())
        .isGreaterThan(CAPACITY * 9L / 10);

    names(3).forEach(filter::add);
    assertThat(names(3)).noneMatch(filter::excludes);
    assertThat(names(5)).noneMatch(filter::excludes);
    assertThat(names(6)).allMatch(filter::excludes);
  }

  @Test
  void excludesNothingInStoredDirectories() {
    filter.restartAfter(new Keys.Dentry(5, "z"));
    assertThat(names(5)).noneMatch(filter::excludes);
    assertThat(names(6)).allMatch(filter::excludes);
  }
}
