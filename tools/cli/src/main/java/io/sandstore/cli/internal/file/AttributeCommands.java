package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Modes and owners. */
public final class AttributeCommands {

  private AttributeCommands() {}

  /** Changes what is named, or with -R whole trees. */
  abstract static class Change extends FileCommand {
    @Parameters(
        index = "1..*",
        arity = "1..*",
        paramLabel = "PATH",
        description = "paths or patterns")
    List<String> paths = List.of();

    @Option(names = "-R", description = "change directories recursively")
    boolean recursive;

    /** Validates and resolves the arguments before anything is changed. */
    abstract void prepare(SandstoreClient client) throws IOException;

    abstract AttributeChange change(FileStat stat);

    /** Returns true to change symbolic links themselves. */
    boolean changesLinks() {
      return false;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      prepare(client);
      forEach(
          toChange(client).expand(paths),
          path -> {
            FileStat top = client.lstat(path);
            if (recursive && top.isDirectory()) {
              changeContents(client, path, top);
            }
            if (changesLinks()) {
              client.lsetattr(path, change(top));
            } else {
              client.setattr(path, change(top.isSymlink() ? client.stat(path) : top));
            }
          });
    }

    /** Changes each directory after its contents, because the caller may lose access to it. */
    private void changeContents(SandstoreClient client, String path, FileStat top)
        throws IOException {
      StepBatch changes = new StepBatch(client.parts());
      TreeWalk.Unreadable denied = WalkCommands.recording(failures, path);
      TreeWalk walk =
          new TreeWalk(client.parts(), path, top).revisitDirectories().onUnreadable(denied);
      for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
        FileStat stat = entry.stat();
        boolean due = stat.isDirectory() ? entry.leaving() : !stat.isSymlink() || changesLinks();
        if (due && !WalkCommands.isWithheld(entry, path, failures) && entry.depth() > 0) {
          changes.setattr(
              StepBatch.existing(stat.inode()),
              change(stat),
              failures.unlessGone(entry.below(path)));
        }
      }
      changes.flush();
    }
  }

  @Command(
      description =
          "MODE is octal, including the setuid, setgid and sticky bits, or symbolic, such "
              + "as u+rwx,go-w: [ugoa][-+=][rwxXst]. Without u, g, o or a (as in +w), the write "
              + "bits of group and others are unchanged. Symbolic links given as arguments are "
              + "followed; -R skips those inside the tree.")
  public static final class Chmod extends Change {
    @Parameters(
        index = "0",
        paramLabel = "MODE",
        description = "octal (0 to 7777) or symbolic (u+rwx,go-w)")
    String mode = "";

    @Override
    void prepare(SandstoreClient client) {
      Modes.change(mode, 0, false);
    }

    @Override
    AttributeChange change(FileStat stat) {
      return AttributeChange.NONE.withMode(Modes.change(mode, stat.mode(), stat.isDirectory()));
    }
  }

  @Command(
      description =
          "A user or group is a number, or the name of one of the cluster's accounts, which only "
              + "admins can look up. NAME: also sets that user's primary group. Symbolic links "
              + "given as arguments are followed; -R skips those inside the tree.")
  public static final class Chown extends Change {
    private static final String FORMS = "USER, USER:GROUP, :GROUP or NAME:";
    private static final Pattern OWNER = Pattern.compile("([^:]*)(?::([^:]*))?");

    @Parameters(index = "0", paramLabel = "OWNER", description = FORMS)
    String owner = "";

    @Option(
        names = "--no-dereference",
        description = "change symbolic links instead of their targets")
    boolean link;

    private OptionalInt uid = OptionalInt.empty();
    private OptionalInt gid = OptionalInt.empty();

    @Override
    void prepare(SandstoreClient client) throws IOException {
      Matcher parts = OWNER.matcher(owner);
      // A number has no primary group.
      if (!parts.matches() || owner.matches("|\\d*:")) {
        throw new IllegalArgumentException("invalid owner '" + owner + "': expected " + FORMS);
      }
      try {
        resolve(client, parts.group(1), Objects.requireNonNullElse(parts.group(2), ""));
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOENT && e.errno() != Errno.EACCES) {
          throw e;
        }
        // A usage error, so that scripts can tell it from a missing or protected file.
        throw new IllegalArgumentException(
            "invalid owner '%s': %s".formatted(owner, e.getMessage()), e);
      }
    }

    private void resolve(SandstoreClient client, String name, String group) throws IOException {
      if (!name.isEmpty()) {
        UserIds user = UserIds.parse(client, name);
        uid = OptionalInt.of(user.uid());
        if (owner.endsWith(":")) {
          gid = OptionalInt.of(user.gid());
        }
      }
      if (!group.isEmpty()) {
        gid = OptionalInt.of(UserIds.parseGroup(client, group));
      }
    }

    @Override
    boolean changesLinks() {
      return link;
    }

    @Override
    AttributeChange change(FileStat stat) {
      return AttributeChange.NONE.withOwner(uid.orElse(stat.uid()), gid.orElse(stat.gid()));
    }
  }
}
