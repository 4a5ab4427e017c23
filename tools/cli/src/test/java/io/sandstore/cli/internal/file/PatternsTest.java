package io.sandstore.cli.internal.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.connection.Patterns;
import io.sandstore.text.internal.ShellPattern;
import io.sandstore.trees.copy.EntryFailures;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PatternsTest {

  @ParameterizedTest
  @CsvSource({
    "*, anything, true",
    "*.jpg, a.jpg, true",
    "*.jpg, ajpg, false",
    "?, ä, true",
    "?, 😀, true",
    "?, ab, false",
    "[a-c]x, bx, true",
    "[!a-c]x, bx, false",
    "[!a-c]x, dx, true",
    "[^a-c]x, dx, true",
    "[]]x, ]x, true",
    "[!]]x, ax, true",
    "[a, [a, true",
    "[a&&b], &, true",
    "[\\]x, \\x, true",
    "\\*, *, true",
    "\\*, a, false",
    "a.c, abc, false",
    "a+(b), a+(b), true",
    "😀*, 😀x, true",
  })
  void aPatternFitsWhatItFitsInAShell(String pattern, String name, boolean fits) {
    assertThat(new ShellPattern(pattern).matches(name)).isEqualTo(fits);
  }

  @Test
  void escapedWildcardInAUrlNeedsNoLookup() throws Exception {
    Patterns patterns = new Patterns(null, Patterns.Brackets.SETS, new EntryFailures(_ -> {}));
    assertThat(patterns.expand(List.of("sand://h:1/%2A", "sand://[::1]:1/%3f%5Ba]%252A")))
        .containsExactly("/*", "/?[a]%2A");
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void manyStarsDoNotBacktrack() {
    assertThat(new ShellPattern("*a".repeat(50) + "b").matches("a".repeat(255))).isFalse();
    assertThat(new ShellPattern("**/a/".repeat(50) + "b").matches("a/".repeat(999))).isFalse();
  }

  @Test
  void aLineFeedIsALetterToo() {
    assertThat(new ShellPattern("a*b").matches("a\nb")).isTrue();
    assertThat(new ShellPattern("a?b").matches("a\nb")).isTrue();
  }

  @Test
  void aSetThatIsNoneIsRefusedInWords() {
    assertThatThrownBy(() -> new ShellPattern("[z-a]"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("invalid pattern: [z-a]");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/*", "/**", "/?*", "/*?"})
  void aPatternWithoutALetterFitsAllOfTheRoot(String pattern) {
    assertThat(Patterns.fitsAllOfTheRoot(pattern)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/a*", "/*/*", "/a/*", "/*.gz", "/?", "/"})
  void aPatternThatSaysMoreDoesNot(String pattern) {
    assertThat(Patterns.fitsAllOfTheRoot(pattern)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "@0, 0",
    "@-1, -1000",
    "1970-01-01, -3600000",
    "1970-01-01T01:00, 0",
    "1970-01-01 01:00:01, 1000",
    "1970-01-01T00:00:00.5Z, 500",
    "1970-01-01T02:00+02:00, 0",
  })
  void aTimeIsReadAsItIsWritten(String text, long millis) {
    assertThat(MakeCommands.Touch.time(text, ZoneId.of("+01:00")))
        .isEqualTo(Instant.ofEpochMilli(millis));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "now", "2024-13-01", "@", "@x", "@9223372036854775807", "12:30"})
  void whatIsNoTimeIsRefusedInWords(String text) {
    assertThatThrownBy(() -> MakeCommands.Touch.time(text, ZoneId.of("Z")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("2024-05-01");
  }
}
