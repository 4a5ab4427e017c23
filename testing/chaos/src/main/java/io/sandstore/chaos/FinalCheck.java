package io.sandstore.chaos;

import io.sandstore.client.SandstoreClient;
import io.sandstore.trees.check.CheckReport;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.trees.check.Diagnostics;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Ends a test with {@code fsck --read}. */
public final class FinalCheck {
  /** The time that the nodes get to repair the replicas that the test has damaged. */
  private static final Duration REPAIR_LIMIT = Duration.ofMinutes(2);

  private FinalCheck() {}

  /**
   * Returns damage immediately, and other findings if they outlast the repairs.
   *
   * @param onProgress runs whenever the check has advanced
   */
  public static List<String> problems(SandstoreClient admin, Runnable onProgress)
      throws IOException, InterruptedException {
    long end = System.nanoTime() + REPAIR_LIMIT.toNanos();
    while (true) {
      CheckReport report =
          new Diagnostics(admin)
              .check(Diagnostics.Options.EVERYTHING, (_, _, _) -> onProgress.run());
      List<String> problems =
          report.findings().stream()
              .filter(finding -> finding.severity() != Severity.NOTICE)
              .map(finding -> "fsck: " + finding)
              .toList();
      if (problems.isEmpty() || report.has(Severity.DAMAGE) || System.nanoTime() - end > 0) {
        return problems;
      }
      Thread.sleep(Duration.ofSeconds(1));
    }
  }
}
