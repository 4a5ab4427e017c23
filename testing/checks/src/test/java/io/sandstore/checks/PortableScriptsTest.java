package io.sandstore.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rejects what macOS lacks: it has bash 3.2, make 3.81 and BSD tools. */
class PortableScriptsTest {

  private static final Path ROOT = Path.of("../..");

  /** Needs mount(8) of Linux. */
  private static final String LINUX_ONLY = "mount.sandstore";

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

  @Test
  void scriptsForWorkstationsUseNothingThatMacOsLacks() throws IOException {
    List<Path> scripts = new ArrayList<>(List.of(ROOT.resolve("Makefile")));
    for (String directory : List.of("bin", "tools", "testing", "testing/suites")) {
      try (Stream<Path> files = Files.list(ROOT.resolve(directory))) {
        files
            .filter(file -> directory.equals("bin") || file.toString().endsWith(".sh"))
            .filter(file -> Files.isRegularFile(file) && !file.endsWith(LINUX_ONLY))
            .forEach(scripts::add);
      }
    }
    List<String> findings = findings(ROOT.resolve("Makefile"), MAKE);
    for (Path script : scripts) {
      findings.addAll(findings(script, SHELL));
    }
    assertThat(scripts).hasSizeGreaterThan(20);
    assertThat(findings).isEmpty();
  }
}
