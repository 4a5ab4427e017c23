package io.sandstore.mcp;

import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The tools {@code move} and {@code delete}. They act on a link itself, not on its target. */
final class EntryTools {
  private final Cluster cluster;
  private final AutoSnapshots snapshots;

  EntryTools(Cluster cluster, AutoSnapshots snapshots) {
    this.cluster = cluster;
    this.snapshots = snapshots;
  }

  List<Tool> tools(Planner planner) {
    return List.of(
        planner.tool(
            "move",
            "Move or rename atomically. If the target is a file, returns a plan to replace it.",
            this::move,
            Parameter.text("source", "File, directory or link"),
            Parameter.text("target", "The new path, including the name")),
        planner.tool(
            "delete",
            "Delete a file, link or directory. Returns a plan first.",
            this::delete,
            Parameter.text("path", "File, directory or link"),
            Parameter.flag("recursive", "Also delete a directory's contents")));
  }

  private Observed entry(String given) throws IOException {
    String path = cluster.resolveEntry(given);
    if (Cluster.names(given).isEmpty() || path.equals("/")) {
      throw Arguments.invalid("cannot move or delete '" + given + "': name a file or directory");
    }
    return Observed.toChange(cluster, path);
  }

  private Change move(Arguments arguments) throws IOException {
    if (arguments.text("target").endsWith("/")) {
      throw Arguments.invalid("argument target must end with the new name, not with '/'");
    }
    Observed source = entry(arguments.text("source"));
    String path = cluster.resolveEntry(arguments.text("target"));
    if (cluster.find(path).isEmpty()) {
      return new Change.Additive(() -> cluster.client().rename(source.path(), path, true));
    }
    Observed target = Observed.toChange(cluster, path);
    if (source.stat().isDirectory() || target.stat().isDirectory()) {
      throw new PosixException(
          Errno.EEXIST,
          target.describe() + " exists: give the new path including the name, or delete it first");
    }
    if (source.stat().inode() == target.stat().inode()) {
      throw Arguments.invalid("source and target are the same file");
    }
    return new Change.Destructive(
        source.state(cluster) + target.state(cluster),
        () ->
            Change.summary(
                "Replace " + target.describe() + " by moving " + source.describe() + "."),
        AutoSnapshots.Scope.containing(path),
        () -> cluster.client().rename(source.path(), path));
  }

  private Change delete(Arguments arguments) throws IOException {
    Observed entry = entry(arguments.text("path"));
    String path = entry.path();
    if (!entry.stat().isDirectory()) {
      WholeFiles files = cluster.files().expectingOverwrites(entry.overwrites());
      return new Change.Destructive(
          entry.state(cluster),
          () -> Change.summary("Delete " + entry.describe() + "."),
          AutoSnapshots.Scope.containing(path),
          () -> files.unlink(path, entry.unchanged()));
    }
    boolean recursive = arguments.flag("recursive");
    if (!recursive && !cluster.client().readdir(path, "", 1).entries().isEmpty()) {
      throw new PosixException(
          Errno.ENOTEMPTY, path + " is not empty: set recursive to delete its contents");
    }
    // The survey is slow, so it precedes the version that is checked.
    Survey survey = survey(path);
    return new Change.Destructive(
        entry.state(cluster),
        () ->
            Change.summary("Delete " + entry.describe() + " and all its contents.")
                .put("files", survey.files())
                .put("bytes", survey.bytes()),
        AutoSnapshots.Scope.containing(path),
        () -> removeDirectory(path, recursive, survey));
  }

  private void removeDirectory(String path, boolean recursive, Survey survey) throws IOException {
    for (String directory : survey.withSnapshots()) {
      snapshots.clear(directory);
    }
    if (recursive) {
      TreeRemoval.remove(cluster.client(), path);
    } else {
      cluster.client().rmdir(path);
    }
  }

  private record Survey(long files, long bytes, List<String> withSnapshots) {}

  /** Counts a tree, and rejects it if a named snapshot would stop its removal halfway. */
  private Survey survey(String top) throws IOException {
    long files = 0;
    long bytes = 0;
    List<String> withSnapshots = new ArrayList<>();
    TreeWalker walker = new TreeWalker(cluster, top, "");
    for (var next = walker.next(); next.isPresent(); next = walker.next()) {
      files++;
      if (!next.get().stat().isDirectory()) {
        bytes += next.get().stat().size();
        continue;
      }
      String directory = Cluster.child(top, next.get().path());
      List<Snapshots.Details> found = cluster.snapshots().listWithoutSizes(directory);
      if (!found.stream().allMatch(AutoSnapshots::isAutomatic)) {
        throw new PosixException(
            Errno.ENOTEMPTY, directory + " has named snapshots: delete them first");
      }
      if (!found.isEmpty()) {
        withSnapshots.add(directory);
      }
    }
    return new Survey(files, bytes, withSnapshots);
  }
}
