package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.BackupPlace;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.s3.BackupBucket;
import io.sandstore.text.Escapes;
import picocli.CommandLine.Option;

/** Options and output that the backup, restore and import commands share. */
abstract class BackupPlaces extends TransferCommand {

  private static final String S3 = "s3://";

  @Option(names = "--json", description = "print the summary as JSON")
  boolean json;

  BackupPlaces() {
    parallel = 16;
  }

  BackupPlace place(String text) {
    checkParallel();
    if (text.isEmpty()) {
      throw new IllegalArgumentException(
          "PLACE is empty: give a local directory or s3://BUCKET/PREFIX");
    }
    return text.startsWith(S3)
        ? BackupBucket.of(System.getenv(), text.substring(S3.length()))
        : new BackupDirectory(Location.local(text));
  }

  static void warn(String message) {
    fail("warning: " + message);
  }

  /** Reports a problem of one file on standard error. */
  static void fail(String message) {
    Output.error(Escapes.value(message));
  }

  static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }
}
