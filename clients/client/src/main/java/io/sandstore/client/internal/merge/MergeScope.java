package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import io.sandstore.client.SandstoreClient;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Divides the changed paths into those of repositories, ignored ones, and those to merge. */
final class MergeScope {
  private static final String GIT = ".git";
  private static final int HOOKS_NAMED_MAX = 10;

  /** The paths that are merged one by one. */
  final List<CloneChange> merged = new ArrayList<>();

  /** By a {@code .git} in which nothing may land, its paths. */
  final SortedMap<String, List<CloneChange>> repositories = new TreeMap<>();

  /** By the topmost ignored path, the paths at and below it. They land together or not at all. */
  final SortedMap<String, List<CloneChange>> ignored = new TreeMap<>();

  /** By a {@code .git} that only the workspace has, its paths. They are also in another group. */
  final SortedMap<String, List<CloneChange>> newRepositories = new TreeMap<>();

  private final ChangeListing listing;

  private MergeScope(ChangeListing listing) {
    this.listing = listing;
  }

  /**
   * @param landIgnored if so, only what the source's rules ignore too counts as ignored. Otherwise
   *     the workspace could add a rule, and land files that a review only counts
   */
  static MergeScope of(
      SandstoreClient client,
      String workspace,
      String source,
      ChangeListing listing,
      boolean landIgnored)
      throws IOException {
    MergeScope scope = new MergeScope(listing);
    List<CloneChange> rest = scope.withoutRepositories();
    IgnoreRules rules = IgnoreRules.of(client, workspace, source);
    rules.load(rest.stream().map(MergeScope::decidingPath).toList());
    for (CloneChange change : rest) {
      Optional<String> top = scope.topmostIgnored(rules, change);
      if (top.isPresent()) {
        scope.ignored.computeIfAbsent(top.get(), _ -> new ArrayList<>()).add(change);
      } else {
        scope.merged.add(change);
      }
    }
    scope.ignored.values().removeIf(group -> group.stream().noneMatch(CloneChange::getLanding));
    if (landIgnored && !scope.ignored.isEmpty()) {
      scope.keepIgnoredBy(IgnoreRules.of(client, source));
    }
    return scope;
  }

  private List<CloneChange> withoutRepositories() {
    List<CloneChange> rest = new ArrayList<>();
    SortedMap<String, List<CloneChange>> all = new TreeMap<>();
    for (CloneChange change : listing.all()) {
      gitDirectory(change.getPath())
          .map(git -> all.computeIfAbsent(git, _ -> new ArrayList<>()))
          .orElse(rest)
          .add(change);
    }
    all.values().removeIf(paths -> paths.stream().noneMatch(CloneChange::getLanding));
    all.forEach(
        (git, paths) -> {
          CloneChange top = listing.get(git);
          if (!top.hasBase() && !top.hasTheirs()) {
            newRepositories.put(git, paths);
            rest.addAll(paths);
          } else if (isRemovedWithItsFiles(git, paths)) {
            rest.addAll(paths);
          } else {
            repositories.put(git, paths);
          }
        });
    return rest;
  }

  /** Such a removal cannot meet a conflict, and so never leaves a part of the repository. */
  private boolean isRemovedWithItsFiles(String git, List<CloneChange> paths) {
    CloneChange directory = listing.find(ClusterPaths.parent(git));
    return directory != null
        && !isDirectory(directory.getOurs())
        && paths.stream().noneMatch(CloneChange::getTheirsChanged);
  }

  /** Returns the topmost {@code .git} at or above a path. */
  static Optional<String> gitDirectory(String path) {
    int at = ("/" + path + "/").indexOf("/" + GIT + "/");
    return at < 0 ? Optional.empty() : Optional.of(path.substring(0, at + GIT.length()));
  }

  /** A {@code .git} is ignored only with the directory that holds it. */
  private static String decidingPath(CloneChange change) {
    return gitDirectory(change.getPath()).map(ClusterPaths::parent).orElse(change.getPath());
  }

  private Optional<String> topmostIgnored(IgnoreRules rules, CloneChange change)
      throws IOException {
    String path = decidingPath(change);
    boolean directory = !path.equals(change.getPath()) || hasDirectory(change);
    Optional<String> top = rules.topmostIgnored(path, directory);
    return top.isPresent() && isIgnored(rules, top.get()) ? top : Optional.empty();
  }

  /** A path that has changed its type must be ignored both as a file and as a directory. */
  private boolean isIgnored(IgnoreRules rules, String path) throws IOException {
    CloneChange change = listing.find(path);
    if (change == null) {
      return rules.isIgnored(path, true);
    }
    for (CloneChange.File file : List.of(change.getBase(), change.getOurs(), change.getTheirs())) {
      if (file.hasAttributes() && !rules.isIgnored(path, isDirectory(file))) {
        return false;
      }
    }
    return true;
  }

  private static boolean hasDirectory(CloneChange change) {
    return isDirectory(change.getBase())
        || isDirectory(change.getOurs())
        || isDirectory(change.getTheirs());
  }

  private void keepIgnoredBy(IgnoreRules rules) throws IOException {
    rules.load(ignored.keySet());
    for (String top : List.copyOf(ignored.keySet())) {
      if (!isIgnored(rules, top)) {
        merged.addAll(ignored.remove(top));
      }
    }
  }

  /** Returns a warning for each new repository that lands. */
  List<String> notes(Map<String, PathOutcome> outcomes) {
    List<String> notes = new ArrayList<>();
    newRepositories.forEach(
        (git, paths) -> {
          PathOutcome outcome = outcomes.get(git);
          if (outcome == null || outcome.action() instanceof PathOutcome.KeepTheirs) {
            return;
          }
          List<String> hooks =
              paths.stream()
                  .map(CloneChange::getPath)
                  .filter(path -> ClusterPaths.parent(path).equals(git + "/hooks"))
                  .filter(path -> !path.endsWith(".sample"))
                  .map(ClusterPaths::name)
                  .toList();
          String named =
              String.join(", ", hooks.subList(0, Math.min(hooks.size(), HOOKS_NAMED_MAX)));
          notes.add(
              "%s is new, and lands with its configuration%s: check it before you run git there"
                  .formatted(
                      git,
                      hooks.isEmpty()
                          ? ""
                          : " and %d hook(s) (%s)".formatted(hooks.size(), named)));
        });
    return notes;
  }
}
