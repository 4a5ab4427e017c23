package io.sandstore.checks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.SAXException;

/**
 * Summarises Surefire's reports: the slowest classes, and every skipped or failed test with its
 * reason. It uses only the JDK, so that it runs from source even when the build has failed.
 */
final class TestReport {

  private static final int SLOWEST = 10;

  private final Map<String, Double> secondsByClass = new TreeMap<>();
  private final List<String> skipped = new ArrayList<>();
  private final List<String> failed = new ArrayList<>();
  private int passed;

  /** Prints the report for a directory tree; exits with 1 unless {@link #isSuccess}. */
  public static void main(String[] args) throws IOException {
    TestReport report = of(Path.of(args[0]));
    System.out.print(report.text());
    System.exit(report.isSuccess() ? 0 : 1);
  }

  static TestReport of(Path root) throws IOException {
    TestReport report = new TestReport();
    try (Stream<Path> files = Files.walk(root, 6)) {
      for (Path file : files.filter(TestReport::isReport).sorted().toList()) {
        report.add(parse(file));
      }
    }
    return report;
  }

  private static boolean isReport(Path file) {
    return file.toString().matches(".*/target/surefire-reports/TEST-[^/]*\\.xml");
  }

  private static Element parse(Path file) throws IOException {
    try {
      return DocumentBuilderFactory.newInstance()
          .newDocumentBuilder()
          .parse(file.toFile())
          .getDocumentElement();
    } catch (ParserConfigurationException | SAXException e) {
      throw new IOException("cannot parse the test report " + file, e);
    }
  }

  private void add(Element suite) {
    String name = suite.getAttribute("name").replace("io.sandstore.", "");
    secondsByClass.merge(name, Double.parseDouble(suite.getAttribute("time")), Double::sum);
    NodeList tests = suite.getElementsByTagName("testcase");
    for (int i = 0; i < tests.getLength(); i++) {
      Element test = (Element) tests.item(i);
      String title = name + "#" + test.getAttribute("name");
      if (!(record(test, "failure", title, failed)
          || record(test, "error", title, failed)
          || record(test, "skipped", title, skipped))) {
        passed++;
      }
    }
  }

  /** Adds a line to the list if the test has this outcome, and returns whether it has. */
  private static boolean record(Element test, String outcome, String title, List<String> lines) {
    if (!(test.getElementsByTagName(outcome).item(0) instanceof Element found)) {
      return false;
    }
    String reason =
        found.getAttribute("message").isBlank()
            ? found.getTextContent()
            : found.getAttribute("message");
    lines.add(
        title
            + ": "
            + reason
                .strip()
                .lines()
                .findFirst()
                .orElse("no reason given")
                .replaceFirst("^\\S+Exception: ", ""));
    return true;
  }

  /** Returns whether at least one test ran and none failed. */
  boolean isSuccess() {
    return passed > 0 && failed.isEmpty();
  }

  String text() {
    List<String> slowest =
        secondsByClass.entrySet().stream()
            .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
            .limit(SLOWEST)
            .map(
                entry ->
                    String.format(Locale.ROOT, "%6.1f s  %s", entry.getValue(), entry.getKey()))
            .toList();
    return section("Slowest test classes", slowest)
        + section("Skipped tests", skipped)
        + section("Failed tests", failed)
        + "\n%d passed, %d failed, %d skipped\n".formatted(passed, failed.size(), skipped.size());
  }

  private static String section(String heading, List<String> lines) {
    return lines.isEmpty() ? "" : "\n" + heading + ":\n  " + String.join("\n  ", lines) + "\n";
  }
}
