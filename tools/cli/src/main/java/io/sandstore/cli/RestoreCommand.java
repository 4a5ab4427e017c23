package io.sandstore.cli;

import io.sandstore.backup.Restore;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Brings a backup into a cluster. */
@Command(
    name = "restore",
    description =
        "Restore a backup from PLACE into the directory TARGET, with all file metadata. "
            + "The cluster can have any profile. TARGET is created if it is missing. To resume "
            + "an interrupted restore, run the same command again.",
    mixinStandardHelpOptions = true)
final class RestoreCommand extends BackupPlaces {

  @Parameters(
      index = "0",
      paramLabel = "PLACE",
      description = "backup location: a local directory or s3://BUCKET/PREFIX")
  String from = "";

  @Parameters(index = "1", paramLabel = "TARGET", description = "directory in the cluster")
  String to = "";

  @Option(
      names = "--backup",
      paramLabel = "NAME",
      description = "name or name prefix of the backup (default: the latest)")
  String backup = "";

  @Option(
      names = "--overwrite",
      description = "allow a non-empty TARGET and replace conflicting files")
  boolean overwrite;

  @Override
  void run(SandstoreClient client) throws IOException, InterruptedException {
    String name;
    try (Bar bar = new Bar("restore")) {
      name = new Restore(client, place(from), parallel).run(backup, absolute(to), overwrite, bar);
    }
    if (json) {
      print(Map.of("name", name));
    }
  }
}
