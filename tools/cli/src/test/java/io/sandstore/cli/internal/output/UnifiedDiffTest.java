package io.sandstore.cli.internal.output;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class UnifiedDiffTest {
  private static String diff(String before, String after) {
    return UnifiedDiff.of(Optional.of("a/f"), before, Optional.of("b/f"), after);
  }

  @Test
  void lineEndingsAreDifferences() {
    assertThat(diff("same\none\r\ntwo\n", "same\none\ntwo"))
        .isEqualTo(
            """
            --- a/f
            +++ b/f
            @@ -1,3 +1,3 @@
             same
            -one\r
            -two
            +one
            +two
            \\ No newline at end of file
            """);
  }

  @Test
  void missingFileIsDevNullAndUnusualNamesAreQuoted() {
    assertThat(UnifiedDiff.of(Optional.empty(), "", Optional.of("b/x\n\" y"), "new\n"))
        .isEqualTo("--- /dev/null\n+++ \"b/x\\012\\042 y\"\n@@ -0,0 +1,1 @@\n+new\n");
    assertThat(UnifiedDiff.of(Optional.of("a/f"), "old\n", Optional.empty(), ""))
        .isEqualTo("--- a/f\n+++ /dev/null\n@@ -1,1 +0,0 @@\n-old\n");
  }

  @Test
  void aboveTheEditLimitAllLinesAreReplaced() {
    String added =
        IntStream.range(0, UnifiedDiff.EDITS_MAX)
            .mapToObj(i -> i + "\n")
            .collect(Collectors.joining());
    assertThat(diff("kept\n", "kept\n" + added)).contains("\n kept\n+0\n");
    assertThat(diff("kept\n", "kept\n" + added + "more\n")).contains("\n-kept\n+kept\n+0\n");
  }
}
