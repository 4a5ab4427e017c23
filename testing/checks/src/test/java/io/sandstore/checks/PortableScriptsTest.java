package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Rejects what macOS (bash 3.2, make 3.81, BSD tools), GNU awk or BusyBox does not accept. */
class PortableScriptsTest {

  private static final Path ROOT = Path.of("../..");

  /** Needs mount(8) of Linux. */
  private static final String LINUX_ONLY = "mount.sandstore";

  private static final List<String> DIRECTORIES =
      List.of("bin", "tools", "deploy", "deploy/dist", "deploy/flows", "testing", "testing/suites");

  /** A word of the shell, whose double quotes may enclose a command substitution. */
  private static final String WORD = "(?:\"(?:\\$\\([^)]*\\)|[^\"])*+\"|'[^']*'|[^\\s\"'])++";

  private static final Pattern AWK_CALL =
      Pattern.compile(
          "(?:^|[|;&({]|\\b(?:do|then|else|if))\\s*awk (?<options>(?:-[Fv] ?%s )*+)(?:'(?<program>[^']*)')?"
              .formatted(WORD),
          Pattern.MULTILINE);
  private static final Pattern AWK_VARIABLE = Pattern.compile("-v \\w+=");

  private static final String OPTIONS = "( +-\\S+)* +";

  /** Each pattern, with an example that it must match. */
  private static final Map<String, String> SHELL =
      Map.ofEntries(
          Map.entry("\\b(declare|local|typeset) +-\\w*[Agnlu]", "local -A map"),
          Map.entry(
              "\\b(mapfile|readarray|coproc|BASHPID|EPOCH(SECONDS|REALTIME))\\b", "mapfile -t a"),
          Map.entry("\\bwait +-[nfp]", "wait -n"),
          Map.entry("\\$\\{\\w+(\\[.])?(,|\\^|@[A-Za-z]})", "${a,,}"),
          Map.entry("\\$\\{\\w+(\\[-\\d|:\\d*:-\\d)", "${a[-1]}"),
          Map.entry("&>>|\\|&|;;&|;&|\\{\\w+}[<>]|\\[\\[? +-v ", "a |& b"),
          Map.entry("\\bshopt .*(globstar|lastpipe|inherit_errexit)", "shopt -s globstar"),
          Map.entry("\\bread" + OPTIONS + "-(\\w*[iN]|t *\\d*\\.\\d)", "read -r -t 0.5"),
          Map.entry("%\\(.*\\)T|\\{\\d+\\.\\.\\d+\\.\\.", "printf '%(%s)T'"),
          Map.entry("\\bsed" + OPTIONS + "-\\w*[irz]\\b", "sed -E -i s/a/b/"),
          Map.entry("\\bsed [^|]*\\\\[tswb+?|]", "sed -E 's/a/\\t/'"),
          Map.entry("\\bbase64 +[\"$\\w]", "base64 \"$file\""),
          Map.entry(
              "\\b(gensub|strftime|systime|asorti?|strtonum)\\(", "awk '{ print systime() }'"),
          Map.entry("\\bgrep" + OPTIONS + "-\\w*P", "grep -oP a"),
          Map.entry(
              "\\b(date|du|xargs|stat|cp|base64|head)" + OPTIONS + "(--\\w|-n *-\\d)",
              "head -n -1"),
          Map.entry("\\bdate" + OPTIONS + "-d|\\bdate .*%N", "date +%s%N"),
          Map.entry(
              "\\b(stat" + OPTIONS + "-c|du" + OPTIONS + "-\\w*b|base64 +-w|xargs +-[rd])",
              "stat -c %s a"),
          Map.entry("\\b(cp|mv|ln)" + OPTIONS + "-\\w*[tT]\\b|\\bmktemp .*(-p|--)", "cp -t a b"),
          Map.entry(
              "\\bfind .* -(printf|regextype|readable|executable)\\b|\\bfind +-",
              "find . -printf %p"),
          Map.entry("\\breadlink +-[fem](?!.*\\|\\|)", "readlink -f a"),
          Map.entry(
              "(^|[;|&(@])\\s*(timeout|nproc|tac|realpath|flock|setsid|sha256sum|md5sum|shuf)\\b",
              "a=$(nproc)"));

