package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.Restore;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import java.io.IOException;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Restores a backup into a cluster. */
@Command(
    description =
        "Restore a backup from PLACE into the directory TARGET, with all file metadata and quotas. Owners are matched by the names of their accounts. "
            + "The cluster can have any profile. TARGET is created if it is missing. To resume "
            + "an interrupted restore, run the same command again. Files that cannot be "
            + "restored are listed, and all others are restored.")
public final class RestoreCommand extends RepositoryCommand {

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
      description =
          "name or name prefix of the backup (default: the latest of TARGET, or of the only directory in PLACE)")
  String backup = "";

  @Option(
      names = "--path",
      paramLabel = "PATH",
      description =
          "restore only this file or subtree into TARGET; relative to the backup's source")
  @Nullable String path;

  @Option(
      names = "--overwrite",
      description =
          "allow a non-empty TARGET and replace conflicting files and accounts; a non-empty "
              + "directory in the place of a file is renamed to NAME.displaced-NUMBER")
  boolean overwrite;

  @Option(
      names = "--accounts",
      description = "also restore the users, groups and S3 keys, and the quotas of users")
  boolean accounts;

  @Option(
      names = "-p",
      description = "restore exact modes and owners, even if that opens a path to more users")
  boolean exactModes;

  @Option(
      names = "--numeric-owners",
      description = "keep the backup's uids and gids, whichever accounts have them in the cluster")
  boolean numericOwners;

  @Option(names = "--live-only", description = "do not recreate the backup's snapshots")
  boolean liveOnly;

  @Mixin final UndoSnapshots undo = new UndoSnapshots();

  @Override
  protected boolean isDestructive() {
    return overwrite;
  }

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    Set<Restore.Option> options = EnumSet.noneOf(Restore.Option.class);
    if (overwrite) {
      options.add(Restore.Option.OVERWRITE);
    }
    if (accounts) {
      options.add(Restore.Option.ACCOUNTS);
    }
    if (exactModes) {
      options.add(Restore.Option.EXACT_MODES);
    }
    if (numericOwners) {
      options.add(Restore.Option.NUMERIC_OWNERS);
    }
    if (liveOnly) {
      options.add(Restore.Option.LIVE_ONLY);
    }
    String directory = absolute(to);
    Restore restore =
        new Restore(client, repository(from, false), parallel)
            .waitingForCluster(outageLimit(), RepositoryCommand::notice)
            .protectedBy(undo.protection(client));
    Restore.Report report;
    try (ProgressBar bar = bar("restore")) {
      report =
          path == null
              ? restore.run(backup, directory, options, bar)
              : restore.runPath(backup, path, directory, options, bar);
    }
    report.warnings().forEach(BackupPlaces::warn);
    report.failures().forEach(failure -> fail("not restored: " + failure));
    summarize(directory, report);
    report.requireComplete();
  }

  void summarize(String directory, Restore.Report report) throws IOException {
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("name", report.name());
      fields.put("files", report.files());
      fields.put("bytes", report.bytes());
      fields.put("accounts", report.accounts());
      fields.put("failed", report.failures().stream().map(Restore.Failure::what).toList());
      Output.json(fields);
    } else {
      System.out.printf(
          "restored backup %s into %s: %s, %s%s%s%n",
          Escapes.value(report.name()),
          Escapes.value(directory),
          count(report.files(), "file"),
          Text.bytes(report.bytes()),
          accounts ? ", " + count(report.accounts(), "account") : "",
          report.failures().isEmpty() ? "" : "; " + report.failures().size() + " failed");
    }
  }
}
