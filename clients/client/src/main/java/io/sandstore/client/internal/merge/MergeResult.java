package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import io.sandstore.client.MergePlan;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.util.ArrayList;
import java.util.Collections;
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
    NO_DIRECTORY(false, "ignored by git, and the source has a file in place of their directory");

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

  /** The ignored paths that should land, but cannot. */
  final List<String> stranded = new ArrayList<>();

  final List<String> notes = new ArrayList<>();

  private final ChangeListing listing;
  private final Map<Line, Long> lines =
      new TreeMap<>(Comparator.comparing(Line::path).thenComparing(Line::verdict));

  /** The number of the source's changed files that a line replaces or removes. */
  private final Map<Line, Long> replacements = new HashMap<>();

  /** The names of the single files that a line counts. */
  private final Map<Line, List<String>> names = new HashMap<>();

  /** The files of each line. */
  private final Map<Line, Map<String, TreeDiff.Kind>> kinds = new HashMap<>();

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
          .filter(
              path ->
                  Optional.ofNullable(listing.find(path)).filter(CloneChange::hasOurs).isPresent())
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
            found.add(
                new MergePlan.Ignored(
                    line.path,
                    files,
                    line.verdict.lands,
                    reason(line),
                    Collections.unmodifiableMap(kinds.getOrDefault(line, Map.of())))));
    return found;
  }

  private String reason(Line line) {
    List<String> all = names.getOrDefault(line, List.of());
    String first = String.join(", ", all.subList(0, Math.min(all.size(), NAMES_MAX)));
    Long replaced = replacements.get(line);
    return (replaced == null ? "" : replaced + " replace changes of the source; ")
        + line.verdict.reason
        + (all.isEmpty() ? "" : ": " + first + (all.size() > NAMES_MAX ? ", ..." : ""));
  }

  /** Returns true if only the undo snapshot will have some ignored files of the source. */
  boolean replacesIgnored() {
    return !replacements.isEmpty();
  }

  /** Returns the lines of {@link #ignored} that drop a change of either side. */
  List<String> losses() {
    return lines.keySet().stream()
        .filter(line -> line.verdict != Verdict.REQUESTED || replacements.containsKey(line))
        .map(
            line ->
                "%d changed file(s) in %s/ %s (%s)"
                    .formatted(
                        lines.get(line),
                        line.path.isEmpty() ? "." : line.path,
                        line.verdict.lands ? "land" : "do not land",
                        reason(line)))
        .toList();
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
    Verdict verdict = judge(top, landIgnored);
    if (!verdict.lands) {
      skip(top);
    }
    long files = 0;
    long replaced = 0;
    boolean changed = false;
    Map<String, TreeDiff.Kind> found = new HashMap<>();
    for (CloneChange change : paths) {
      if (verdict == Verdict.DISPLACED) {
        set(change, change.hasTheirs() ? new Remove() : new KeepTheirs());
        replaced += change.hasTheirs() && change.getTheirsChanged() ? 1 : 0;
      } else if (verdict.lands && change.getLanding()) {
        replaced += land(change) ? 1 : 0;
      }
      if (MergeScope.gitDirectory(change.getPath()).isEmpty()) {
        counted.add(change.getPath());
      }
      kind(change, verdict).ifPresent(kind -> found.put(change.getPath(), kind));
      if (change.getOursChanged() || verdict == Verdict.DISPLACED) {
        changed = true;
        files += isDirectory(change.hasOurs() ? change.getOurs() : change.getBase()) ? 0 : 1;
      }
    }
    if (changed) {
      boolean loose = paths.size() == 1 && files == 1 && !listing.unlisted().contains(top);
      Line line = new Line(loose ? ClusterPaths.parent(top) : top, verdict);
      lines.merge(line, files, Long::sum);
      kinds.computeIfAbsent(line, _ -> new TreeMap<>()).putAll(found);
      if (replaced > 0) {
        replacements.merge(line, replaced, Long::sum);
      }
      if (loose) {
        names.computeIfAbsent(line, _ -> new ArrayList<>()).add(ClusterPaths.name(top));
      }
    }
  }

  /** Returns empty for a directory, and for a file that landing leaves as it is. */
  private static Optional<TreeDiff.Kind> kind(CloneChange change, Verdict verdict) {
    boolean displaced = verdict == Verdict.DISPLACED;
    boolean arrives = !displaced && change.hasOurs() && !isDirectory(change.getOurs());
    boolean exists = change.hasTheirs() && !isDirectory(change.getTheirs());
    if (!(displaced || change.getLanding()) || !(arrives || exists)) {
      return Optional.empty();
    }
    return Optional.of(
        !arrives ? TreeDiff.Kind.REMOVED : exists ? TreeDiff.Kind.CHANGED : TreeDiff.Kind.ADDED);
  }

  private Verdict judge(String top, boolean landIgnored) {
    CloneChange change = listing.get(top);
    if (change.hasTheirs() && ClusterPaths.ancestors(top).stream().anyMatch(this::getsFile)) {
      return Verdict.DISPLACED;
    }
    if (!landIgnored) {
      return Verdict.NOT_REQUESTED;
    }
    if (change.hasOurs() && ClusterPaths.ancestors(top).stream().anyMatch(this::hasFile)) {
      stranded.add(top);
      return Verdict.NO_DIRECTORY;
    }
    return Verdict.REQUESTED;
  }

  /** Lands the workspace's version of an ignored path. Returns true if the source's was changed. */
  private boolean land(CloneChange change) {
    CloneChange.File ours = change.getOurs();
    CloneChange.File theirs = change.getTheirs();
    boolean alike =
        (isDirectory(ours) && isDirectory(theirs))
            || (change.getSameContents()
                && ours.getAttributes().getMode() == theirs.getAttributes().getMode());
    if ((change.getTheirsChanged() && alike) || (!change.hasOurs() && !change.hasTheirs())) {
      set(change, new KeepTheirs());
      return false;
    }
    set(change, change.hasOurs() ? new TakeOurs() : new Remove());
    boolean replaces = change.getTheirsChanged() && change.hasTheirs() && !isDirectory(theirs);
    for (String path :
        change.hasOurs() ? ClusterPaths.ancestors(change.getPath()) : List.<String>of()) {
      CloneChange directory = listing.get(path);
      PathOutcome above = outcomes.get(path);
      Action action = above == null ? null : above.action();
      if (action instanceof TakeOurs || action instanceof Conflict) {
        continue;
      }
      if (!isDirectory(directory.getTheirs())) {
        replaces |= directory.hasTheirs() && !(action instanceof Remove);
        set(directory, new TakeOurs());
      } else if (action instanceof Remove) {
        set(directory, new KeepTheirs());
      }
    }
    return replaces;
  }

  private boolean getsFile(String path) {
    PathOutcome outcome = outcomes.get(path);
    return outcome != null
        && (outcome.action() instanceof Write
            || (outcome.action() instanceof TakeOurs && !isDirectory(listing.get(path).getOurs())));
  }

  /** Returns true if a merged path ends up as a file of either side. */
  private boolean hasFile(String path) {
    return getsFile(path)
        || (outcomes.containsKey(path)
            && keeps(path)
            && listing.get(path).hasTheirs()
            && !isDirectory(listing.get(path).getTheirs()));
  }

  /** What stays in the source keeps the directories above it. */
  private void skip(String top) {
    skipped.add(top);
    if (!listing.get(top).hasTheirs()) {
      return;
    }
    for (String directory : ClusterPaths.ancestors(top)) {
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
    skipped.forEach(top -> directories.addAll(ClusterPaths.ancestors(top)));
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
