package io.sandstore.workspaces.git;

import io.sandstore.client.MergePlan;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.MergeScope;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Lets the changes below some paths land or not, and sums them up for the review. */
record IgnoredChanges(MergeScope scope) {

  private static final int NAMES_MAX = 5;

  void drop(Collection<String> tops, String reason) {
    summarize(tops, false, reason);
    tops.forEach(scope::skip);
  }

  /**
   * @param counted the tops that the source ignores too. The review shows the others in full, or
   *     the workspace could add a rule to hide a file
   */
  void land(Set<String> tops, Set<String> counted, String reason) {
    summarize(counted, true, reason);
    changesByTop(tops)
        .forEach(
            (top, changes) ->
                changes.forEach(each -> scope.landWhole(each.getPath(), !counted.contains(top))));
  }

  private Map<String, List<CloneChange>> changesByTop(Collection<String> tops) {
    Set<String> all = Set.copyOf(tops);
    Map<String, List<CloneChange>> groups = new TreeMap<>();
    for (CloneChange change : scope.listing().landing()) {
      ClusterPaths.ancestors(change.getPath() + "/x").stream()
          .filter(all::contains)
          .findFirst()
          .ifPresent(top -> groups.computeIfAbsent(top, _ -> new ArrayList<>()).add(change));
    }
    return groups;
  }

  /** Single files share the line of their directory. */
  private void summarize(Collection<String> tops, boolean lands, String reason) {
    Map<String, Map<String, TreeDiff.Kind>> lines = new TreeMap<>();
    Map<String, List<String>> names = new HashMap<>();
    changesByTop(tops)
        .forEach(
            (top, changes) -> {
              Map<String, TreeDiff.Kind> files = new TreeMap<>();
              changes.forEach(
                  each -> kind(each).ifPresent(kind -> files.put(each.getPath(), kind)));
              boolean single = files.keySet().equals(Set.of(top));
              String line = single ? ClusterPaths.parent(top) : top;
              if (!files.isEmpty() || scope.listing().unlisted().contains(top)) {
                lines.computeIfAbsent(line, _ -> new TreeMap<>()).putAll(files);
              }
              if (single) {
                names.computeIfAbsent(line, _ -> new ArrayList<>()).add(ClusterPaths.name(top));
              }
            });
    lines.forEach(
        (line, files) -> {
          List<String> all = names.getOrDefault(line, List.of());
          String first = String.join(", ", all.subList(0, Math.min(all.size(), NAMES_MAX)));
          String named =
              all.isEmpty() ? "" : ": " + first + (all.size() > NAMES_MAX ? ", ..." : "");
          scope.add(new MergePlan.Ignored(line, files.size(), lands, reason + named, files));
        });
  }

  /** Returns what landing does to a file of the source. Empty for a directory. */
  private static Optional<TreeDiff.Kind> kind(CloneChange change) {
    boolean arrives = change.hasOurs() && !ChangeListing.isDirectory(change.getOurs());
    boolean exists = change.hasTheirs() && !ChangeListing.isDirectory(change.getTheirs());
    if (!change.getOursChanged() || !(arrives || exists)) {
      return Optional.empty();
    }
    return Optional.of(
        !arrives ? TreeDiff.Kind.REMOVED : exists ? TreeDiff.Kind.CHANGED : TreeDiff.Kind.ADDED);
  }
}
