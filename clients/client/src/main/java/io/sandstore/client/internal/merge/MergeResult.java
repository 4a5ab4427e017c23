package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import io.sandstore.client.MergePlan;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.wire.CloneChange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Completes the outcomes of a {@link ThreeWayMerge} with the paths that it has not seen: ignored
 * files and repositories. The outcomes remain a consistent tree.
 */
final class MergeResult {
  /** Why the changes in an ignored path land or not. */
  private enum Verdict {
    REQUESTED(true, "ignored by git"),
    DISPLACED(true, "the source's are deleted, because the workspace has replaced their directory"),
    NOT_REQUESTED(false, "ignored by git"),
    SOURCE_CHANGED(false, "ignored by git, and the source has changed the same files"),
    NO_DIRECTORY(false, "ignored by git, and their directory does not land");

    final boolean lands;
    final String reason;

    Verdict(boolean lands, String reason) {
      this.lands = lands;
      this.reason = reason;
    }
  }

  private static final int NAMES_MAX = 5;

  /** These change often, and a new commit also changes a reference. */
  private static final List<String> UNCHECKED_IN_GIT = List.of("objects", "index");

  private record Line(String path, Verdict verdict) {}

  /** For every path that lands or is merged. */
  final NavigableMap<String, PathOutcome> outcomes = new TreeMap<>();

  /** The tops of what stays as it is in the source. */
  final NavigableSet<String> skipped = new TreeSet<>();

  /** Those among them whose changes must still fail the command, so that no new commit is lost. */
  final Set<String> checked = new HashSet<>();

  /** The paths among the outcomes that a review only counts. */
  final Set<String> counted = new HashSet<>();

  final List<String> notes = new ArrayList<>();

  private final ChangeListing listing;
  private final Map<Line, Long> lines =
      new TreeMap<>(Comparator.comparing(Line::path).thenComparing(Line::verdict));

  /** The names of the single files that a line counts. */
  private final Map<Line, List<String>> names = new HashMap<>();

  MergeResult(
      ChangeListing listing, MergeScope scope, List<PathOutcome> merged, boolean landIgnored) {
    this.listing = listing;
    merged.forEach(outcome -> outcomes.put(outcome.path(), outcome));
    takeRecreatedDirectories();
    scope.ignored.forEach((top, paths) -> addIgnored(top, paths, landIgnored));
    for (String git : scope.repositories.keySet()) {
      skip(git);
      checked.add(git);
      UNCHECKED_IN_GIT.stream()
          .map(name -> git + "/" + name)
          .filter(path -> listing.find(path) instanceof CloneChange change && change.hasOurs())
          .forEach(skipped::add);
    }
    dropEmptiedDirectories();
    notes.addAll(scope.notes(outcomes));
    if (!keeps(Snapshots.DIRECTORY)) {
      notes.add("a file named .snapshots lands, so no snapshot can undo this merge or later ones");
    }
  }

  List<MergePlan.Ignored> ignored() {
    List<MergePlan.Ignored> found = new ArrayList<>();
    lines.forEach(
        (line, files) ->
            found.add(new MergePlan.Ignored(line.path, files, line.verdict.lands, reason(line))));
    return found;
  }

  private String reason(Line line) {
    List<String> all = names.getOrDefault(line, List.of());
    String first = String.join(", ", all.subList(0, Math.min(all.size(), NAMES_MAX)));
    return line.verdict.reason
        + (all.isEmpty() ? "" : ": " + first + (all.size() > NAMES_MAX ? ", ..." : ""));
  }

