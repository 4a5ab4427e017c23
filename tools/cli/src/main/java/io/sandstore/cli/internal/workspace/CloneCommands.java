package io.sandstore.cli.internal.workspace;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.file.QuotaCommands;
import io.sandstore.cli.internal.file.UserIds;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.StandardOutput;
import io.sandstore.cli.internal.transfer.UndoSnapshots;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.Patches;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that create, compare, promote and discard clones. */
public final class CloneCommands {
  private CloneCommands() {}

  @Command(
      description = {
        "The copy is atomic and shares all blocks with its source, which may have any size.",
        "See docs/guides/snapshots.md."
      })
  public static final class Clone extends FileCommand {
    @Parameters(index = "0", paramLabel = "SRC", description = "directory or snapshot to copy")
    String source = "";

    @Parameters(index = "1", paramLabel = "DST", description = "path of the clone; must not exist")
    String destination = "";

    @Option(
        names = "--owner",
        paramLabel = "USER",
        description = "give all copies to this user name or UID[:GID]; for admins")
    @Nullable String owner;

    @Mixin final QuotaCommands.LimitOptions limits = new QuotaCommands.LimitOptions();

    @Override
    protected void run(SandstoreClient client) throws IOException {
      long bytesMax = limits.bytesOr(Quotas.UNLIMITED);
      long filesMax = limits.filesOr(Quotas.UNLIMITED);
      Workspaces workspaces = new Workspaces(client);
      String clone = absolute(destination);
      Optional<UserIds> ids =
          owner == null ? Optional.empty() : Optional.of(UserIds.parse(client, owner));
      new WorkspaceService(client)
          .clone(absolute(source), clone, ids.map(id -> new Workspaces.Owner(id.uid(), id.gid())));
      if (limits.isGiven()) {
        try {
          new Quotas(client).setForDirectory(clone, bytesMax, filesMax);
        } catch (PosixException e) {
          var _ =
              workspaces.discard(
                  clone, 0, Undo.Mode.NO_SNAPSHOT); // It must not remain without its quota.
          throw e;
        }
      }
    }
  }

  @Command(
      description = {
        "Prints A (added), D (deleted), M (modified) or P (only attributes) and the path.",
        "With one argument, shows what a clone has changed since it was created, and prints",
        "a version for 'promote' on standard error. See docs/guides/snapshots.md."
      })
  public static final class Diff extends FileCommand {
    @Parameters(
        arity = "1..2",
        paramLabel = "DIR",
        description = "the old and the new directory, or a clone")
    List<String> directories = new ArrayList<>();

    @Option(names = "--json", description = "print a JSON array")
    boolean json;

    @Option(
        names = {"-v", "--verbose"},
        description = "list the attributes that differ below each path")
    boolean verbose;

    @Option(
        names = {"-p", "--patch"},
        description = "also show the contents of text files up to 1 MiB, as a unified diff")
    boolean patch;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (patch && json) {
        throw new IllegalArgumentException("--patch and --json cannot be combined");
      }
      String now = absolute(directories.getLast());
      if (directories.size() == 2) {
        String before = absolute(directories.getFirst());
        print(client, before, now, new TreeDiff(client, before, now, ""));
        return;
      }
      String source = new Workspaces(client).source(now);
      try {
        print(new WorkspaceService(client).ownChanges(now, source));
      } catch (PosixException e) {
        if (e.errno() != Errno.E2BIG && e.errno() != Errno.EPROTO) {
          throw e;
        }
        System.err.println(
            Attempts.get(() -> "version " + new Workspaces(client).version(now), Errno.E2BIG)
                .orElse("the clone is too large to have a version"));
        // A patch of these needs both files by their paths.
        boolean own = e.errno() == Errno.E2BIG && !patch;
        print(
            client,
            source,
            now,
            own
                ? TreeDiff.sinceCloned(client, now, source, "")
                : new TreeDiff(client, source, now, ""));
      }
    }

    private void print(MergePlan own) throws IOException {
      System.err.println("version " + own.version());
      own.notes().forEach(note -> System.err.println(Escapes.value(note)));
      if (patch) {
        warnOfOmitted(
            patches()
                .print(own, own.changes(), each -> line(entry(each)) + details(each.attributes())));
        return;
      }
      Lines lines = new Lines();
      for (MergePlan.Change change : own.changes()) {
        lines.add(entry(change), change.attributes());
      }
      lines.finish();
    }

    private static Patches patches() {
      return new Patches(System.out, StandardOutput.mayBeTerminal());
    }

    /** Uses standard error, because the tools that apply a patch ignore its other lines. */
    private static void warnOfOmitted(long omitted) {
      if (omitted > 0) {
        Output.error(
            "the patch omits %d file(s) or link(s), which it only names".formatted(omitted));
      }
    }

