package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UnifiedDiffTest {
  private static String diff(String before, String after) {
    return diff(Optional.of("a/f"), before, Optional.of("b/f"), after);
  }

  private static String diff(
      Optional<String> oldName, String before, Optional<String> newName, String after) {
    return new String(
        UnifiedDiff.of(oldName, before.getBytes(UTF_8), newName, after.getBytes(UTF_8)), UTF_8);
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
    assertThat(diff(Optional.empty(), "", Optional.of("b/x\n\" y"), "new\n"))
        .isEqualTo("--- /dev/null\n+++ \"b/x\\012\\042 y\"\n@@ -0,0 +1,1 @@\n+new\n");
    assertThat(diff(Optional.of("a/f"), "old\n", Optional.empty(), ""))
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

  @Test
  void fewEditsAmongRepeatedLinesStayExact() {
    String same = "0\n".repeat(200_000);
    assertThat(diff(same, same + "1\n".repeat(100))).contains("@@ -199998,3 +199998,103 @@");
  }

  @Test
  void aboveTheComparisonLimitAllLinesAreReplaced() {
    String old = "kept\n" + "0\n".repeat(2000);
    assertThat(diff(old, old.replace('0', '1')).lines().skip(3).findFirst()).contains(" kept");
    old = "kept\n" + "0\n".repeat(200_000);
    assertThat(diff(old, old.replace('0', '1')).lines().skip(3).findFirst()).contains("-kept");
  }

  @ParameterizedTest
  @ValueSource(strings = {"git apply", "patch -p1 -s -f -i"})
  void toolsApplyPatchesOfRandomTexts(String tool, @TempDir Path directory) throws Exception {
    Random random = new Random(1);
    StringBuilder patch = new StringBuilder();
    Map<Path, String> expected = new HashMap<>();
    for (int i = 0; i < 300; i++) {
      String name = i + List.of("", " x", "\"\\", "\t\033").get(i % 4);
      List<String> pieces = randomPieces(random, random.nextInt(40));
      String before = String.join("", pieces);
      for (String piece : randomPieces(random, 3)) {
        pieces.add(random.nextInt(pieces.size() + 1), piece);
        pieces.remove(random.nextInt(pieces.size()));
      }
      String after = String.join("", i % 10 == 0 ? randomPieces(random, i % 3) : pieces);
      Files.writeString(directory.resolve(name), before);
      expected.put(directory.resolve(name), after);
      patch.append("M name\n");
      patch.append(diff(Optional.of("a/" + name), before, Optional.of("b/" + name), after));
    }
    Files.writeString(directory.resolve("patch"), patch);

    ProcessBuilder builder = new ProcessBuilder((tool + " patch").split(" ", -1));
    builder.environment().put("GIT_CEILING_DIRECTORIES", directory.getParent().toString());
    Process process = builder.directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    for (Map.Entry<Path, String> file : expected.entrySet()) {
      assertThat(Files.readString(file.getKey())).isEqualTo(file.getValue());
    }
  }

  private static List<String> randomPieces(Random random, int count) {
    List<String> all = List.of("a\n", "b\n", "c\r\n", "\n", "\r", "-- x\n", "@@ -1,0 ", "\\ é");
    return random
        .ints(count, 0, all.size())
        .mapToObj(all::get)
        .collect(Collectors.toCollection(ArrayList::new));
  }
}
