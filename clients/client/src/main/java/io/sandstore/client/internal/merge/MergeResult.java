package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Completes the outcomes of a {@link ThreeWayMerge} for the paths that it has not seen, because
 * they are skipped. The outcomes remain a consistent tree.
 */
final class MergeResult {

  /** For every path that is not skipped. */
  final NavigableMap<String, PathOutcome> outcomes = new TreeMap<>();

  final MergeScope scope;
  private final ChangeListing listing;

  MergeResult(MergeScope scope, List<PathOutcome> merged) {
    this.scope = scope;
    this.listing = scope.listing();
    merged.forEach(outcome -> outcomes.put(outcome.path(), outcome));
    takeRecreatedDirectories();
    scope.skipped.forEach(this::keepDirectoriesAbove);
    dropEmptiedDirectories();
  }

  /** Returns the tops of what the command's digest leaves out. */
  Set<String> unchecked() {
    Set<String> tops = new HashSet<>(scope.skipped);
    tops.removeAll(scope.checked);
    return tops;
  }

  /** Returns true if the source keeps its own version of a path. */
  boolean keeps(String path) {
    PathOutcome outcome = outcomes.get(path);
    return outcome == null || outcome.action() instanceof KeepTheirs;
  }

  SortedMap<String, PathOutcome> below(String directory) {
    return outcomes.subMap(directory + "/", directory + (char) ('/' + 1));
  }

  /** The cluster decides whether such a directory stays in place, by the rules for owners. */
  private void takeRecreatedDirectories() {
    for (CloneChange change : listing.all()) {
      if (change.getOursChanged()
          && !change.getTheirsChanged()
          && isDirectory(change.getOurs())
          && isDirectory(change.getTheirs())
          && outcomes.containsKey(change.getPath())
          && !(outcomes.get(change.getPath()).action() instanceof Conflict)) {
        set(change, new TakeOurs());
      }
    }
  }

  private void keepDirectoriesAbove(String top) {
    if (!listing.get(top).hasTheirs()) {
      return;
    }
    for (String directory : ClusterPaths.ancestors(top)) {
      PathOutcome outcome = outcomes.get(directory);
      if (outcome == null) {
        continue;
      }
      CloneChange change = listing.get(directory);
      Action action = outcome.action();
      if (action instanceof Remove) {
        set(change, new KeepTheirs());
      } else if (action instanceof Write
          || (action instanceof TakeOurs && !isDirectory(change.getOurs()))) {
        set(
            change,
            FileMerge.conflict(
                "a file would replace the source's %s: move or remove that first".formatted(top)));
      }
    }
  }

  /** A new directory in which everything is skipped is not a change. */
  private void dropEmptiedDirectories() {
    TreeSet<String> directories = new TreeSet<>();
    scope.skipped.forEach(top -> directories.addAll(ClusterPaths.ancestors(top)));
    for (String directory : directories.descendingSet()) {
      CloneChange change = listing.find(directory);
      PathOutcome outcome = outcomes.get(directory);
      if (change != null
          && !change.hasTheirs()
          && !change.hasBase()
          && outcome != null
          && outcome.action() instanceof TakeOurs
          && below(directory).keySet().stream().allMatch(this::keeps)) {
        set(change, new KeepTheirs());
      }
    }
  }

  private void set(CloneChange change, Action action) {
    String path = change.getPath();
    outcomes.put(
        path, new PathOutcome(path, action, ChangeListing.versions(change), Optional.empty()));
  }
}