  private static final Map<String, String> MAKE =
      Map.of(
          "^\\.(ONESHELL|SHELLFLAGS|RECIPEPREFIX)|^(undefine|private) ", ".ONESHELL:",
          "^(override |export )?\\w+ *(!=|::=)|^define \\w+ *[:+?]?=|&:", "A != date",
          "\\$\\((file|let|intcmp|guile) ", "$(file >a,b)");

  /** Before bash 4.4, 'set -u' treats an empty array as unset. */
  private static final Pattern EMPTY_ARRAY = Pattern.compile("\\b(\\w+)=\\(\\)");

  private static List<String> findings(Path file, Map<String, String> rules) throws IOException {
    List<String> findings = new ArrayList<>();
    List<Pattern> patterns =
        new ArrayList<>(rules.keySet().stream().map(Pattern::compile).toList());
    EMPTY_ARRAY
        .matcher(Files.readString(file))
        .results()
        .forEach(
            array ->
                patterns.add(Pattern.compile("(?<!\\+)\"\\$\\{" + array.group(1) + "\\[@]}\"")));
    for (String line : Files.readAllLines(file)) {
      String code = line.replaceFirst("(^|\\s)##? .*", "");
      if (patterns.stream().anyMatch(pattern -> pattern.matcher(code).find())) {
        findings.add(ROOT.relativize(file) + ": " + line.strip());
      }
    }
    return findings;
  }

  @Test
  void everyRuleMatchesItsExample() {
    for (Map<String, String> rules : List.of(SHELL, MAKE)) {
      rules.forEach((pattern, example) -> assertThat(example).containsPattern(pattern));
    }
  }

  private static List<Path> scripts() throws IOException {
    List<Path> scripts = new ArrayList<>(List.of(ROOT.resolve("Makefile")));
    for (String directory : DIRECTORIES) {
      try (Stream<Path> files = Files.list(ROOT.resolve(directory))) {
        files
            .filter(file -> directory.equals("bin") || file.toString().endsWith(".sh"))
            .filter(file -> Files.isRegularFile(file) && !file.endsWith(LINUX_ONLY))
            .forEach(scripts::add);
      }
    }
    return scripts;
  }

  @Test
  void scriptsForWorkstationsUseNothingThatMacOsLacks() throws IOException {
    List<String> findings = findings(ROOT.resolve("Makefile"), MAKE);
    for (Path script : scripts()) {
      findings.addAll(findings(script, SHELL));
    }
    assertThat(scripts()).hasSizeGreaterThan(20);
    assertThat(findings).isEmpty();
  }

  /** The awk of macOS is original-awk. Each one reserves other names and has another grammar. */
  @ParameterizedTest
  @ValueSource(strings = {"awk", "gawk", "gawk --posix", "mawk", "original-awk", "busybox awk"})
  void everyAwkAcceptsEveryProgram(String awk) throws Exception {
    assumeTrue(errors(List.of(awk), "BEGIN {}").isEmpty(), awk + " is not installed");
    List<String> findings = new ArrayList<>();
    int programs = 0;
    for (Path script : scripts()) {
      String text = Files.readString(script).replaceAll("(?m)^\\s*#.*", "");
      text = script.endsWith("Makefile") ? text.replace("$$", "$") : text;
      for (Matcher call = AWK_CALL.matcher(text); call.find(); programs++) {
        if (call.group("program") == null) {
          findings.add(script + ": put each awk program in single quotes, on the line of 'awk'");
          continue;
        }
        List<String> command = new ArrayList<>(List.of(awk));
        AWK_VARIABLE
            .matcher(call.group("options"))
            .results()
            .forEach(v -> command.add(v.group() + 1));
        String errors = errors(command, call.group("program"));
        if (!errors.isEmpty()) {
          findings.add(script + ": " + errors);
        }
      }
    }
    assertThat(programs).isGreaterThan(20);
    assertThat(findings).isEmpty();
  }

  /** Runs a program without input, and returns its errors and warnings. */
  private static String errors(List<String> command, String program) throws IOException {
    String line = String.join(" ", command) + " \"$0\" </dev/null >/dev/null";
    Process awk = new ProcessBuilder("sh", "-c", line, program).start();
    return new String(awk.getErrorStream().readAllBytes(), UTF_8);
  }
}
