package io.sandstore.mcp;

import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.trees.Moves;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.util.List;

/** The tools {@code move} and {@code delete}. They act on a link itself, not on its target. */
final class EntryTools {
  private final Cluster cluster;

  private final AutoSnapshots automatic;

  EntryTools(Cluster cluster, AutoSnapshots automatic) {
    this.automatic = automatic;
    this.cluster = cluster;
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
    if (Cluster.names(given).isEmpty() || cluster.isRoot(path)) {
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
      return new Change.Additive(() -> Moves.move(cluster.client(), source.path(), path, true));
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
        () -> Moves.move(cluster.client(), source.path(), path, false));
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
    // These are slow, so they precede the version that is checked.
    int snapshots = new TreeDelete(cluster.client()).check(path);
    Size size = size(entry);
    return new Change.Destructive(
        entry.state(cluster),
        () ->
            Change.summary("Delete " + entry.describe() + " and all its contents.")
                .put("files", size.files())
                .put("bytes", size.bytes()),
        AutoSnapshots.Scope.containing(path),
        () -> {
          if (recursive) {
            TreeRemoval.remove(cluster.client(), path, Undo.Mode.SNAPSHOT)
                .forEach(automatic::recordUndo);
          } else {
            removeEmpty(path, snapshots);
          }
        });
  }

  /**
   * Of the directory's snapshots, deletes only those of tool calls. Any other prevents the removal.
   */
  private void removeEmpty(String path, int snapshots) throws IOException {
    AutomaticSnapshots all = new AutomaticSnapshots(cluster.client());
    List<TreeRecord> own = all.list(path, AutoSnapshots.PURPOSE);
    if (own.size() >= snapshots) {
      for (TreeRecord snapshot : own) {
        all.delete(snapshot);
      }
    }
    cluster.client().rmdir(path);
  }

  private record Size(long files, long bytes) {}

  private Size size(Observed top) throws IOException {
    long files = 0;
    long bytes = 0;
    TreeWalk walk = new TreeWalk(cluster.client().parts(), top.path(), top.stat());
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      files++;
      bytes += entry.stat().isDirectory() ? 0 : entry.stat().size();
    }
    return new Size(files, bytes);
  }
}