  /** Returns the tops of what the command's digest leaves out. */
  Set<String> unchecked() {
    Set<String> tops = new HashSet<>(skipped);
    tops.removeAll(checked);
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
          && outcomes.containsKey(change.getPath())) {
        set(change, new TakeOurs());
      }
    }
  }

  private void addIgnored(String top, List<CloneChange> paths, boolean landIgnored) {
    Verdict verdict = judge(top, paths, landIgnored);
    if (!verdict.lands) {
      skip(top);
    }
    long files = 0;
    boolean changed = false;
    for (CloneChange change : paths) {
      if (verdict == Verdict.DISPLACED) {
        set(change, change.hasTheirs() ? new Remove() : new KeepTheirs());
      } else if (verdict.lands && change.getOursChanged()) {
        Action own = change.hasOurs() ? new TakeOurs() : new Remove();
        set(change, change.getTheirsChanged() ? new KeepTheirs() : own);
      }
      if (MergeScope.gitDirectory(change.getPath()).isEmpty()) {
        counted.add(change.getPath());
      }
      if (change.getOursChanged() || verdict == Verdict.DISPLACED) {
        changed = true;
        files += isDirectory(change.hasOurs() ? change.getOurs() : change.getBase()) ? 0 : 1;
      }
    }
    if (changed) {
      boolean loose = paths.size() == 1 && files == 1 && !listing.unlisted().contains(top);
      Line line = new Line(loose ? PathParts.parent(top) : top, verdict);
      lines.merge(line, files, Long::sum);
      if (loose) {
        names.computeIfAbsent(line, _ -> new ArrayList<>()).add(PathParts.name(top));
      }
    }
  }

  private Verdict judge(String top, List<CloneChange> paths, boolean landIgnored) {
    CloneChange change = listing.get(top);
    if (change.hasTheirs() && PathParts.ancestors(top).stream().anyMatch(this::getsFile)) {
      return Verdict.DISPLACED;
    }
    if (!landIgnored) {
      return Verdict.NOT_REQUESTED;
    }
    if (paths.stream().anyMatch(this::collides)) {
      return Verdict.SOURCE_CHANGED;
    }
    return !change.hasOurs() || getsDirectory(PathParts.parent(top))
        ? Verdict.REQUESTED
        : Verdict.NO_DIRECTORY;
  }

  /** Returns true if a merge by path could not apply the changes of both sides. */
  private boolean collides(CloneChange change) {
    if (!change.getLanding()) {
      return false;
    }
    if (!change.getTheirsChanged()) {
      CloneChange directory = listing.find(PathParts.parent(change.getPath()));
      return directory != null
          && isDirectory(directory.getBase())
          && !isDirectory(directory.getTheirs());
    }
    if (!change.hasOurs() || !change.hasTheirs()) {
      return change.hasOurs() || change.hasTheirs();
    }
    boolean directories = isDirectory(change.getOurs()) && isDirectory(change.getTheirs());
    return !(directories || change.getSameContents())
        || change.getOurs().getAttributes().getMode()
            != change.getTheirs().getAttributes().getMode();
  }

  private boolean getsFile(String path) {
    PathOutcome outcome = outcomes.get(path);
    return outcome != null
        && (outcome.action() instanceof Write
            || (outcome.action() instanceof TakeOurs && !isDirectory(listing.get(path).getOurs())));
  }

  private boolean getsDirectory(String path) {
    PathOutcome outcome = outcomes.get(path);
    if (outcome == null) {
      return path.isEmpty();
    }
    return switch (outcome.action()) {
      case TakeOurs _ -> isDirectory(listing.get(path).getOurs());
      case KeepTheirs _, Conflict _ -> isDirectory(listing.get(path).getTheirs());
      case Remove _, Write _ -> false;
    };
  }

  /** What stays in the source keeps the directories above it. */
  private void skip(String top) {
    skipped.add(top);
    if (!listing.get(top).hasTheirs()) {
      return;
    }
    for (String directory : PathParts.ancestors(top)) {
      PathOutcome outcome = outcomes.get(directory);
      if (getsFile(directory)) {
        notes.add(
            "%s does not land, because the source has changed the repository %s"
                .formatted(directory, top));
      } else if (outcome == null || !(outcome.action() instanceof Remove)) {
        continue;
      }
      set(listing.get(directory), new KeepTheirs());
    }
  }

  /** As in git, a new directory that has only ignored files is not a change. */
  private void dropEmptiedDirectories() {
    TreeSet<String> directories = new TreeSet<>();
    skipped.forEach(top -> directories.addAll(PathParts.ancestors(top)));
    for (String directory : directories.descendingSet()) {
      if (listing.find(directory) instanceof CloneChange change
          && !change.hasTheirs()
          && !change.hasBase()
          && outcomes.get(directory) instanceof PathOutcome outcome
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
