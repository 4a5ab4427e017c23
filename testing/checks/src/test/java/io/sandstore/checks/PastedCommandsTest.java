package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Rejects documented commands that an interactive zsh, the shell of macOS, reads differently from
 * bash. The command reference is generated, so this covers the examples of {@code --help} too.
 */
class PastedCommandsTest {

  private static final Path ROOT = Path.of("../..");

  private static final Pattern BLOCK = Pattern.compile("(?ms)^ *```(\\w*)\n(.*?)^ *```$");
  private static final Pattern COMMAND_IN_TEXT =
      Pattern.compile("(?m)^ *(\\$ )?(bin/)?(sandstore|make|kubectl|helm) .*");
  private static final Pattern PRINTED_COMMENT =
      Pattern.compile("\\b(sandstore|make|kubectl|helm|export) [^\"\n]* # [^\"\n]*\"");
  private static final Pattern HERE_DOCUMENT =
      Pattern.compile("(?ms)<<-?'(\\w+)'([^\n]*)\n.*?^ *\\1$");
  private static final Pattern QUOTED =
      Pattern.compile("(?s)\\\\.|'[^']*'|\"(\\\\.|[^\"\\\\])*+\"");

  /** Patterns that are meant to match local files. zsh fails on any other that matches none. */
  private static final Set<String> LOCAL_FILES =
      Set.of(
          "deps/*",
          "_/*/pid",
          "sandstore-*.tar.gz",
          "target/experiments/*/report.md",
          ".cluster/sandstore-*/data",
          ".cluster/sandstore-[1-9]*/data");

  private record Rule(String regex, String remedy) {
    List<String> findings(String text) {
      return Pattern.compile(regex)
          .matcher(text)
          .results()
          .map(match -> match.group().strip())
          .filter(found -> !LOCAL_FILES.contains(found))
          .map(found -> found + " (" + remedy + ")")
          .toList();
    }
  }

  private static final List<Rule> OUTSIDE_QUOTES =
      List.of(
          new Rule("(?<![^\\s;])#.*", "zsh has no comments: move it into the text"),
          new Rule("[^\\s;()]*((?<!\\$)[*?]|\\[[^\\s\\[])[^\\s;()]*", "quote this pattern"),
          new Rule("\\s=\\S+", "zsh expands =word to a program's path: quote it"),
          new Rule("(?<!\\S)\\$\\{?[A-Za-z]\\w*}?(?![^\\s;)])", "zsh does not split it: quote it"));

  private static final List<Rule> OUTSIDE_SINGLE_QUOTES =
      List.of(
          new Rule("![^\\s=(]\\S*", "history expansion: end the word at !, or use single quotes"),
          new Rule("\\$\\w+(:[A-Za-z&]|\\[)", "a modifier or subscript in zsh: write ${name}"));

  private static List<String> findings(String commands) {
    String code = HERE_DOCUMENT.matcher(commands).replaceAll("$2");
    String bare = QUOTED.matcher(code).replaceAll("_");
    String expanded = QUOTED.matcher(code).replaceAll(PastedCommandsTest::keepDoubleQuoted);
    List<String> findings = new ArrayList<>();
    OUTSIDE_QUOTES.forEach(rule -> findings.addAll(rule.findings(bare)));
    OUTSIDE_SINGLE_QUOTES.forEach(rule -> findings.addAll(rule.findings(expanded)));
    return findings;
  }

  private static String keepDoubleQuoted(MatchResult quoted) {
    return quoted.group().startsWith("\"") ? Matcher.quoteReplacement(quoted.group()) : "_";
  }

  private static List<String> commands(String page) {
    List<String> commands = new ArrayList<>();
    for (MatchResult block : BLOCK.matcher(page).results().toList()) {
      switch (block.group(1)) {
        case "sh", "bash", "zsh", "shell" -> commands.add(block.group(2));
        case "", "text", "console" ->
            COMMAND_IN_TEXT.matcher(block.group(2)).results().forEach(c -> commands.add(c.group()));
        default -> {}
      }
    }
    return commands;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "make demo  # it's short",
        "# On the laptop:\nmake up",
        "pip install ./python[torch]",
        "curl http://host/a?b",
        "sandstore rm /logs/*.gz",
        "[ a == b ]",
        "pids+=($!)",
        "git branch --delete $branches",
        "docker push \"$IMAGE:latest\"",
        "echo \"it's done!now\""
      })
  void commandThatZshReadsDifferentlyIsReported(String command) {
    assertThat(commands("  ```bash\n" + command + "\n  ```\n"))
        .singleElement()
        .satisfies(block -> assertThat(findings(block)).hasSize(1));
  }

  @Test
  void quotedTextAndHereDocumentsAreAccepted() {
    assertThat(findings("a '# [b]!c' \"d#e ${f}:g\" $? \\* <<'END'\nh[0]  # it's\nEND\n"))
        .isEmpty();
  }

  private static List<String> files(String... patterns) throws IOException {
    ProcessBuilder git = new ProcessBuilder("git", "ls-files", "-zco", "--exclude-standard");
    git.command().addAll(List.of(patterns));
    byte[] names = git.directory(ROOT.toFile()).start().getInputStream().readAllBytes();
    return Stream.of(new String(names, UTF_8).split("\0"))
        .filter(file -> Files.isRegularFile(ROOT.resolve(file)))
        .toList();
  }

  @Test
  void documentedCommandsMeanTheSameInZshAndBash() throws IOException {
    List<String> findings = new ArrayList<>();
    int checked = 0;
    for (String file : files("*.md", "*/NOTES.txt")) {
      String text = Files.readString(ROOT.resolve(file));
      for (String commands : commands(file.endsWith(".md") ? text : "```\n" + text + "\n```")) {
        findings(commands).forEach(finding -> findings.add(file + ": " + finding));
        checked++;
      }
    }
    assertThat(checked).isGreaterThan(200);
    assertThat(findings).isEmpty();
  }

  @Test
  void commandsInMessagesHaveNoComment() throws IOException {
    assertThat("say \"next: make k8s-status  # shows the pods\"").containsPattern(PRINTED_COMMENT);
    List<String> findings = new ArrayList<>();
    for (String file : files("*/src/main/*.java", "deploy/*.sh", "bin", "Makefile")) {
      PRINTED_COMMENT
          .matcher(Files.readString(ROOT.resolve(file)))
          .results()
          .forEach(message -> findings.add(file + ": " + message.group()));
    }
    assertThat(findings).isEmpty();
  }
}
