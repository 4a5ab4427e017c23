package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.cli.internal.transfer.UndoSnapshots;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.SnapshotRestore;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code snapshot} and its subcommands. */
@Command(
    synopsisSubcommandLabel = "(create | list | restore | delete | schedule)",
    description = {
      "A snapshot is an atomic, read-only copy of a directory that shares its blocks.",
      "Read it at DIR/.snapshots/NAME. See docs/guides/snapshots.md."
    },
    subcommands = {
      SnapshotCommands.Create.class,
      SnapshotCommands.Show.class,
      SnapshotCommands.Restore.class,
      SnapshotCommands.Delete.class,
      ScheduleCommand.class
    })
public final class SnapshotCommands {
  abstract static class OnDirectory extends FileCommand {
    @Parameters(index = "0", paramLabel = "DIR", description = "directory in the cluster")
    String directory = "";
  }

  abstract static class OnSnapshot extends OnDirectory {
    @Parameters(index = "1", paramLabel = "NAME", description = "name of the snapshot")
    String name = "";
  }

  @Command(name = "create", description = "Create a snapshot and print its path.")
  static final class Create extends OnSnapshot {
    @Option(
        names = "--ttl",
        paramLabel = "TIME",
        converter = Quantity.Seconds.class,
        description = "delete it after this time, such as 12h or 7d (default: never)")
    @Nullable Integer ttl;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (ttl == null) {
        new Snapshots(client).create(absolute(directory), name);
      } else {
        new Snapshots(client).create(absolute(directory), name, Duration.ofSeconds(ttl));
      }
      System.out.println(Escapes.value(Snapshots.path(absolute(directory), name)));
    }
  }

  @Command(
      name = "list",
      description = {
        "List the snapshots of a directory, oldest first.",
        "HELD is the data that was deleted or overwritten since, and is kept for the snapshot."
      })
  static final class Show extends OnDirectory {
    @Option(names = "--json", description = "print JSON")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      List<Snapshots.Details> all = new Snapshots(client).details(absolute(directory));
      if (json) {
        Output.json(all.stream().map(Show::fields).toList());
        return;
      }
      Table table =
          new Table()
              .left("CREATED", 20)
              .gap(2)
              .left("EXPIRES", 20)
              .right("SIZE", 10)
              .right("FILES", 7)
              .right("HELD", 10)
              .gap(2)
              .left("NAME");
      for (Snapshots.Details each : all) {
        table.row(
            time(each.created()),
            each.expires().map(Show::time).orElse("never"),
            each.files() == 0 ? "-" : Text.bytes(each.bytes()),
            each.files() == 0 ? "-" : Long.toString(each.files()),
            Text.bytes(each.heldBytes()),
            Escapes.value(
                each.removedPath().isEmpty()
                    ? each.name()
                    : "%s (of the removed %s)".formatted(each.name(), each.removedPath())));
      }
      table.print();
    }

    private static String time(Instant time) {
      return time.truncatedTo(ChronoUnit.SECONDS).toString();
    }

    private static Map<String, Object> fields(Snapshots.Details snapshot) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("name", snapshot.name());
      fields.put("created_ms", snapshot.created().toEpochMilli());
      snapshot.expires().ifPresent(time -> fields.put("expires_ms", time.toEpochMilli()));
      fields.put("creator_uid", Integer.toUnsignedLong(snapshot.creator()));
      fields.put("bytes", snapshot.bytes());
      fields.put("files", snapshot.files());
      fields.put("held_bytes", snapshot.heldBytes());
      fields.put("scheduled", snapshot.scheduled());
      if (!snapshot.removedPath().isEmpty()) {
        fields.put("removed_path", snapshot.removedPath());
      }
      return fields;
    }
  }

  @Command(
      name = "restore",
      description = {
        "Return a directory to the state of a snapshot, atomically up to 100,000 changes.",
        "Later changes are saved first, in a snapshot that lasts 7 days. The snapshot of a removed",
        "directory restores only that directory."
      })
  static final class Restore extends OnSnapshot {
    @Mixin final UndoSnapshots undo = new UndoSnapshots();

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      new SnapshotRestore(client, Output::error)
          .run(absolute(directory), name, undo.protection(client));
    }
  }

  @Command(name = "delete", description = "Delete a snapshot.")
  static final class Delete extends OnSnapshot {
    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      new Snapshots(client).delete(absolute(directory), name);
    }
  }
}
