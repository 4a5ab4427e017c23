package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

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

  private static List<String> removed(String... words) {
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
    assertThat(removed(ArgumentFiles.expandMarked(new String[] {"rm", marked})))
        .hasSize(4)
        .isEqualTo(plain);
    assertThat(ArgumentFiles.expandMarked(new String[] {"rm", "--", marked})).endsWith(marked);
  }
}
