package io.sandstore.trees.copy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ExcludesTest {
  @ParameterizedTest
  @CsvSource({
    "*.tmp, a/.b.tmp, a.tmp/b",
    "/top, top, a/top",
    "./top, top, a/top",
    "a/b, x/a/b, xa/b",
    "a/*, a/b, a/b/c",
    "a/**, a/b/c, a",
    "**/c, c, ac",
    "a/**/c, a/x/y/c, a/xc",
    "?, 😀, ab",
    "[a-c]x, bx, dx",
    "[!a], b, a",
    "\\*, *, a",
    "a[(+$, a[(+$, a"
  })
  void patternMatchesOnlyItsPaths(String pattern, String matching, String other) {
    Excludes excludes = new Excludes(List.of(pattern));
    assertThat(excludes.matches(matching, false)).isTrue();
    assertThat(excludes.matches(other, false)).isFalse();
  }

  @Test
  void patternMayStartWithTheNameOfTheTopButDoesNotExcludeIt() {
    Excludes excludes = new Excludes(List.of("proj/secret", "/proj")).below("proj");
    assertThat(excludes.matches("secret", false)).isTrue();
    assertThat(excludes.matchesName("proj", true)).isFalse();
  }

  @Test
  void namedClassIsRejected() {
    assertThatThrownBy(() -> new Excludes(List.of("[[:digit:]]*"))).hasMessageContaining("[0-9]");
  }

  @Test
  void trailingSlashMatchesOnlyDirectories() {
    Excludes excludes = new Excludes(List.of("build/"));
    assertThat(excludes.matches("a/build", true)).isTrue();
    assertThat(excludes.matches("a/build", false)).isFalse();
  }
}
