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
    description = {
      "Brings a backup from PLACE, see backup, into directory TARGET of a cluster of any profile,",
      "with all that the store keeps of files. TARGET is made if it is missing. One that broke off",
      "goes on when the same is called again."
    },
    mixinStandardHelpOptions = true)
final class RestoreCommand extends BackupPlaces {

  @Parameters(index = "0", paramLabel = "PLACE", description = "directory, or s3://BUCKET/PREFIX")
  String from = "";

  @Parameters(index = "1", paramLabel = "TARGET", description = "directory in the cluster")
  String to = "";

  @Option(
      names = "--backup",
      paramLabel = "NAME",
      description = "which one, by its name or how that begins (default: the latest)")
  String backup = "";

  @Option(
      names = "--overwrite",
      description = "into a directory that is not empty: what is in the way is replaced")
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
