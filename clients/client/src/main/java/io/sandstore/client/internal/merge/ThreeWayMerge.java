package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.DirectoryMerge.isDirectory;
import static io.sandstore.client.internal.merge.FileMerge.conflict;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.Resolution;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Merges two trees as git's strategy ort does; docs/reference/merging.md has the rules. It decides
 * the files first, following renames, and then keeps the directories that they need. It reads at
 * most three batches: files that both sides changed, possible renames, and attribute files.
 */
final class ThreeWayMerge {

  /** The state of one path. Until the last step, {@link Remove} means that it has no file. */
  private static final class Entry {
    final PathVersions all;
    final PathVersions file;
    PathVersions merged;
    Action action = new Remove();
    boolean resolved;

    Entry(PathVersions all) {
      this.all = all;
      this.file = withoutDirectories(all);
      this.merged = file;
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

  /** A rename that has taken the other side's edit to the new path. */
  private record Move(Entry from, Entry to) {}

  private final NavigableMap<String, Entry> entries = new TreeMap<>();
  private final List<Move> moves = new ArrayList<>();
  private final LoadedContents contents;
  private final Renames renames;
  private final FileMerge files;

  /**
   * Returns one outcome for each path, sorted by path. The resolutions decide conflicts, but never
   * create one.
   *
   * @param paths every path that either side has changed, including all entries of an added or
   *     removed directory
   * @throws PosixException EINVAL for a resolution of a path without a conflict, or resolutions
   *     that contradict each other; EFBIG for edited contents above 8 MiB
   */
  static List<PathOutcome> merge(
      List<PathVersions> paths, MergeContents contents, Map<String, Resolution> resolutions)
      throws IOException {
    ThreeWayMerge merge = new ThreeWayMerge(paths, contents);
    merge.mergePaths();
    merge.findClashes();
    for (var resolution : new TreeMap<>(resolutions).entrySet()) {
      merge.resolve(resolution.getKey(), resolution.getValue());
    }
    merge.shapeDirectories();
    return merge.entries.values().stream().map(merge::outcome).toList();
  }

  private ThreeWayMerge(List<PathVersions> paths, MergeContents reader) throws IOException {
    paths.forEach(path -> entries.put(path.path(), new Entry(path)));
    List<PathVersions> all = entries.values().stream().map(entry -> entry.all).toList();
    List<PathVersions> plain = entries.values().stream().map(entry -> entry.file).toList();
    this.contents = new LoadedContents(reader);
    Set<String> contested = new HashSet<>();
    for (PathVersions file : plain) {
      contents.request(FileMerge.inputs(file));
      if (file.oursChanged() && file.theirsChanged()) {
        contested.add(file.path());
      }
    }
    contents.fetch();
    this.renames = new Renames(all, plain, contents);
    for (MergeSide side : MergeSide.values()) {
      contested.addAll(renames.of(side).values());
    }
    this.files = new FileMerge(contents, new MergeDrivers(reader, contested));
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
      entry.action =
          entry.isDirectoryOnBothSides()
              ? DirectoryMerge.mergeAttributes(
                  entry.all, requireNonNull(entry.all.ours()), requireNonNull(entry.all.theirs()))
              : files.merge(entry.file, entry.file);
    }
    for (MergeSide side : MergeSide.values()) {
      for (var rename : renames.of(side).entrySet()) {
        if (!renames.stranded().containsKey(rename.getValue())) {
          follow(side, entry(rename.getKey()), entry(rename.getValue()));
        }
      }
    }
    renames.stranded().forEach((path, reason) -> entry(path).action = conflict(reason));
  }

  /**
   * Applies a rename by one side to the other side's change. Where that fails, both paths stay
   * conflicts, so that no resolution drops a change that its own conflict does not show.
   */
  private void follow(MergeSide side, Entry from, Entry to) throws IOException {
    MergeSide other = side.other();
    FileStat edited = other.file(from.file);
    FileStat occupant = other.file(to.file);
    String otherTarget = renames.of(other).get(from.path());
    String renamed = side.label() + " renamed " + from.path() + " to it, and " + other.label();
    if (to.path().equals(otherTarget)) {
      if (side == MergeSide.OURS) {
        to.merged = renamed(side, from, to, requireNonNull(occupant), to.file.attributes());
        to.action = files.merge(to.merged, to.file);
      }
    } else if (otherTarget != null) {
      to.action = conflict(renamed + " renamed that to " + otherTarget);
    } else if (edited == null) {
      to.action = conflict(renamed + " removed that");
    } else if (edited.type() != requireNonNull(side.file(to.file)).type()) {
      if (occupant != null && occupant.type() != edited.type()) {
        // Both sides have moved the file, and one has put something else in its place.
        to.merged = renamed(side, from, to, occupant, to.file.attributes());
        to.action = files.merge(to.merged, to.file);
        from.action = files.take(edited, from.file);
      }
    } else if (FileMerge.differs(other, from.file, contents) && contents.get(edited) != null) {
      move(side, from, to, edited, renamed + " changed that and added this path too");
    }
  }

  private void move(MergeSide side, Entry from, Entry to, FileStat edited, String collision)
      throws IOException {
    PathVersions versions = renamed(side, from, to, edited, attributes(side, from, to));
    FileStat occupant = side.other().file(to.file);
    // If the new path is taken, git selects the merge driver by the old one.
    Action action = files.merge(occupant == null ? versions : versions.at(from.path()), to.file);
    if (occupant != null && produces(action, to.file, occupant)) {
      to.action = files.take(occupant, to.file);
    } else if (occupant == null
        || (!(action instanceof Conflict) && givesWay(side, to, occupant))) {
      to.merged = versions;
      to.action = action;
    } else {
      if (action instanceof Write || action instanceof Conflict) {
        to.action = conflict(collision);
      }
      return;
    }
    from.action = new Remove();
    moves.add(new Move(from, to));
  }

