package io.sandstore.deploy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestWatcher;

/** What the cluster looked like when a test failed: the next test may wipe it. */
final class PodsOnFailure implements TestWatcher {

  private static final String LINES = "--tail=80";

  @Override
  public void testFailed(ExtensionContext context, Throwable cause) {
    System.out.printf("%n--- %s failed: %s%n", context.getDisplayName(), cause.getMessage());
    show(new Shell(ManifestsTest.ROOT, Map.of()));
  }

  static void show(Shell shell) {
    try {
      print(shell, "get", "pods,statefulsets,pvc", "-o", "wide");
      print(shell, "get", "events", "--sort-by=.lastTimestamp");
      Shell.Result pods = shell.tryKubectl("get", "pods", "-o", "name");
      for (String pod : pods.code() == 0 ? pods.output().lines().toList() : List.<String>of()) {
        print(shell, "logs", pod.strip(), LINES);
        print(shell, "logs", pod.strip(), "--previous", LINES);
      }
    } catch (Exception e) {
      System.out.println("the cluster does not say more: " + e.getMessage());
    }
  }

  private static void print(Shell shell, String... words) throws Exception {
    System.out.printf(
        "$ kubectl %s%n%s%n", String.join(" ", words), shell.tryKubectl(words).output());
  }
}
