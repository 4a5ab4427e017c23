package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.DirectoryMerge.isDirectory;
import static io.sandstore.client.internal.merge.FileMerge.conflict;
import static io.sandstore.client.internal.merge.FileMerge.take;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.Resolution;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Merges two trees by path; docs/reference/merging.md has the rules. It decides the files first,
 * and then keeps the directories that they need.
 */
final class ThreeWayMerge {

  /** The state of one path. Until the last step, {@link Remove} means that it has no file. */
  private static final class Entry {
    final PathVersions all;
    final PathVersions file;
    Action action = new Remove();
    boolean resolved;

    Entry(PathVersions all) {
      this.all = all;
      this.file = withoutDirectories(all);
    }

    String path() {
      return all.path();
    }

    boolean isDirectoryOnBothSides() {
      return isDirectory(all.ours()) && isDirectory(all.theirs());
    }

    boolean hasFile() {
      return !(action instanceof Remove) && !isDirectoryOnBothSides();
    }
  }

  private final NavigableMap<String, Entry> entries = new TreeMap<>();
  private final MergeScope scope;
  private final FileMerge files;

  /**
   * Returns one outcome for each listed path that is not skipped, sorted by path. The resolutions
   * decide conflicts, but never create one.
   *
   * @throws PosixException EINVAL for a resolution of a path without a conflict, or resolutions
   *     that contradict each other; EFBIG for edited contents above 8 MiB
   */
  static List<PathOutcome> merge(
      MergeScope scope, ClusterContents contents, Map<String, Resolution> resolutions)
      throws IOException {
    ThreeWayMerge merge = new ThreeWayMerge(scope, contents);
    merge.mergePaths();
    merge.findClashes();
    for (var resolution : new TreeMap<>(resolutions).entrySet()) {
      merge.resolve(resolution.getKey(), resolution.getValue());
    }
    merge.shapeDirectories();
    return merge.entries.values().stream().map(merge::outcome).toList();
  }

  private ThreeWayMerge(MergeScope scope, ClusterContents reader) throws IOException {
    this.scope = scope;
    LoadedContents contents = new LoadedContents(reader);
    for (CloneChange change : scope.listing().all()) {
      if (!scope.isSkipped(change.getPath())) {
        Entry entry = new Entry(ChangeListing.versions(change));
        entries.put(entry.path(), entry);
        if (!scope.decided.containsKey(entry.path())) {
          contents.request(FileMerge.inputs(entry.file));
        }
      }
    }
    contents.fetch();
    this.files = new FileMerge(contents, scope.whole);
  }

  private static PathVersions withoutDirectories(PathVersions path) {
    FileStat base = isDirectory(path.base()) ? null : path.base();
    FileStat ours = isDirectory(path.ours()) ? null : path.ours();
    FileStat theirs = isDirectory(path.theirs()) ? null : path.theirs();
    return new PathVersions(
        path.path(),
        base,
        ours,
        theirs,
        changed(base, ours, path.oursChanged()),
        changed(base, theirs, path.theirsChanged()),
        path.equal() && ours != null && theirs != null,
        path.attributes());
  }

  private static boolean changed(@Nullable FileStat base, @Nullable FileStat now, boolean flag) {
    return (base != null && now != null) ? flag : (base != null || now != null);
  }

  private void mergePaths() throws IOException {
    for (Entry entry : entries.values()) {
      Action decided = scope.decided.get(entry.path());
      if (decided != null && !(decided instanceof KeepTheirs)) {
        entry.action = decided;
      } else if (entry.isDirectoryOnBothSides()) {
        entry.action =
            DirectoryMerge.mergeAttributes(
                entry.all, requireNonNull(entry.all.ours()), requireNonNull(entry.all.theirs()));
      } else {
        entry.action =
            decided == null ? files.merge(entry.file) : take(MergeSide.THEIRS, entry.file);
      }
    }
  }

