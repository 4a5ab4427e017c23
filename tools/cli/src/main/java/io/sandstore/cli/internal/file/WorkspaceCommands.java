package io.sandstore.cli.internal.file;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that create, compare, promote and discard clones. */
public final class WorkspaceCommands {
  private WorkspaceCommands() {}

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
      if (owner == null) {
        workspaces.clone(absolute(source), clone);
      } else {
        UserIds ids = UserIds.parse(client, owner);
        workspaces.clone(absolute(source), clone, ids.uid(), ids.gid());
      }
      if (limits.isGiven()) {
        try {
          new Quotas(client).setForDirectory(clone, bytesMax, filesMax);
        } catch (PosixException e) {
          workspaces.discard(clone); // It must not remain without its quota.
          throw e;
        }
      }
    }
  }

  @Command(
      description = {
        "Prints A (added), D (deleted), M (modified) or P (only attributes) and the path.",
        "With one argument, shows what promoting a clone changes, and prints the clone's",
        "version on standard error. See docs/guides/snapshots.md."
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
      String before =
          directories.size() == 2
              ? absolute(directories.getFirst())
              : new Workspaces(client).source(now);
      if (directories.size() == 1) {
        System.err.println(
            Attempts.get(() -> "version " + new Workspaces(client).version(now), Errno.E2BIG)
                .orElse("the clone is too large to have a version"));
      }
      TreeDiff diff = new TreeDiff(client, before, now, "");
      if (json) {
        printJson(diff);
        return;
      }
      if (patch) {
        Patches.toStandardOutput()
            .print(client, before, now, diff, e -> line(e) + details(diff.attributes(e)));
        return;
      }
      while (diff.hasMore()) {
        System.out.print(
            diff.nextPage().stream()
                .map(entry -> line(entry) + details(diff.attributes(entry)))
                .collect(Collectors.joining()));
      }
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

    /** After an error the array stays open, so that it cannot pass for the whole diff. */
    private static void printJson(TreeDiff diff) throws IOException {
      ObjectMapper mapper = new ObjectMapper();
      StringBuilder text = new StringBuilder("[");
      String separator = "";
      while (diff.hasMore()) {
        for (TreeDiff.Entry entry : diff.nextPage()) {
          Map<String, Object> fields = json(entry.path(), entry.stat());
          fields.put("change", entry.kind().name().toLowerCase(Locale.ROOT));
          fields.put("attributes", diff.attributes(entry));
          text.append(separator).append(mapper.writeValueAsString(fields));
          separator = ",";
        }
        System.out.print(text);
        text.setLength(0);
      }
      System.out.println("]");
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
            "keep the changes made to other paths of the source; a conflict changes nothing")
    boolean merge;

    @Option(
        names = "--if-version",
        paramLabel = "VERSION",
        description = "fail if the clone has changed since 'sandstore diff CLONE' printed this")
    @Nullable String version;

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
      if (merge) {
        workspaces.merge(absolute(clone), onto, Optional.ofNullable(version));
      } else if (force) {
        workspaces
            .forcePromote(absolute(clone), onto, Optional.ofNullable(version))
            .map(name -> "the previous state is in " + Snapshots.path(onto, name))
            .ifPresent(note -> System.err.println(Escapes.value(note)));
      } else {
        workspaces.promote(absolute(clone), onto, false, Optional.ofNullable(version));
      }
      System.out.println(Escapes.value("promoted " + absolute(clone) + " to " + onto));
    }
  }

  public static final class Discard extends FileCommand {
    @Parameters(paramLabel = "CLONE", description = "directory created by 'sandstore clone'")
    String clone = "";

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      new Workspaces(client).discard(absolute(clone));
    }
  }
}