    private static TreeDiff.Entry entry(MergePlan.Change change) {
      return new TreeDiff.Entry(
          change.path(), change.kind(), change.after().or(change::before).orElseThrow());
    }

    private void print(SandstoreClient client, String before, String now, TreeDiff diff)
        throws IOException {
      if (patch) {
        warnOfOmitted(
            patches().print(client, before, now, diff, e -> line(e) + details(diff.attributes(e))));
        return;
      }
      Lines lines = new Lines();
      while (diff.hasMore()) {
        for (TreeDiff.Entry entry : diff.nextPage()) {
          lines.add(entry, diff.attributes(entry));
        }
        lines.flush();
      }
      lines.finish();
    }

    private String details(List<String> attributes) {
      return verbose && !attributes.isEmpty()
          ? "    " + Escapes.value(String.join(", ", attributes)) + "\n"
          : "";
    }

    private static String line(TreeDiff.Entry entry) {
      String letter =
          switch (entry.kind()) {
            case ADDED -> "A ";
            case REMOVED -> "D ";
            case CHANGED -> "M ";
            case ATTRIBUTES -> "P ";
          };
      return letter + Escapes.value(entry.path()) + (entry.stat().isDirectory() ? "/\n" : "\n");
    }

    /** After an error a JSON array stays open, so that it cannot pass for the whole diff. */
    private final class Lines {
      private @Nullable ObjectMapper mapper;
      private final StringBuilder text = new StringBuilder(json ? "[" : "");
      private String separator = "";

      void add(TreeDiff.Entry entry, List<String> attributes) throws IOException {
        if (!json) {
          text.append(line(entry)).append(details(attributes));
          return;
        }
        Map<String, Object> fields = json(entry.path(), entry.stat());
        fields.put("change", entry.kind().name().toLowerCase(Locale.ROOT));
        fields.put("attributes", attributes);
        mapper = mapper == null ? new ObjectMapper() : mapper; // It is slow to load.
        text.append(separator).append(mapper.writeValueAsString(fields));
        separator = ",";
      }

      void flush() {
        System.out.print(text);
        text.setLength(0);
      }

      void finish() {
        text.append(json ? "]\n" : "");
        flush();
      }
    }
  }

  @Command(
      description = {
        "Makes the source equal to the clone and removes the clone, atomically. Fails if",
        "the source has changed since the clone was created."
      })
  public static final class Promote extends FileCommand {
    @Parameters(
        index = "0",
        paramLabel = "CLONE",
        description = "directory created by 'sandstore clone'")
    String clone = "";

    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "SRC",
        description = "its source (default: the path that was cloned)")
    @Nullable String source;

    @Option(
        names = "--force",
        description = "overwrite the changes made to the source; a snapshot keeps them for 7 days")
    boolean force;

    @Option(
        names = "--merge",
        description =
            "keep the changes made to the source; git merges a repository; a conflict changes nothing")
    boolean merge;

    @Option(
        names = "--if-version",
        paramLabel = "VERSION",
        description =
            "fail if the changes differ from those for which 'sandstore diff' printed this")
    @Nullable String version;

    @Mixin final UndoSnapshots undo = new UndoSnapshots();

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      Workspaces workspaces = new Workspaces(client);
      String onto = source == null ? workspaces.source(absolute(clone)) : absolute(source);
      if (force && merge) {
        throw new PosixException(Errno.EINVAL, "--merge and --force exclude each other");
      }
      WorkspaceService service = LocalWorkspace.service(client);
      Optional<String> reviewed = Optional.ofNullable(version);
      Landed result =
          merge
              ? service.merge(absolute(clone), onto, reviewed, undo.mode())
              : service.promote(absolute(clone), onto, force, reviewed, undo.mode());
      result.notes().forEach(note -> System.err.println(Escapes.value(note)));
      for (MergePlan.Branch branch : result.branches()) {
        System.err.println(Escapes.value("the clone's commits are in the branch " + branch.name()));
      }
      result
          .snapshot()
          .map(name -> "the previous state is in " + Snapshots.path(onto, name))
          .ifPresent(note -> System.err.println(Escapes.value(note)));
      result
          .snapshot()
          .ifPresent(
              name -> System.err.println("to return to it: " + Undo.restoreCommand(onto, name)));
      result
          .workspace()
          .ifPresent(back -> System.err.println("to get what did not land: " + back.command()));
      System.out.println(Escapes.value("promoted " + absolute(clone) + " to " + onto));
    }
  }

  public static final class Discard extends FileCommand {
    @Parameters(paramLabel = "CLONE", description = "directory created by 'sandstore clone'")
    String clone = "";

    @Mixin final UndoSnapshots undo = new UndoSnapshots();

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      LocalWorkspace.service(client)
          .discard(absolute(clone), 0, undo.mode())
          .ifPresent(UndoSnapshots::print);
    }
  }
}
