package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.copy.NotCopiedException;
import io.sandstore.wire.Attributes;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine.Option;

/** The options and output of {@code backup --ls}. */
final class ContentsOptions {

  @Option(names = "--ls", description = "list the contents of a backup in PLACE")
  boolean enabled;

  @Option(
      names = "--backup",
      paramLabel = "NAME",
      description =
          "with --ls, name or name prefix of the backup (default: the latest, if all are of one directory)")
  String backup = "";

  @Option(
      names = "--path",
      paramLabel = "PATH",
      description = "with --ls, list only this file or subtree, relative to the backup's source")
  String path = "";

  private boolean damaged;

  void validate() {
    if (!enabled && !(backup.isEmpty() && path.isEmpty())) {
      throw new IllegalArgumentException("--backup and --path need --ls");
    }
  }

  void run(BackupPlace place, boolean json) throws IOException, InterruptedException {
    Backups.contents(place, backup, path, item -> print(item, json), this::report);
    if (damaged) {
      throw new NotCopiedException("backup", "has corrupt pages; run 'sandstore backup --check'");
    }
  }

  private void report(String damage) {
    damaged = true;
    BackupPlaces.fail("not listed: " + damage);
  }

  private static void print(Backups.Item item, boolean json) throws IOException {
    Attributes stat = item.attributes();
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("path", item.path());
      fields.put("type", stat.getType().name().toLowerCase(Locale.ROOT));
      fields.put("mode", stat.getMode());
      fields.put("uid", Integer.toUnsignedLong(stat.getUid()));
      fields.put("gid", Integer.toUnsignedLong(stat.getGid()));
      fields.put("size", stat.getSize());
      fields.put("mtime_ms", stat.getMtimeMs());
      Output.json(fields);
      return;
    }
    char type =
        switch (stat.getType()) {
          case DIRECTORY -> 'd';
          case SYMLINK -> 'l';
          case FIFO -> 'p';
          case SOCKET -> 's';
          case CHARACTER_DEVICE -> 'c';
          case BLOCK_DEVICE -> 'b';
          default -> '-';
        };
    System.out.printf(
        "%s %5d %5d %12d %s %s%n",
        Text.mode(type, stat.getMode()),
        Integer.toUnsignedLong(stat.getUid()),
        Integer.toUnsignedLong(stat.getGid()),
        stat.getSize(),
        Instant.ofEpochMilli(stat.getMtimeMs()).truncatedTo(ChronoUnit.SECONDS),
        Escapes.value(item.path()));
  }
}
