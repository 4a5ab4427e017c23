package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import io.sandstore.client.MergePlan;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.wire.CloneChange;
import java.util.ArrayList;
import java.util.Comparator;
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
    REQUESTED(true, "ignored by git, and unchanged in the source"),
    DISPLACED(true, "the workspace has replaced their directory"),
    NOT_REQUESTED(false, "ignored by git"),
    SOURCE_CHANGED(false, "ignored by git, and the source has changed them too"),
    NO_DIRECTORY(false, "ignored by git, and their directory does not land");

    final boolean lands;
    final String reason;

    Verdict(boolean lands, String reason) {
      this.lands = lands;
      this.reason = reason;
    }
  }

  private record Line(String path, Verdict verdict) {}

  /** For every path that lands or is merged. */
  final NavigableMap<String, PathOutcome> outcomes = new TreeMap<>();

  /** The tops of what stays as it is in the source. */
  final NavigableSet<String> skipped = new TreeSet<>();

  /** The paths among the outcomes that a review only counts. */
  final Set<String> counted = new HashSet<>();

  final List<String> notes = new ArrayList<>();

  private final ChangeListing listing;
  private final Map<Line, Long> lines =
      new TreeMap<>(Comparator.comparing(Line::path).thenComparing(Line::verdict));

  MergeResult(
      ChangeListing listing, MergeScope scope, List<PathOutcome> merged, boolean landIgnored) {
    this.listing = listing;
    merged.forEach(outcome -> outcomes.put(outcome.path(), outcome));
    takeRecreatedDirectories();
    scope.ignored.forEach((top, paths) -> addIgnored(top, paths, landIgnored));
    scope.repositories.keySet().forEach(this::skip);
    dropEmptiedDirectories();
    notes.addAll(scope.notes(outcomes));
  }

  List<MergePlan.Ignored> ignored() {
    List<MergePlan.Ignored> found = new ArrayList<>();
    lines.forEach(
        (line, files) ->
            found.add(
                new MergePlan.Ignored(line.path, files, line.verdict.lands, line.verdict.reason)));
    return found;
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
        set(change, change.hasOurs() ? new TakeOurs() : new Remove());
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
      lines.merge(new Line(loose ? PathParts.parent(top) : top, verdict), files, Long::sum);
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
    if (paths.stream().anyMatch(CloneChange::getTheirsChanged)) {
      return Verdict.SOURCE_CHANGED;
    }
    return !change.hasOurs() || getsDirectory(PathParts.parent(top))
        ? Verdict.REQUESTED
        : Verdict.NO_DIRECTORY;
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
      CloneChange change = listing.get(directory);
      if (!change.hasTheirs()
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
