package io.sandstore.client.internal.merge;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toSet;

import io.sandstore.client.FileStat;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Finds both sides' renames of files and directories. Like git, it searches only for those that can
 * change the result of the merge. A smaller search names the workspace's other renames.
 */
final class Renames {
  static final int NAMING_FILES_MAX = 256;
  static final int NAMING_BYTES_MAX = 4 << 20;

  private final Collection<PathVersions> files;
  private final Map<MergeSide, Map<String, String>> found = new EnumMap<>(MergeSide.class);
  private final Map<String, String> oldPaths = new HashMap<>();
  private final Map<String, String> stranded = new HashMap<>();

  /**
   * @param paths all versions, sorted by path
   * @param files the same without directories
   * @param contents has the files that both sides have changed; this reads one more batch
   */
  Renames(Collection<PathVersions> paths, Collection<PathVersions> files, LoadedContents contents)
      throws IOException {
    this.files = files;
    Map<MergeSide, RenameSearch> searches = new EnumMap<>(MergeSide.class);
    Map<MergeSide, Set<String>> extended = new EnumMap<>(MergeSide.class);
    Set<String> allExtended = new HashSet<>();
    for (MergeSide side : MergeSide.values()) {
      Set<String> withNewFiles = new HashSet<>();
      addedBy(side.other()).forEach(path -> withNewFiles.add(ClusterPaths.parent(path)));
      withNewFiles.retainAll(removedDirectories(side, paths));
      extended.put(side, withNewFiles);
      allExtended.addAll(withNewFiles);
    }
    extended.forEach(
        (side, removed) -> {
          Set<String> changedByOther =
              files.stream()
                  .filter(file -> FileMerge.differs(side.other(), file, contents))
                  .map(PathVersions::path)
                  .collect(toSet());
          RenameSearch search =
              new RenameSearch(
                  side,
                  RenameOrder.sort(files, changedByOther, allExtended),
                  file ->
                      changedByOther.contains(file.path())
                          || ClusterPaths.ancestors(file.path()).stream()
                              .anyMatch(removed::contains),
                  removedDirectories(side, paths),
                  contents);
          contents.request(search.inputs());
          searches.put(side, search);
        });
    contents.request(namingSearch(files, contents).inputs(), NAMING_FILES_MAX, NAMING_BYTES_MAX);
    contents.fetch();
    searches.forEach((side, search) -> found.put(side, search.find()));
    Map<MergeSide, Map<String, String>> directories = new EnumMap<>(MergeSide.class);
    extended.forEach((side, removed) -> directories.put(side, renamedDirectories(side, removed)));
    findStranded(directories);

    Map<String, String> ours = of(MergeSide.OURS);
    ours.forEach((from, to) -> oldPaths.put(to, from));
    List<PathVersions> rest =
        files.stream()
            .filter(file -> !ours.containsKey(file.path()) && !oldPaths.containsKey(file.path()))
            .toList();
    namingSearch(rest, contents).find().forEach((from, to) -> oldPaths.put(to, from));
  }

  private static RenameSearch namingSearch(
      Collection<PathVersions> files, LoadedContents contents) {
    return new RenameSearch(
        MergeSide.OURS, files, file -> file.theirs() != null, Set.of(), contents);
  }

  private static Set<String> removedDirectories(MergeSide side, Collection<PathVersions> paths) {
    Set<String> removed = new HashSet<>();
    for (PathVersions versions : paths) {
      FileStat base = versions.base();
      FileStat now = side.file(versions);
      if (base != null && base.isDirectory() && (now == null || !now.isDirectory())) {
        removed.add(versions.path());
      }
    }
    return removed;
  }

  /** Returns the paths at which only this side has a file. */
  private List<String> addedBy(MergeSide side) {
    return files.stream()
        .filter(
            file ->
                file.base() == null && side.file(file) != null && side.other().file(file) == null)
        .map(PathVersions::path)
        .toList();
  }

  /**
   * A removed directory counts as renamed if one of its files has moved, or a subdirectory has
   * moved under its old name.
   *
   * @param extended the directories that the side has removed, and the other has added a file to
   */
  private Map<String, String> renamedDirectories(MergeSide side, Set<String> extended) {
    Map<String, Map<String, Integer>> votes = new HashMap<>();
    for (Map.Entry<String, String> rename : of(side).entrySet()) {
      String from = rename.getKey();
      String to = rename.getValue();
      do {
        from = ClusterPaths.parent(from);
        to = ClusterPaths.parent(to);
        if (extended.contains(from)) {
          votes.computeIfAbsent(from, _ -> new TreeMap<>()).merge(to, 1, Integer::sum);
        }
      } while (!from.isEmpty() && ClusterPaths.name(from).equals(ClusterPaths.name(to)));
    }
    Map<String, String> renamed = new HashMap<>();
    votes.forEach(
        (from, targets) ->
            renamed.put(
                from, Collections.max(targets.entrySet(), Map.Entry.comparingByValue()).getKey()));
    return renamed;
  }

  /** Git leaves a file where it is if following its directory would meet another such rename. */
  private void findStranded(Map<MergeSide, Map<String, String>> directories) {
    Map<MergeSide, Set<String>> destinations = new EnumMap<>(MergeSide.class);
    for (MergeSide side : MergeSide.values()) {
      Map<String, String> renamed = requireNonNull(directories.get(side));
      Set<String> followed = new HashSet<>();
      for (String path : addedBy(side.other())) {
        for (String from : ClusterPaths.ancestors(path)) {
          String to = renamed.get(from);
          if (to != null) {
            followed.add(ClusterPaths.join(to, path.substring(from.length() + 1)));
            if (!requireNonNull(directories.get(side.other())).containsKey(to)) {
              stranded.put(
                  path,
                  "%s added it to %s, which %s moved to %s"
                      .formatted(
                          side.other().label(), from, side.label(), to.isEmpty() ? "." : to));
            }
            break;
          }
        }
      }
      destinations.put(side, followed);
    }
    destinations.forEach(
        (side, followed) ->
            addedBy(side).stream().filter(followed::contains).forEach(stranded::remove));
  }

  /** Returns the new paths by their old paths. */
  Map<String, String> of(MergeSide side) {
    return requireNonNull(found.get(side));
  }

  /** Returns the old paths of the workspace's renamed files, by their new paths. */
  Map<String, String> oldPaths() {
    return oldPaths;
  }

  /** Returns the files added to a directory that the other side renamed, each with a message. */
  Map<String, String> stranded() {
    return stranded;
  }
}