  /** Finds the paths that would be both a file and a directory with files in it. */
  private void findClashes() {
    Set<Entry> clashes = new HashSet<>();
    for (Entry entry : entries.values()) {
      if (entry.hasFile()) {
        ClusterPaths.ancestors(entry.path()).stream()
            .map(entries::get)
            .filter(above -> above != null && above.hasFile())
            .forEach(clashes::add);
      }
    }
    for (Entry entry : clashes) {
      MergeSide side = isDirectory(entry.all.ours()) ? MergeSide.OURS : MergeSide.THEIRS;
      entry.action =
          conflict(side.label() + " has a directory here, and " + side.other().label() + " a file");
    }
  }

  private void resolve(String path, Resolution resolution) throws PosixException {
    Entry entry = entries.get(path);
    if (entry == null || !(entry.action instanceof Conflict)) {
      throw invalid(
          path, "it has no conflict; resolve only the paths that the review lists as conflicts");
    }
    if (scope.decided.containsKey(path)) {
      throw invalid(path, ((Conflict) entry.action).reason());
    }
    entry.resolved = true;
    boolean directory = entry.isDirectoryOnBothSides();
    entry.action =
        switch (resolution) {
          case Resolution.Workspace _ ->
              directory ? new TakeOurs() : take(MergeSide.OURS, entry.file);
          case Resolution.Source _ ->
              directory ? new KeepTheirs() : take(MergeSide.THEIRS, entry.file);
          case Resolution.Edited _ when directory ->
              throw invalid(path, "a directory cannot be edited; choose ours or theirs");
          case Resolution.Edited edited ->
              FileMerge.withContents(entry.file, bounded(path, edited.contents()));
        };
  }

  private static byte[] bounded(String path, byte[] edited) throws PosixException {
    if (edited.length > LoadedContents.FILE_BYTES_MAX) {
      throw new PosixException(
          Errno.EFBIG,
          ("cannot resolve %s: the edited file has %d bytes, and at most %d are allowed;"
                  + " write it in the workspace and choose that side")
              .formatted(path, edited.length, LoadedContents.FILE_BYTES_MAX));
    }
    return edited;
  }

  private static PosixException invalid(String path, String problem) {
    return new PosixException(Errno.EINVAL, "cannot resolve " + path + ": " + problem);
  }

  /** Drops what is below a file, and keeps the directories that are still needed. */
  private void shapeDirectories() throws PosixException {
    Set<String> decidedFiles = new HashSet<>();
    for (Entry entry : entries.values()) {
      if (entry.hasFile() && !(entry.action instanceof Conflict)) {
        decidedFiles.add(entry.path());
      }
    }
    Set<String> occupied = new HashSet<>();
    for (Entry entry : entries.descendingMap().values()) {
      List<String> ancestors = ClusterPaths.ancestors(entry.path());
      Optional<String> fileAbove = ancestors.stream().filter(decidedFiles::contains).findFirst();
      if (fileAbove.isPresent()) {
        if (entry.resolved && entry.hasFile()) {
          throw invalid(
              entry.path(),
              fileAbove.get() + " is resolved as a file; choose the same side for both paths");
        }
        entry.action = new Remove();
      } else if (entry.action instanceof Remove) {
        boolean needed = occupied.contains(entry.path());
        // Git adds a directory only for its files.
        if (needed || isDirectory(entry.all.theirs()) || !scope.decided.containsKey(entry.path())) {
          entry.action = DirectoryMerge.mergeExistence(entry.all, needed);
        }
      }
      if (!(entry.action instanceof Remove)) {
        occupied.addAll(ancestors);
      }
    }
  }

  private PathOutcome outcome(Entry entry) {
    boolean absent = entry.action instanceof Remove;
    Optional<String> renamedFrom =
        Optional.ofNullable(scope.renames.get(entry.path()))
            .filter(_ -> !absent && entry.all.theirs() == null)
            .map(entries::get)
            .filter(old -> old.file.theirs() != null && old.action instanceof Remove)
            .map(Entry::path);
    Action action = absent && entry.all.theirs() == null ? new KeepTheirs() : entry.action;
    return new PathOutcome(entry.path(), action, entry.all, renamedFrom);
  }
}
