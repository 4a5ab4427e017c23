package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.cli.internal.output.ExitCode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

class UsageErrorsTest {

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          import a b c              | unexpected argument 'c': expected ORIGIN [TARGET]
          status now                | unexpected argument 'now': expected only options
          import                    | missing operand: expected ORIGIN [TARGET]
          mv /a                     | missing operand: expected PATH PATH...
          mv /a -n /b               | expected PATH PATH..., with no option between them
          truncate /a               | missing option: expected --size
          ls --timeout              | missing value for --timeout: expected SECONDS
          ls --certs --json         | missing value for --certs: expected DIR
          ls --jsno                 | unknown option '--jsno': expected one of
          ls --jsno                 | did you mean --json?
          ls -lz                    | unknown option '-z'
          stat --jsno               | unknown option '--jsno'
          ls --json --json          | --json is repeated: expected it at most once
          ls --json=maybe           | invalid value 'maybe' for --json: expected no value
          fsck --limit many         | invalid value 'many' for --limit: expected a whole number
          fsck --limit 9999999999   | expected a whole number up to 2147483647
          ls --timeout soon         | invalid value for --timeout:
          completion fish           | invalid value 'fish' for SHELL: expected one of bash, zsh
          snapshot                  | missing command: expected one of create,
          snapshot craete           | unknown command 'craete': expected one of create,
          stats ls                  | unknown command 'stats'
          stats                     | sandstore stat
          --json ls /               | unknown option '--json': expected a command
          """)
  void errorSaysWhatWasExpected(String line, String expected) {
    CommandRun run = CommandRun.of(line.split(" "));
    assertThat(run.code()).as(run.err()).isEqualTo(ExitCode.USAGE.number());
    assertThat(run.err()).contains(expected, "\nusage: sandstore ", "\nsee: sandstore ");
    assertThat(run.out()).isEmpty();
  }

  @Test
  void valueOfAnUnknownOptionIsNotRepeated() {
    assertThat(CommandRun.of("ls", "--token=hunter2").err())
        .contains("unknown option '--token'")
        .doesNotContain("hunter2");
  }

  /** Only parses, so that no command runs if it accepts the words. */
  @Test
  void noErrorOfAnyCommandUsesTheTermsOfTheParser() throws Exception {
    CommandLine root = Main.commandLine();
    int errors = 0;
    for (CommandSpec command : withSubcommands(root).toList()) {
      for (List<String> mistake : mistakes(command)) {
        List<String> words = new ArrayList<>(List.of(command.qualifiedName().split(" ")));
        words.removeFirst();
        words.addAll(mistake);
        String[] args = words.toArray(String[]::new);
        try {
          root.parseArgs(args);
        } catch (ParameterException e) {
          errors++;
          assertThat(CommandRun.report(root, e, args).lines().findFirst().orElseThrow())
              .as("%s", words)
              .containsAnyOf("expected", "invalid value for")
              .doesNotContain("at index", "Unmatched", "positional", "parameter", "java.");
        }
      }
    }
    assertThat(errors).isGreaterThan(500);
  }

  private static Stream<CommandSpec> withSubcommands(CommandLine line) {
    return Stream.concat(
        Stream.of(line.getCommandSpec()),
        line.getSubcommands().values().stream().flatMap(UsageErrorsTest::withSubcommands));
  }

  private static List<List<String>> mistakes(CommandSpec command) {
    List<List<String>> all = new ArrayList<>();
    all.add(List.of());
    all.add(List.of("--no-such-option"));
    all.add(Collections.nCopies(9, "word"));
    for (ArgSpec argument : command.args()) {
      if (argument instanceof OptionSpec option && option.arity().min() > 0) {
        String name = option.longestName();
        all.add(List.of(name));
        all.add(List.of(name, "word"));
        all.add(List.of(name, "1", name, "1"));
      }
    }
    return all;
  }
}
