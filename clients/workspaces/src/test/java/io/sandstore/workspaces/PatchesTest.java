package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PatchesTest {
  private final FixedPlan plan = new FixedPlan();

  private byte[] patch(boolean escapes) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new Patches(new PrintStream(bytes, true, UTF_8), escapes)
        .print(plan, plan.changes(), change -> "M " + change.path() + "\n");
    return bytes.toByteArray();
  }

  @ParameterizedTest
  @ValueSource(strings = {"git apply", "patch -p1 -s -f -i"})
  void toolsApplyStrayBytesAndRenames(String tool, @TempDir Path directory) throws Exception {
    Map<String, String> before =
        Map.of("latin", "café\none\n", "nul", "first\nsecond\n", "old", "moved\n");
    for (Map.Entry<String, String> file : before.entrySet()) {
      Files.writeString(directory.resolve(file.getKey()), file.getValue(), ISO_8859_1);
    }
    plan.add("latin", plan.file("café\none\n"), plan.file("café\ntwo ÿ\r\n"));
    plan.add("nul", plan.file("first\nsecond\n"), plan.file("first\nsec\0ond\n"));
    plan.rename("old", "new", plan.file("moved\n"), plan.file("moved\n"));
    Files.write(directory.resolve("patch"), patch(false));

    ProcessBuilder builder = new ProcessBuilder((tool + " patch").split(" ", -1));
    builder.environment().put("GIT_CEILING_DIRECTORIES", directory.getParent().toString());
    Process process = builder.directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    assertThat(Files.readString(directory.resolve("latin"), ISO_8859_1))
        .isEqualTo("café\ntwo ÿ\r\n");
    assertThat(Files.readString(directory.resolve("nul"))).isEqualTo("first\nsec\0ond\n");
    assertThat(directory.resolve("new")).hasContent("moved\n");
    assertThat(directory.resolve("old")).doesNotExist();
  }

  @Test
  void terminalGetsEscapes() throws IOException {
    plan.add("f", Optional.empty(), plan.file("\033[2J é\n"));
    assertThat(patch(true)).asString(UTF_8).endsWith("+<U+001B>[2J <0xE9>\n");
  }
}
