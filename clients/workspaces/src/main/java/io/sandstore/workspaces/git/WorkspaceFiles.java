package io.sandstore.workspaces.git;

import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.MergeScope;
import io.sandstore.client.internal.merge.PathOutcome;
import io.sandstore.client.internal.merge.Repositories;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.util.Collection;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Sorts what a workspace has changed in one repository. Paths are relative to that repository. Not
 * thread-safe.
 */
final class WorkspaceFiles {

  private static final String IGNORED = "ignored by git";

  /** The changed paths outside {@code .git} and outside other repositories. */
  final NavigableMap<String, CloneChange> own = new TreeMap<>();

  /** The repositories in it that the source has too, and that are not ignored. */
  final Set<String> nested = new TreeSet<>();

  /** The submodules that only the workspace has a repository for, or neither. */
  private final Set<String> uninitialized = new TreeSet<>();

  /** The paths that are ignored, and the untracked repositories that only the workspace has. */
  private final Set<String> ignored;

  private final MergeScope scope;
  private final String root;
  private final Map<String, Boolean> types = new TreeMap<>();

  /**
   * @param roots the source's repositories with changed files, relative to the whole workspace
   */
  WorkspaceFiles(MergeScope scope, String root, Checkout workspace, Set<String> roots)
      throws IOException {
    this.scope = scope;
    this.root = root;
    Set<String> embedded = new TreeSet<>();
    for (CloneChange change : RepositoryMerge.below(scope.listing(), root)) {
      String path = relative(change.getPath());
      if (scope.isSkipped(change.getPath())) {
        continue;
      }
      Optional<String> inner =
          ClusterPaths.ancestors(path).reversed().stream()
              .filter(above -> roots.contains(absolute(above)) || isSubmodule(workspace, above))
              .findFirst();
      Optional<String> git = Repositories.gitDirectory(path);
      if (inner.isPresent()) {
        (roots.contains(absolute(inner.get())) ? nested : uninitialized).add(inner.get());
        addType(inner.get());
      } else if (git.isPresent()) {
        embedded.add(git.get());
        addType(ClusterPaths.parent(git.get()));
      } else if (isSubmodule(workspace, path) && ChangeListing.isDirectory(change.getOurs())) {
        (roots.contains(absolute(path)) ? nested : uninitialized).add(path);
      } else {
        own.put(path, change);
        addType(path);
      }
    }
    this.ignored = new TreeSet<>(workspace.ignored(types));
    for (String git : embedded) {
      String directory = ClusterPaths.parent(git);
      if (directory.isEmpty() || workspace.index.tracks(directory)) {
        scope.skip(absolute(git));
      } else if (scope.listing().get(absolute(git)).hasOurs()) {
        ignored.add(directory);
      }
    }
    nested.removeIf(this::isIgnored);
    for (String directory : scope.listing().unlisted()) {
      if (directory.startsWith(absolute(""))
          && own.containsKey(relative(directory))
          && !isIgnored(relative(directory))) {
        throw Git.refusal(
            "the new directory %s has too many entries: ignore or remove it".formatted(directory));
      }
    }
  }

  private static boolean isSubmodule(Checkout workspace, String path) {
    return workspace.index.at(path).filter(GitEntry::isSubmodule).isPresent();
  }

  private void addType(String path) {
    for (String at : ClusterPaths.ancestors(path + "/x")) {
      CloneChange change = scope.listing().find(absolute(at));
      if (change != null) {
        CloneChange.File file =
            change.hasOurs()
                ? change.getOurs()
                : change.hasBase() ? change.getBase() : change.getTheirs();
        types.put(at, ChangeListing.isDirectory(file));
      }
    }
  }

  String absolute(String path) {
    return ClusterPaths.join(root, path);
  }

  private String relative(String path) {
    return root.isEmpty() ? path : path.substring(Math.min(path.length(), root.length() + 1));
  }

  private boolean isIgnored(String path) {
    return topmostIgnored(path).isPresent();
  }

  private Optional<String> topmostIgnored(String path) {
    return ClusterPaths.ancestors(path + "/x").reversed().stream()
        .filter(ignored::contains)
        .findFirst();
  }

  /** Returns the changes that belong into a commit. */
  Map<String, CloneChange> toCommit() {
    Map<String, CloneChange> changes = new TreeMap<>(own);
    changes
        .entrySet()
        .removeIf(each -> !each.getValue().getOursChanged() || isIgnored(each.getKey()));
    return changes;
  }

  /**
   * Decides the ignored paths, and keeps the source's version of all others.
   *
   * @param merged the paths that git changes, which therefore are not ignored
   */
  void decide(Collection<String> merged, boolean landIgnored, Checkout source) throws IOException {
    merged.forEach(path -> ClusterPaths.ancestors(path + "/x").forEach(ignored::remove));
    Map<String, Boolean> tops = new TreeMap<>();
    types.forEach(
        (path, directory) -> {
          Optional<String> top = topmostIgnored(path);
          if (top.equals(Optional.of(path))) {
            tops.put(path, directory);
          } else if (top.isEmpty() && own.containsKey(path)) {
            scope.decide(absolute(path), new PathOutcome.KeepTheirs());
          }
        });
    IgnoredChanges changes = new IgnoredChanges(scope);
    changes.drop(absolute(uninitialized), "a submodule that the source has not initialized");
    if (landIgnored && !tops.isEmpty()) {
      changes.land(absolute(tops.keySet()), absolute(source.ignored(tops)), IGNORED);
    } else {
      changes.drop(absolute(tops.keySet()), IGNORED);
    }
  }

  private Set<String> absolute(Set<String> paths) {
    return paths.stream().map(this::absolute).collect(Collectors.toCollection(TreeSet::new));
  }
}
