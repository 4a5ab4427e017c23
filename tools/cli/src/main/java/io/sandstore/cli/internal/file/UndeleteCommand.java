package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.history.FileHistory;
import io.sandstore.trees.history.MissingEntries;
import io.sandstore.trees.history.Restoration;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code undelete}. */
@Command(
    description = {
      "Copies the newest version that has something to restore, without copying data, and prints",
      "the restored paths. Never replaces a file: a directory that exists gets only its missing",
      "entries, and the old contents of an existing file go to PATH.undeleted-TIME.",
      "See docs/guides/undelete.md."
    })
public final class UndeleteCommand extends FileCommand {
  @Parameters(paramLabel = "PATH", description = "deleted or overwritten file or directory")
  String path = "";

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description =
          "use the newest version up to this time: one from 'sandstore history', "
              + "2024-05-01T12:30 (local), or @SECONDS since the epoch")
  @Nullable String at;

  @Option(
      names = "--to",
      paramLabel = "PATH",
      description = "restore the whole version to this path, which must not exist")
  @Nullable String to;

  @Override
  protected void run(SandstoreClient client) throws IOException {
    String live = absolute(path);
    Optional<FileStat> present =
        Attempts.get(() -> client.lstat(live), Errno.ENOENT, Errno.ENOTDIR);
    Restoration restoration =
        new Restoration(
            client, copy -> System.out.println(Escapes.value(copy)), UndeleteCommand::note);
    if (at == null
        && to == null
        && present.filter(FileStat::isDirectory).isPresent()
        && restoreRemovedTrees(client, live, restoration)) {
      restoration.requireComplete();
      return;
    }
    List<Version> versions = candidates(client, live);
    int index = versions.size() - 1;
    while (at == null && index >= 0 && !helps(client, versions.get(index), live, present)) {
      index--;
    }
    if (index < 0 && to == null) {
      throw new PosixException(
          Errno.EEXIST,
          "nothing to restore: no snapshot has more of %s that you can read; 'sandstore history' lists its versions"
              .formatted(live));
    }
    index = index < 0 ? versions.size() - 1 : index;
    Version version = versions.get(index);
    note("restoring from " + version.path() + " of " + version.time());
    if (to == null) {
      restoration.restore(version, live);
    } else {
      restoration.copy(version.path(), absolute(to));
    }
    pointToOlder(client, versions.subList(0, index), version, live);
    restoration.requireComplete();
  }

  /** Returns false if the directory's own versions have the newest thing to restore. */
  private static boolean restoreRemovedTrees(
      SandstoreClient client, String live, Restoration restoration) throws IOException {
    Optional<FileStat> present = Optional.of(client.lstat(live));
    List<Version> newest = List.of();
    for (Version version : Version.all(client, live).reversed()) {
      if (helps(client, version, live, present)) {
        newest = List.of(version);
        break;
      }
    }
    List<FileHistory.Deleted> trees = FileHistory.removedSince(client, live, newest);
    for (FileHistory.Deleted tree : trees) {
      note("restoring from " + tree.version().path() + " of " + tree.version().time());
      restoration.restore(tree.version(), tree.path());
    }
    boolean older = !newest.isEmpty() && helps(client, newest.getFirst(), live, present);
    if (!trees.isEmpty() && older) {
      note(
          "for what only an older version has: sandstore undelete %s --at %s"
              .formatted(Text.shellWord(live), newest.getFirst().time()));
    }
    return !trees.isEmpty();
  }

  private List<Version> candidates(SandstoreClient client, String live) throws IOException {
    Instant latest = at == null ? Instant.MAX : MakeCommands.Touch.time(at, ZoneId.systemDefault());
    List<Version> all = Version.all(client, live);
    if (all.isEmpty()) {
      throw HistoryCommand.noVersion(live);
    }
    if (all.getFirst().time().isAfter(latest)) {
      throw new PosixException(
          Errno.ENOENT,
          "%s has no version up to %s: the oldest is of %s"
              .formatted(live, latest, all.getFirst().time()));
    }
    return all.stream().filter(version -> !version.time().isAfter(latest)).toList();
  }

  /** The newest snapshots may have been taken after the loss. */
  private static boolean helps(
      SandstoreClient client, Version version, String live, Optional<FileStat> present)
      throws IOException {
    if (present.isEmpty()) {
      return true;
    }
    if (!version.stat().isDirectory() || !present.get().isDirectory()) {
      return !version.hasContentsOf(present.get());
    }
    return !new MissingEntries(client, (_, _) -> false, _ -> {}).search(version.path(), live);
  }

  /** A snapshot can be from the middle of a deletion, or from between a truncation and one. */
  private static void pointToOlder(
      SandstoreClient client, List<Version> older, Version restored, String live)
      throws IOException {
    for (Version version : older.reversed()) {
      boolean hasMore;
      if (restored.stat().isDirectory()) {
        FileHistory.Changes changes = FileHistory.Changes.between(client, version, restored);
        if (changes.isEmpty()) {
          continue;
        }
        hasMore = changes.deleted() > 0;
      } else if (restored.hasContentsOf(version.stat())) {
        continue;
      } else {
        hasMore = restored.stat().size() == 0;
      }
      if (hasMore) {
        note(
            "for what only the version before has: sandstore undelete %s --at %s"
                .formatted(Text.shellWord(live), version.time()));
      }
      return;
    }
  }

  private static void note(String text) {
    Output.error(Escapes.value(text));
  }
}
