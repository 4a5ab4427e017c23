package io.sandstore.console;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.SubtreeCopies;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListedCopy;
import io.sandstore.wire.Location;
import io.sandstore.workspaces.WorkspaceLifecycle;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Finds the snapshots and workspaces that belong to a tree. The cluster lists them for an admin.
 * For other callers, directories are examined down to {@link #DEPTH}.
 */
record CopySearch(SandstoreClient client) {
  private static final int DEPTH = 3;
  private static final Scan NOT_SCANNED = new Scan(0, true, 0);

  /**
   * @param depth the number of levels that were examined, or 0 for all
   */
  record Found<T>(List<T> entries, Scan scan, int depth) {}

  record SnapshotCount(String path, int snapshots) {}

  record WorkspaceInfo(String path, String source, long created) {}

  private interface Examination<T> {
    Optional<T> of(String directory) throws IOException;
  }

  /** Returns the directories below a path that have snapshots. */
  Found<SnapshotCount> snapshots(String top) throws IOException {
    Map<String, Integer> counts = new TreeMap<>();
    Consumer<ListedCopy> count =
        copy -> {
          if (!copy.getName().isEmpty() && !copy.getSourcePath().equals(top)) {
            counts.merge(copy.getSourcePath(), 1, Integer::sum);
          }
        };
    if (list(top, count)) {
      var entries =
          counts.entrySet().stream().map(e -> new SnapshotCount(e.getKey(), e.getValue()));
      return new Found<>(entries.toList(), NOT_SCANNED, 0);
    }
    return scan(top, DEPTH, this::countSnapshots);
  }

  private Optional<SnapshotCount> countSnapshots(String directory) throws IOException {
    return ifReachable(() -> new Snapshots(client).listWithoutSizes(directory))
        .filter(all -> !all.isEmpty())
        .map(all -> new SnapshotCount(directory, all.size()));
  }

  /** Returns the clones that are in a tree, and those whose source is. */
  Found<WorkspaceInfo> workspaces(String top, WorkspaceLifecycle lifecycle) throws IOException {
    var _ = ClusterFiles.requireDirectory(client, top);
    Set<String> candidates = new TreeSet<>(Set.of(top));
    Consumer<ListedCopy> collect =
        copy -> {
          if (!copy.getClonePath().isEmpty()
              && (isIn(copy.getClonePath(), top) || isIn(copy.getSourcePath(), top))) {
            candidates.add(copy.getClonePath());
          }
        };
    if (list("/", collect)) {
      return new Found<>(describeAll(candidates), NOT_SCANNED, 0);
    }
    Found<WorkspaceInfo> below = scan(top, DEPTH, this::describe);
    below.entries.forEach(clone -> candidates.add(clone.path));
    ifReachable(lifecycle::list)
        .ifPresent(all -> all.forEach(workspace -> candidates.add(workspace.path())));
    ifReachable(() -> scan(ClusterPaths.parent(top) + "/", 1, this::describe))
        .ifPresent(siblings -> siblings.entries.forEach(clone -> candidates.add(clone.path)));
    List<WorkspaceInfo> entries = describeAll(candidates);
    entries.removeIf(clone -> !isIn(clone.path, top) && !isIn(clone.source, top));
    return new Found<>(entries, below.scan, DEPTH);
  }

  private static boolean isIn(String path, String top) {
    return path.equals(top) || path.startsWith(top.equals("/") ? top : top + "/");
  }

  private List<WorkspaceInfo> describeAll(Collection<String> paths) throws IOException {
    List<WorkspaceInfo> entries = new ArrayList<>();
    OrderedTasks<Optional<WorkspaceInfo>> requests = pipeline(entries);
    for (String path : paths) {
      requests.add(() -> describe(path));
    }
    requests.finish();
    return entries;
  }

  private Optional<WorkspaceInfo> describe(String path) throws IOException {
    return ifReachable(() -> new Workspaces(client).origin(path))
        .flatMap(origin -> origin)
        .map(origin -> new WorkspaceInfo(path, origin.source(), origin.created().toEpochMilli()));
  }

  /** Returns false if the cluster does not list copies for this caller. */
  private boolean list(String top, Consumer<ListedCopy> receiver) throws IOException {
    return Attempts.run(
        () ->
            SubtreeCopies.forEach(
                client.parts(), Location.newBuilder().setPath(top).build(), receiver),
        Errno.EPERM,
        Errno.EACCES);
  }

  private <T> Found<T> scan(String top, int depth, Examination<T> examine) throws IOException {
    List<T> entries = new ArrayList<>();
    OrderedTasks<Optional<T>> requests = pipeline(entries);
    Scan.Visitor collect =
        (path, entry) -> {
          if (entry.stat().isDirectory()) {
            requests.add(() -> examine.of(path));
          }
          return true;
        };
    Scan scan = Scan.of(client, top, depth, collect);
    requests.finish();
    return new Found<>(entries, scan, depth);
  }

  private <T> OrderedTasks<Optional<T>> pipeline(List<T> results) {
    return OrderedTasks.ofRequests(client.parts().host(), found -> found.ifPresent(results::add));
  }

  private static <T> Optional<T> ifReachable(IoCall<T> request) throws IOException {
    return Attempts.get(request, Errno.EACCES, Errno.ENOENT, Errno.ESTALE);
  }
}
