package io.sandstore.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TestReportTest {

  @TempDir Path root;

  private void report(String name, int seconds, String outcome) throws IOException {
    Path reports = Files.createDirectories(root.resolve("core/base/target/surefire-reports"));
    Files.writeString(
        reports.resolve("TEST-" + name + ".xml"),
        "<testsuite name='%s' time='%d'><testcase name='works'>%s</testcase></testsuite>"
            .formatted(name, seconds, outcome));
  }

  @Test
  void listsTheTenSlowestClassesSlowestFirst() throws IOException {
    for (int seconds = 1; seconds <= 11; seconds++) {
      report("Took" + seconds + "Test", seconds, "");
    }
    TestReport report = TestReport.of(root);
    assertThat(report.text())
        .containsSubsequence(
            "Took11Test", "Took10Test", "Took2Test", "11 passed, 0 failed, 0 skipped")
        .doesNotContain("Took1Test");
    assertThat(report.isSuccess()).isTrue();
  }

  @Test
  void namesSkippedAndFailedTestsWithTheirReasons() throws IOException {
    report("PassTest", 1, "");
    report(
        "MountTest",
        1,
        "<skipped>org.opentest4j.TestAbortedException: Assumption failed: needs root\n at x</skipped>");
    report("WrongTest", 1, "<failure message='expected 2'/>");
    report("CrashTest", 1, "<error message='disk full'/>");
    TestReport report = TestReport.of(root);
    assertThat(report.text())
        .contains(
            "MountTest#works: Assumption failed: needs root\n",
            "WrongTest#works: expected 2",
            "CrashTest#works: disk full",
            "1 passed, 2 failed, 1 skipped");
    assertThat(report.isSuccess()).isFalse();
  }

  @Test
  void runThatSkipsEverythingIsNoSuccess() throws IOException {
    report("MountTest", 1, "<skipped/>");
    assertThat(TestReport.of(root).isSuccess()).isFalse();
  }
}
