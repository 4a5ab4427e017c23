package io.sandstore.text.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** An input is a pattern, a line feed and a path. Only {@code **} matches across directories. */
@Tag("slow")
class PatternFuzzTest {

  static Stream<Arguments> patterns() throws Exception {
    return Seeds.accepted(
        PatternFuzzTest::match,
        "**/[!]a-c]?\\*.*\nx/y/dé*.txt",
        "a/*/[^x][😀-😎]\na/b/c😁",
        "*a".repeat(100) + "b\n" + "a".repeat(300));
  }

  @MethodSource("patterns")
  @FuzzTest
  void glob(byte[] data) throws Exception {
    Bounds.check(PatternFuzzTest::match, data, IllegalArgumentException.class);
  }

  private static void match(byte[] data) {
    String[] lines = new String(data, UTF_8).split("\n", 2);
    String pattern = lines[0];
    String path = lines[lines.length - 1];
    assertThat(ShellPattern.ofWildcards(pattern).matches(pattern)).isTrue();
    ShellPattern escaped = new ShellPattern(pattern.replaceAll("[*?\\[\\\\]", "\\\\$0"));
    assertThat(escaped.matches(pattern)).isTrue();
    assertThat(escaped.matches(path)).isEqualTo(path.equals(pattern));
    if (new ShellPattern(pattern).matches(path)) {
      assertThat(new ShellPattern("**/" + pattern).matches("a/b/" + path)).isTrue();
      if (!pattern.contains("**")) {
        assertThat(slashes(path)).isLessThanOrEqualTo(slashes(pattern));
      }
    }
  }

  private static long slashes(String text) {
    return text.chars().filter(c -> c == '/').count();
  }
}
