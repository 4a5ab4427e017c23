package io.sandstore.cli;

import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Raises the feature level without waiting for the end of the rollback period. */
@Command(
    name = "finalize",
    description =
        "Raise the cluster's feature level now instead of one hour after the last node was "
            + "upgraded. The previous release cannot run in the cluster afterwards. Needs the "
            + "admin role. Exits with 1 if a member runs an older release, and with 75 if one "
            + "does not respond.",
    mixinStandardHelpOptions = true)
final class FinalizeUpgradeCommand implements Callable<Integer> {

  @Mixin final Target target = new Target();

  @Override
  public Integer call() throws IOException {
    try (SandstoreClient client = target.connect()) {
      System.out.printf(
          "the upgrade is final: the cluster is at feature level %d%n", client.finalizeUpgrade());
    }
    return ExitCode.DONE.number();
  }
}
