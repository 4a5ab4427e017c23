package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.cli.internal.output.ExitCode;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.ParseResult;

/** Options before the command, {@code --debug}, and the ways to get help. */
class GlobalOptionsTest {

  private static ParseResult parse(String line) {
    String[] words = line.split(" ");
    ParseResult result = Main.commandLine(words).parseArgs(words);
    while (result.hasSubcommand()) {
      result = result.subcommand();
    }
    return result;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-t 127.0.0.1:1 ls /",
        "-t127.0.0.1:1 ls /",
        "--target=127.0.0.1:1 ls /",
        "--debug --timeout 5 --target 127.0.0.1:1 --certs ls --as 7 rm -- -a",
        "-t 127.0.0.1:1 snapshot create /data first",
        "-t 127.0.0.1:1 node drain a",
        "-t 127.0.0.1:1 s3 -- true"
      })
  void optionBeforeTheCommandReachesTheCommand(String line) {
    assertThat(parse(line).matchedOptionValue("--target", "")).isEqualTo("127.0.0.1:1");
  }

  @Test
  void operandsAreNotMistakenForGlobalOptions() {
    ParseResult result = parse("--timeout 5 rm -- --debug -t");
    List<String> paths = result.matchedPositionalValue(0, List.of());
    assertThat(paths).containsExactly("--debug", "-t");
    assertThat(result.hasMatchedOption("--debug")).isFalse();
  }

  @Test
  void contextMayPrecedeTheCommand() {
    assertThat(parse("--context a ls").matchedOptionValue("--context", "")).isEqualTo("a");
  }

  @Test
  void methodCommandKeepsItsArgumentsWithDebug(@TempDir Path directory) {
    CommandRun run = CommandRun.of("--debug", "cluster", "--dir", directory.toString(), "down");
    assertThat(run.code()).as(run.err()).isZero();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          -t 127.0.0.1:1 ls -t 127.0.0.1:2 | --target is repeated
          -t 127.0.0.1:1 profile list      | unknown option '-t'
          -t 127.0.0.1:1                   | missing command
          -t 127.0.0.1:1 snapshot          | missing command
          -t 127.0.0.1:1 stats             | unknown command 'stats'
          --timeout                        | missing value for --timeout
          help stats                       | unknown command 'stats'
          help snapshot craete             | unknown command 'craete'
          """)
  void mistakeIsAUsageError(String line, String expected) {
    CommandRun run = CommandRun.of(line.split(" "));
    assertThat(run.code()).as(run.err()).isEqualTo(ExitCode.USAGE.number());
    assertThat(run.err()).contains(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "help, --help",
    "help put, put --help",
    "help snapshot create, snapshot create --help",
    "-t 127.0.0.1:1 help put, put --help",
    "-t 127.0.0.1:1 --help, --help",
    "--no-such-option --help, --help",
    "ls -h, ls --help",
    "ls -h -t 127.0.0.1:1 /data, ls --help"
  })
  void helpHasSeveralSpellings(String line, String usual) {
    CommandRun run = CommandRun.of(line.split(" "));
    assertThat(run.out()).contains("Usage: sandstore");
    assertThat(run).isEqualTo(CommandRun.of(usual.split(" ")));
  }

  @Test
  void debugAddsTheStackTraceAndKeepsTheMessageAndTheExitCode(@TempDir Path directory) {
    String missing = directory.resolve("missing.csv").toString();
    CommandRun plain = CommandRun.of("ratios", missing, "--of", "a", "--over", "b");
    assertThat(plain.err()).doesNotContain("\tat ");
    for (CommandRun run :
        List.of(
            CommandRun.of("--debug", "ratios", missing, "--of", "a", "--over", "b"),
            CommandRun.of("ratios", missing, "--of", "a", "--over", "b", "--debug"))) {
      assertThat(run.err()).contains("\tat io.sandstore.").endsWith(plain.err());
      assertThat(run.code()).isEqualTo(plain.code());
    }
  }

  @Test
  void configurationFileMayHaveTheNameOfASubcommand() {
    assertThat(parse("node --config settings").matchedOptionValue("--config", ""))
        .isEqualTo("settings");
  }
}
