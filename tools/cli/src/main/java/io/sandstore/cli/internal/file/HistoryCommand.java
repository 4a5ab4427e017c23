package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.history.FileHistory;
import io.sandstore.trees.history.FileHistory.Row;
import io.sandstore.wire.Errno;
import java.io.IOException;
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

  @Override
  protected void run(SandstoreClient client) throws IOException {
    List<Row> rows = FileHistory.distinct(client, absolute(path));
    if (rows.isEmpty()) {
      throw noVersion(absolute(path));
    }
    if (json) {
      Output.json(rows.stream().map(HistoryCommand::fields).toList());
      return;
    }
    Table table = new Table().left("TIME", 24).gap(2).right("CONTENTS", 16).gap(2).left("PATH");
    for (Row each : rows) {
      FileStat stat = each.version().stat();
      table.row(
          each.version().time(),
          stat.isDirectory() ? each.changes().text() : Text.bytes(stat.size()),
          Escapes.value(each.version().path()));
    }
    table.print();
  }

  static PosixException noVersion(String path) {
    return new PosixException(
        Errno.ENOENT,
        "no snapshot that you can read has %s; 'sandstore snapshot schedule' takes them regularly"
            .formatted(path));
  }

  private static Map<String, Object> fields(Row row) {
    Map<String, Object> fields = json(row.version().path(), row.version().stat());
    fields.put("snapshot_ms", row.version().time().toEpochMilli());
    return fields;
  }
}
