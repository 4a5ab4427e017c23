package io.sandstore.cli.internal.workspace;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.transfer.UndoSnapshots;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.internal.Text;
import io.sandstore.text.internal.VisibleText;
import io.sandstore.workspaces.WorkspaceLifecycle;
import io.sandstore.workspaces.WorkspaceLifecycle.Workspace;
import io.sandstore.workspaces.WorkspaceNames;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code workspace}, with {@code list} and {@code discard}. */
@Command(
    synopsisSubcommandLabel = "(create | run | list | update | review | merge | discard)",
    description =
        "A workspace is a clone in /workspaces, with a quota and a user who can reach nothing else"
            + " in the cluster. It does not sandbox the local machine. For admins. See"
            + " docs/guides/agents.md.",
    subcommands = {
      StartCommands.Create.class,
      StartCommands.Run.class,
      WorkspaceCommand.ListAll.class,
      MergeCommands.Update.class,
      MergeCommands.Review.class,
      MergeCommands.Merge.class,
      WorkspaceCommand.Discard.class
    })
public final class WorkspaceCommand {

  /** A command on one workspace. */
  abstract static class OnWorkspace extends FileCommand {
    @Parameters(paramLabel = "NAME", description = "the workspace's name, or the path of any clone")
    String workspace = "";

    String path() {
      return resolve(workspace);
    }
  }

  /** Returns the path that an argument means: a workspace's name, or the path of any clone. */
  static String resolve(String argument) {
    return argument.contains("/")
        ? FileCommand.absolute(argument)
        : WorkspaceNames.path(WorkspaceNames.require(argument));
  }

  /** Returns a command line to suggest, in which the workspace is quoted for a shell. */
  static String suggestion(String verb, String path) {
    String word = VisibleText.line(Text.shellWord(WorkspaceNames.argument(path)));
    return "sandstore workspace " + verb + " " + word;
  }

  @Command(
      name = "list",
      description = "List the workspaces, and where they are mounted on this machine.")
  static final class ListAll extends FileCommand {
    @Option(names = "--json", description = "print a JSON array")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      WorkspaceLifecycle lifecycle = LocalWorkspace.service(client).lifecycle();
      List<String> withoutClone = new ArrayList<>(lifecycle.namesWithUser());
      List<Map<String, String>> rows = new ArrayList<>();
      for (Workspace workspace : lifecycle.list()) {
        withoutClone.remove(workspace.name());
        rows.add(fields(workspace, LocalWorkspace.of(client, workspace.path())));
      }
      if (json) {
        Output.json(rows);
      } else {
        rows.forEach(ListAll::print);
      }
      for (String name : withoutClone) {
        Output.warn(
            "%s has a user but no clone; unless it is being created, run '%s'"
                .formatted(name, suggestion("discard", WorkspaceNames.path(name))));
      }
    }

    private static Map<String, String> fields(Workspace workspace, LocalWorkspace local)
        throws IOException {
      Map<String, String> fields = new LinkedHashMap<>();
      fields.put("name", workspace.name());
      fields.put("path", workspace.path());
      fields.put("source", workspace.source());
      fields.put("created", workspace.created().truncatedTo(ChronoUnit.SECONDS).toString());
      fields.put("directory", local.isMounted() ? local.mountPoint().toString() : "");
      return fields;
    }

    private static void print(Map<String, String> row) {
      String directory = row.getOrDefault("directory", "");
      System.out.printf(
          "%-24s %s  %s%s%n",
          row.get("name"),
          row.get("created"),
          VisibleText.name(row.getOrDefault("source", "")),
          directory.isEmpty() ? "" : "  mounted at " + VisibleText.name(directory));
    }
  }

  @Command(
      name = "discard",
      description =
          "Remove a workspace with its user, credentials and quota. A snapshot keeps its files for 7 days. Repeat it after an"
              + " interruption.")
  static final class Discard extends OnWorkspace {
    @Mixin final UndoSnapshots undo = new UndoSnapshots();

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      LocalWorkspace.service(client)
          .discard(path(), 0, undo.mode())
          .ifPresent(UndoSnapshots::print);
    }
  }
}
