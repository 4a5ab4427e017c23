package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Text;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code history}. */
@Command(
    description = {
      "Looks the path up in the snapshots of its ancestors, and prints each distinct version,",
      "oldest first, with the newest snapshot that has it. For a directory, counts the entries",
      "added (+), deleted (-) and changed (~) since the version before.",
      "See docs/guides/undelete.md."
    })
public final class HistoryCommand extends FileCommand {
  @Parameters(paramLabel = "PATH", description = "file or directory; need not exist any more")
  String path = "";

  @Option(names = "--json", description = "print JSON")
  boolean json;

  /**
   * The differences between two versions of a directory.
   *
   * @param complete false if there may be more
   */
  record Changes(int added, int deleted, int changed, boolean complete) {
    private static final int PAGES_MAX = 16;
    private static final Changes UNKNOWN = new Changes(0, 0, 0, false);

    static Changes between(SandstoreClient client, Version before, Version after)
        throws IOException {
      if (!before.stat().isDirectory() || !after.stat().isDirectory()) {
        return UNKNOWN;
      }
      TreeDiff diff = new TreeDiff(client, before.path(), after.path(), "");
      return Attempts.get(() -> count(diff), Errno.EACCES, Errno.ENOENT).orElse(UNKNOWN);
    }

    private static Changes count(TreeDiff diff) throws IOException {
      int added = 0;
      int deleted = 0;
      int changed = 0;
      for (int pages = 0; pages < PAGES_MAX && diff.hasMore(); pages++) {
        for (TreeDiff.Entry entry : diff.nextPage()) {
          switch (entry.kind()) {
            case ADDED -> added++;
            case REMOVED -> deleted++;
            case CHANGED, ATTRIBUTES -> changed++;
          }
        }
      }
      return new Changes(added, deleted, changed, !diff.hasMore());
    }

    boolean isEmpty() {
      return complete && added + deleted + changed == 0;
    }

    String text() {
      return equals(UNKNOWN)
          ? "directory"
          : "+%d -%d ~%d%s".formatted(added, deleted, changed, complete ? "" : " or more");
    }
  }

  private record Row(Version version, Changes changes) {}

  @Override
  protected void run(SandstoreClient client) throws IOException {
    List<Row> rows = new ArrayList<>();
    for (Version version : Version.all(client, absolute(path))) {
      if (rows.isEmpty()) {
        rows.add(new Row(version, Changes.UNKNOWN));
        continue;
      }
      Version before = rows.getLast().version;
      Changes changes = Changes.between(client, before, version);
      boolean same = changes.isEmpty() || isSameFile(before, version.stat());
      rows.add(new Row(version, same ? rows.removeLast().changes : changes));
    }
    if (rows.isEmpty()) {
      throw noVersion(absolute(path));
    }
    if (json) {
      Output.json(rows.stream().map(HistoryCommand::fields).toList());
      return;
    }
    row("TIME", "CONTENTS", "PATH");
    for (Row each : rows) {
      FileStat stat = each.version.stat();
      row(
          each.version.time(),
          stat.isDirectory() ? each.changes.text() : Text.bytes(stat.size()),
          Escapes.value(each.version.path()));
    }
  }

  static PosixException noVersion(String path) {
    return new PosixException(
        Errno.ENOENT,
        "no snapshot that you can read has %s; 'sandstore snapshot schedule' takes them regularly"
            .formatted(path));
  }

  private static boolean isSameFile(Version before, FileStat now) {
    return !now.isDirectory()
        && before.hasContentsOf(now)
        && before.stat().ctime().equals(now.ctime());
  }

  private static void row(Object... columns) {
    System.out.printf("%-24s  %16s  %s%n", columns);
  }

  private static Map<String, Object> fields(Row row) {
    Map<String, Object> fields = json(row.version.path(), row.version.stat());
    fields.put("snapshot_ms", row.version.time().toEpochMilli());
    return fields;
  }
}
