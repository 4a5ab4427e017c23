package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.output.ExitCode;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ArgumentFilesTest {

  @TempDir Path directory;

  private String argument(String contents) throws IOException {
    return "@" + Files.writeString(directory.resolve("file"), contents);
  }

  private static List<String> removed(String... typed) throws IOException {
    String[] words = ArgumentFiles.expand(typed);
    return Main.commandLine(words)
        .parseArgs(words)
        .subcommand()
        .matchedPositionalValue(0, List.of());
  }

  @Test
  void fileThatStartsWithAnOptionIsExpanded() throws IOException {
    for (String options : List.of("--target 127.0.0.1:1", "# test\n\n--timeout=5\n-r", "-rf")) {
      assertThat(removed("rm", argument(options), "/a")).containsExactly("/a");
    }
  }

  @Test
  void listOfPathsIsExpandedAsInEarlierReleases() throws IOException {
    assertThat(removed("rm", argument("/a\nb\n"))).containsExactly("/a", "b");
  }

  @Test
  void argumentIsANameAfterTwoDashesOrWithoutALocalFile() throws IOException {
    String missing = "@" + directory.resolve("missing");
    assertThat(removed("rm", missing)).containsExactly(missing);
    assertThat(removed("rm", "@" + directory)).containsExactly("@" + directory);
    String afterOptions = argument("-r /precious");
    assertThat(removed("rm", "--", afterOptions)).containsExactly(afterOptions);
  }

  @Test
  void filesNestWithoutLoopsAndTwoAtSignsEscape() throws IOException {
    Path inner = Files.writeString(directory.resolve("inner"), "/b @" + directory.resolve("file"));
    assertThat(removed("rm", argument("/a @" + inner + " @@c"))).containsExactly("/a", "/b", "@c");
  }

  @Test
  void undecodableArgumentIsRejectedWithItsLine() throws IOException {
    Path file = Files.writeString(directory.resolve("list"), "# café\n/a\n/café", ISO_8859_1);
    assertThatThrownBy(() -> removed("rm", "@" + file)).hasMessageContaining("UTF-8 in line 3");
    assertThat(Main.run(new String[] {"ratios", "@" + file})).isEqualTo(ExitCode.USAGE.number());
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void optionAfterAByteOrderMarkIsAnOption(String charset) throws IOException {
    Path file = directory.resolve("options");
    Files.writeString(file, (char) 0xfeff + "--help\r\n", Charset.forName(charset));
    assertThat(Main.run(new String[] {"ratios", "@" + file})).isZero();
  }

  @Test
  void markedFileHasTheSameWordsAsAPlainOne() throws IOException {
    String list = "/é # comment\r\n'/a b' \"/c#d\"\r\n/日本";
    List<String> plain = removed("rm", argument(list));
    String marked = argument((char) 0xfeff + list);
    assertThat(removed("rm", marked)).hasSize(4).isEqualTo(plain);
    assertThat(ArgumentFiles.expand(new String[] {"rm", "--", marked})).endsWith(marked);
  }
}
