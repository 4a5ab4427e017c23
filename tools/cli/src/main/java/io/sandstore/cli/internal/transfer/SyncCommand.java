package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Escapes;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Makes a tree like another. */
@Command(
    description =
        "Copy the contents of directory FROM to directory TO, with permissions and "
            + "modification times; an existing path is opened to more users only with -p. One of them is in the cluster, written sand:/path or "
            + "sand://HOST:PORT/path; the other "
            + "is local. Files with the same size and modification time are skipped, or with "
            + "--checksum, files with the same content. Files that exist only in TO are kept "
            + "unless --delete is given.")
public final class SyncCommand extends CopyCommands.Copy {

  @Parameters(
      index = "0",
      paramLabel = "FROM",
      description = "source: a local directory or sand:/directory")
  String from = "";

  @Parameters(
      index = "1",
      paramLabel = "TO",
      description = "target: a local directory or sand:/directory")
  String to = "";

  @Option(
      names = {"-c", "--checksum"},
      description = "compare files of equal size by content instead of by time")
  boolean checksum;

  @Option(
      names = "--delete",
      description =
          "delete files that exist only in TO, except excluded ones and the copies of unreadable ones")
  boolean delete;

  @Mixin final UndoSnapshots undo = new UndoSnapshots();

  @Option(
      names = {"-n", "--dry-run"},
      description = "print the changes without making them")
  boolean dryRun;

  @Option(
      names = {"-v", "--verbose"},
      description = "print each change")
  boolean verbose;

  @Override
  protected boolean isDestructive() {
    return delete && !dryRun;
  }

  @Override
  Copier.Direction direction() {
    if (Location.hasScheme(to) == Location.hasScheme(from)) {
      throw new IllegalArgumentException(
          "exactly one of FROM and TO must be a cluster path, such as sand:/pictures; to "
              + "copy within the cluster, use cp");
    }
    return Location.hasScheme(to) ? Copier.Direction.UPLOAD : Copier.Direction.DOWNLOAD;
  }

  @Override
  CopyOptions options() {
    return new CopyOptions(CopyOptions.Way.SYNC).checksum(checksum).delete(delete).dryRun(dryRun);
  }

  @Override
  void transfer(SandstoreClient client, Copier copier) throws IOException {
    boolean up = Location.hasScheme(to);
    String remote = Location.withScheme(up ? to : from).path();
    Path local = Location.local(up ? from : to);
    if (!up && copier.findInCluster(remote).isEmpty()) {
      throw new NoSuchFileException(from);
    }
    try (CopyPlan plan = new CopyPlan()) {
      copier.plan(
          plan, up ? local.toRealPath().toString() : remote, up ? remote : local.toString(), true);
      if (dryRun || verbose) {
        plan.describe(
            (change, path) -> System.out.printf("%-6s %s%n", change, Escapes.value(path)));
      }
      if (!dryRun) {
        show("sync", plan, () -> copier.run(plan, undo.protection(client)));
      }
    }
  }
}
