package io.sandstore.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that every test runs in the gate or in a long suite. The gate runs the classes named
 * {@code *Test} in the default modules, except for tests tagged {@code long}. A suite runs the
 * tests whose tag its script passes to {@code run_tagged}.
 */
class TiersTest {

  private static final Path ROOT = Path.of("../..");
  private static final Pattern TEST =
      Pattern.compile(
          "(?m)^ *@(Test|ParameterizedTest|RepeatedTest|TestFactory|FuzzTest|Nested)\\b");
  private static final Pattern TAGS = Pattern.compile("(?m)(^ *@Tag\\(\"[^\"]*\"\\)\n)+");
  private static final Pattern QUOTED = Pattern.compile("\"([^\"]*)\"");

  /** Benchmarks that use JUnit to start a cluster. They assert nothing and are run by name. */
  private static final Set<String> BENCHMARKS = Set.of("S3Speed", "TlsSpeed");

  @Test
  void everyTestClassIsInATier() throws IOException {
    String pom = Files.readString(ROOT.resolve("pom.xml"));
    Set<String> gateModules =
        matches(
            Pattern.compile("<module>(.*?)</module>"), pom.substring(0, pom.indexOf("</modules>")));
    Set<String> suiteTags = suiteTags();
    List<Path> sources = testSources();
    List<String> problems = new ArrayList<>();
    for (Path source : sources) {
      String path = ROOT.relativize(source).toString();
      if (path.startsWith("examples/component/")) {
        continue; // The suite 'components' builds this project, which runs all its tests.
      }
      String name = source.getFileName().toString().replace(".java", "");
      boolean inGateModule = gateModules.contains(path.substring(0, path.indexOf("/src/")));
      for (String problem : problems(name, Files.readString(source), inGateModule, suiteTags)) {
        problems.add(path + ": " + problem);
      }
    }
    assertThat(sources).hasSizeGreaterThan(200);
    assertThat(problems).isEmpty();
  }

  @Test
  void testsThatNoTierWouldRunAreReported() {
    Set<String> suites = Set.of("browser");
    String test = "@Test\nvoid works() {}\n";
    String longTag = "@Tag(\"long\")\n";
    assertThat(problems("PageTest", test, true, suites)).isEmpty();
    assertThat(problems("PageTest", longTag + "@Tag(\"browser\")\n" + test, false, suites))
        .isEmpty();
    assertThat(problems("PageTest", longTag + test, true, suites))
        .singleElement()
        .asString()
        .contains("names no suite");
    assertThat(problems("PageTest", "@Tag(\"browsre\")\n" + test, true, suites))
        .singleElement()
        .asString()
        .contains("browsre");
    assertThat(problems("PageCheck", test, true, suites))
        .singleElement()
        .asString()
        .contains("Surefire");
    assertThat(problems("PageTest", test, false, suites))
        .singleElement()
        .asString()
        .contains("does not build");
  }

  @Test
  void everySuiteIsExecutableAndDeclaresItsPurposeAndNeeds() throws IOException {
    assertThat(suites())
        .isNotEmpty()
        .allSatisfy(
            suite -> {
              assertThat(suite)
                  .isExecutable()
                  .content()
                  .containsPattern("\\A#!.*\n# \\S.*\n# Needs:");
              assertThat(ROOT.resolve("docs/internals/testing.md"))
                  .content()
                  .contains("`" + suite.getFileName().toString().replace(".sh", "") + "`");
            });
  }

  private static List<String> problems(
      String name, String source, boolean inGateModule, Set<String> suiteTags) {
    List<String> problems = new ArrayList<>();
    if (!TEST.matcher(source).find()
        || BENCHMARKS.contains(name)
        || source.contains("abstract class " + name)) {
      return problems;
    }
    if (!name.endsWith("Test")) {
      problems.add("Surefire runs only classes whose names end in Test");
    }
    boolean inSuite = false;
    for (String adjacent : TAGS.matcher(source).results().map(MatchResult::group).toList()) {
      Set<String> tags = matches(QUOTED, adjacent);
      boolean isLong = tags.remove("long");
      tags.remove("slow");
      if (isLong && tags.isEmpty()) {
        problems.add("a test tagged long names no suite in an adjacent tag");
      }
      inSuite |= tags.removeAll(suiteTags);
      tags.forEach(tag -> problems.add("no script in testing/suites runs the tag " + tag));
    }
    if (!inGateModule && !inSuite) {
      problems.add("the gate does not build this module, and no suite runs the class");
    }
    return problems;
  }

  private static Set<String> suiteTags() throws IOException {
    Set<String> tags = new TreeSet<>();
    for (Path suite : suites()) {
      tags.addAll(
          matches(Pattern.compile("(?m)^[^#\n]*run_tagged ([a-z-]+)"), Files.readString(suite)));
    }
    return tags;
  }

  private static List<Path> suites() throws IOException {
    try (Stream<Path> scripts = Files.list(ROOT.resolve("testing/suites"))) {
      return scripts.filter(script -> !script.endsWith("lib.sh")).toList();
    }
  }

  private static List<Path> testSources() throws IOException {
    List<Path> directories;
    try (Stream<Path> found =
        Files.find(
            ROOT,
            4,
            (path, _) -> path.endsWith("pom.xml") && !path.startsWith(ROOT.resolve("target")))) {
      directories =
          found.map(pom -> pom.resolveSibling("src/test/java")).filter(Files::isDirectory).toList();
    }
    List<Path> sources = new ArrayList<>();
    for (Path directory : directories) {
      try (Stream<Path> files = Files.walk(directory)) {
        files.filter(file -> file.toString().endsWith(".java")).forEach(sources::add);
      }
    }
    return sources;
  }

  private static Set<String> matches(Pattern pattern, String text) {
    return pattern
        .matcher(text)
        .results()
        .map(match -> match.group(1))
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
