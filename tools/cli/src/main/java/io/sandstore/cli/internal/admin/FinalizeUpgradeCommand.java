package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import picocli.CommandLine.Command;

/** Raises the feature level without waiting for the end of the rollback period. */
@Command(
    description =
        "Raise the cluster's feature level now instead of one hour after the last node was "
            + "upgraded. The previous release cannot run in the cluster afterwards. Needs the "
            + "admin role. Exits with 1 if a member runs an older release, and with 75 if one "
            + "does not respond.")
public final class FinalizeUpgradeCommand extends FileCommand {

  @Override
  protected boolean isDestructive() {
    return true;
  }

  @Override
  protected void run(SandstoreClient client) throws IOException {
    System.out.printf(
        "the upgrade is final: the cluster is at feature level %d%n", client.finalizeUpgrade());
  }
}
