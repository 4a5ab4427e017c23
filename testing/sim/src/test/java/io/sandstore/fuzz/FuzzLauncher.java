package io.sandstore.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import java.io.PrintWriter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** Runs one fuzz test for testing/fuzz.sh, because Jazzer fuzzes one method in each process. */
public final class FuzzLauncher {

  private FuzzLauncher() {}

  /** Takes the names of a class and a method. */
  public static void main(String[] args) {
    var method = selectMethod(args[0] + "#" + args[1] + "(byte[])");
    var listener = new SummaryGeneratingListener();
    LauncherFactory.create()
        .execute(LauncherDiscoveryRequestBuilder.request().selectors(method).build(), listener);
    listener.getSummary().printFailuresTo(new PrintWriter(System.err, true, UTF_8), 40);
    System.exit(listener.getSummary().getTotalFailureCount() == 0 ? 0 : 1);
  }
}