  /**
   * Git replaces an empty file, and the workspace's copy of a file that the source has renamed.
   * With the source's copy of a file that the workspace has renamed, git drops the edit instead.
   */
  private boolean givesWay(MergeSide side, Entry to, FileStat occupant) {
    return !(to.action instanceof Conflict)
        && (occupant.size() == 0
            || (side == MergeSide.THEIRS
                && contents.areEqual(occupant, requireNonNull(to.file.theirs()))));
  }

  private static PathVersions renamed(
      MergeSide side, Entry from, Entry to, FileStat otherFile, Attributes attributes) {
    FileStat own = side.file(to.file);
    return new PathVersions(
        to.path(),
        from.file.base(),
        side == MergeSide.OURS ? own : otherFile,
        side == MergeSide.OURS ? otherFile : own,
        true,
        true,
        to.file.equal() && otherFile.equals(side.other().file(to.file)),
        attributes);
  }

  /** The renamed file keeps its attributes, unless the other side has changed them. */
  private static Attributes attributes(MergeSide side, Entry from, Entry to) {
    boolean edited = side.other().changedAttributes(from.file);
    if (edited && side.changedAttributes(to.file)) {
      return Attributes.BOTH_DIFFERENTLY;
    }
    if (!edited && !side.changedAttributes(to.file)) {
      return Attributes.UNCHANGED;
    }
    return (edited ? side.other() : side) == MergeSide.OURS ? Attributes.OURS : Attributes.THEIRS;
  }

  private boolean produces(Action action, PathVersions here, FileStat file) {
    if (action instanceof Write write) {
      return write.mode() == file.mode() && Arrays.equals(write.bytes(), contents.get(file));
    }
    FileStat taken = action instanceof TakeOurs ? here.ours() : here.theirs();
    return !(action instanceof Conflict)
        && taken != null
        && taken.mode() == file.mode()
        && contents.areEqual(taken, file);
  }

  /** Finds the paths that would be both a file and a directory with files in it. */
  private void findClashes() throws IOException {
    Set<String> clashes = new HashSet<>();
    boolean again = true;
    while (again) {
      for (Entry entry : entries.values()) {
        if (entry.hasFile()) {
          for (String directory : ClusterPaths.ancestors(entry.path())) {
            Entry above = entries.get(directory);
            if (above != null && above.hasFile()) {
              clashes.add(directory);
            }
          }
        }
      }
      // A resolution may drop the new path, so the edit that moved there needs its own conflict.
      again = false;
      for (Move move : List.copyOf(moves)) {
        if (clashes.contains(move.to.path())
            || ClusterPaths.ancestors(move.to.path()).stream().anyMatch(clashes::contains)) {
          again = moves.remove(move);
          for (Entry entry : List.of(move.from, move.to)) {
            entry.merged = entry.file;
            entry.action = files.merge(entry.file, entry.file);
          }
        }
      }
    }
    for (String path : clashes) {
      MergeSide side = isDirectory(entry(path).all.ours()) ? MergeSide.OURS : MergeSide.THEIRS;
      entry(path).action =
          conflict(side.label() + " has a directory here, and " + side.other().label() + " a file");
    }
  }

  private void resolve(String path, Resolution resolution) throws PosixException {
    Entry entry = entries.get(path);
    if (entry == null || !(entry.action instanceof Conflict)) {
      throw invalid(
          path, "it has no conflict; resolve only the paths that the review lists as conflicts");
    }
    entry.resolved = true;
    boolean directory = entry.isDirectoryOnBothSides();
    entry.action =
        switch (resolution) {
          case Resolution.Ours _ ->
              directory ? new TakeOurs() : files.take(entry.merged.ours(), entry.file);
          case Resolution.Theirs _ ->
              directory ? new KeepTheirs() : files.take(entry.merged.theirs(), entry.file);
          case Resolution.Edited _ when directory ->
              throw invalid(path, "a directory cannot be edited; choose ours or theirs");
          case Resolution.Edited edited ->
              FileMerge.withContents(entry.merged, bounded(path, edited.contents()));
        };
  }

  private static byte[] bounded(String path, byte[] edited) throws PosixException {
    if (edited.length > LoadedContents.FILE_BYTES_MAX) {
      throw new PosixException(
          Errno.EFBIG,
          ("cannot resolve %s: the edited file has %d bytes, and at most %d are allowed;"
                  + " write it in the workspace and choose ours")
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
        entry.action = DirectoryMerge.mergeExistence(entry.all, occupied.contains(entry.path()));
      }
      if (!(entry.action instanceof Remove)) {
        occupied.addAll(ancestors);
      }
    }
  }

  private PathOutcome outcome(Entry entry) {
    boolean absent = entry.action instanceof Remove;
    Optional<String> renamedFrom =
        Optional.ofNullable(renames.oldPaths().get(entry.path()))
            .filter(
                old ->
                    !absent
                        && entry.all.theirs() == null
                        && entry(old).file.theirs() != null
                        && entry(old).action instanceof Remove);
    return new PathOutcome(
        entry.path(),
        absent && entry.all.theirs() == null ? new KeepTheirs() : entry.action,
        entry.merged.equals(entry.file) ? entry.all : entry.merged,
        renamedFrom);
  }

  private Entry entry(String path) {
    return requireNonNull(entries.get(path));
  }
}
