package io.sandstore.workspaces.git;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What has to change in a checkout when its {@code HEAD} moves to another tree. As in git, a path
 * with uncommitted changes stands in the way, and all other uncommitted changes stay. Not
 * thread-safe.
 */
final class TreeSwitch {

  private static final Pattern LFS_POINTER =
      Pattern.compile("(?m)^oid sha256:((..)(..)[0-9a-f]{60})$");
  private static final int LFS_POINTER_BYTES_MAX = 1024;

  /** The entries of a path in {@code HEAD} and in the new tree. */
  record Change(Optional<GitEntry> before, Optional<GitEntry> after) {}

  final SortedMap<String, Change> changes = new TreeMap<>();

  /** By path, why it must not be changed. */
  final NavigableMap<String, String> obstacles = new TreeMap<>();

  /** The changed paths whose working file is as the new tree has it, or is not checked out. */
  final Set<String> done = new TreeSet<>();

  /** By path, the new contents of a file or the target of a link. */
  final Map<String, Path> contents = new HashMap<>();

  private final Checkout target;
  private final String from;
  private final String to;

  TreeSwitch(Checkout target, String tree) throws IOException {
    this.target = target;
    this.from = target.headOrEmpty();
    this.to = tree;
    Iterator<String> fields = target.git.fields("diff-tree", "-r", "-z", from, to).iterator();
    while (fields.hasNext()) {
      String[] words = fields.next().substring(1).split(" ", -1);
      changes.put(
          fields.next(),
          new Change(GitEntry.of(words[0], words[2]), GitEntry.of(words[1], words[3])));
    }
  }

  /** Returns the old path of each renamed file, by its new one. */
  Map<String, String> renames() throws IOException {
    Map<String, String> renames = new HashMap<>();
    Iterator<String> fields =
        target.git.fields("diff-tree", "-r", "-z", "-M", "--diff-filter=R", from, to).iterator();
    while (fields.hasNext()) {
      var _ = fields.next();
      String old = fields.next();
      renames.put(fields.next(), old);
    }
    return renames;
  }

  /**
   * Finds the obstacles, and what is done already.
   *
   * @param present returns the working tree's entry at a changed path or a directory above one
   * @param widen also check out the changed files that a sparse checkout leaves out
   */
  void compare(Function<String, CloneChange.File> present, boolean widen) throws IOException {
    Map<String, Optional<WorkingFiles.Version>> versions = new TreeMap<>();
    changes
        .keySet()
        .forEach(path -> versions.put(path, WorkingFiles.Version.of(present.apply(path))));
    WorkingFiles files = WorkingFiles.add(target, versions);
    Index working = Index.of(files.git());
    String dirty =
        "it has uncommitted changes in %s: commit or stash them".formatted(target.files.top());
    changes.forEach(
        (path, change) -> {
          Optional<GitEntry> staged = target.index.at(path);
          Optional<GitEntry> file = working.at(path);
          Optional<GitEntry> old = change.before.filter(entry -> !entry.isSubmodule());
          if (!staged.equals(change.before) && !staged.equals(change.after)) {
            obstacles.put(path, dirty);
          } else if (files.filtered().containsKey(path)) {
            obstacles.put(path, WorkingFiles.explainFilter(files.filtered().get(path)));
          } else if (file.isEmpty() && target.index.sparse().contains(path)) {
            if (!widen || change.after.isEmpty()) {
              done.add(path);
            }
          } else if (!file.equals(old) && file.equals(change.after)) {
            done.add(path);
          } else if (!file.equals(old)) {
            obstacles.put(path, dirty);
          } else if (change.after.isPresent()) {
            fileAbove(path, present)
                .ifPresent(
                    above -> obstacles.put(path, target.files.absolute(above) + " is in the way"));
          }
        });
  }

  /** Returns an entry that would have to be a directory for a path, and that is not removed. */
  private Optional<String> fileAbove(String path, Function<String, CloneChange.File> present) {
    return ClusterPaths.ancestors(path).stream()
        .filter(above -> !changes.containsKey(above))
        .filter(above -> present.apply(above).hasAttributes())
        .filter(above -> !ChangeListing.isDirectory(present.apply(above)))
        .findFirst();
  }

  /**
   * Lets git write the new contents of the files that are neither done nor blocked.
   *
   * @param other the repository that the new tree comes from
   */
  void checkOut(Mirror other) throws IOException {
    List<String> paths = new ArrayList<>(changes.keySet());
    paths.removeIf(
        path -> done.contains(path) || obstacles.containsKey(path) || blobAt(path).isEmpty());
    Git git = target.git.inNewTree().withIndexOf(to);
    for (Map.Entry<String, String> filter : Checkout.filters(git, paths).entrySet()) {
      if (target.mirror.settings.filters().test(filter.getValue())) {
        obstacles.put(filter.getKey(), WorkingFiles.explainFilter(filter.getValue()));
      } else if (filter.getValue().equals("lfs") && target.mirror.settings.runsLfs()) {
        provideLfsObject(blobAt(filter.getKey()).orElseThrow(), other);
      }
    }
    paths.removeIf(obstacles::containsKey);
    for (String line :
        git.feed(Git.terminated(paths), "checkout-index", "--temp", "-z", "--stdin").fields()) {
      String[] names = line.split("\t", 2);
      contents.put(names[1], git.directory().resolve(names[0]));
    }
  }

  private Optional<GitEntry> blobAt(String path) {
    return requireNonNull(changes.get(path)).after.filter(entry -> !entry.isSubmodule());
  }

  /** Puts the object that a pointer names where git-lfs finds it, if either repository has it. */
  private void provideLfsObject(GitEntry blob, Mirror other) throws IOException {
    Git.Exit pointer = target.git.feed("", "cat-file", "blob", blob.id());
    Matcher id =
        LFS_POINTER.matcher(
            Files.size(pointer.output()) > LFS_POINTER_BYTES_MAX ? "" : pointer.text());
    if (!id.find()) {
      return;
    }
    String name = "lfs/objects/%s/%s/%s".formatted(id.group(2), id.group(3), id.group(1));
    Path local = target.mirror.local.resolve(name);
    if (!Files.exists(local) && Files.exists(other.local.resolve(name))) {
      Files.createDirectories(local.getParent());
      Files.createLink(local, other.local.resolve(name));
    }
    for (Mirror holder : List.of(target.mirror, other)) {
      Optional<FileStat> object = holder.remote.find(name).filter(FileStat::isFile);
      if (!Files.exists(local) && object.isPresent()) {
        holder.remote.download(Map.of(name, object.get()), target.mirror.local);
      }
    }
  }

  /**
   * Moves the mirror's index to the new tree.
   *
   * @param reset drop staged changes
   */
  void updateIndex(boolean reset) throws IOException {
    forgetRecentTimes();
    var _ =
        reset
            ? target.git.run("read-tree", "-i", "--reset", to)
            : target.git.run("read-tree", "-i", "-m", from, to);
  }

  /**
   * Git distrusts the recorded time of a file that is as new as the index. The new index is newer,
   * so it would hide an edit from that second.
   */
  private void forgetRecentTimes() throws IOException {
    Map<String, Optional<GitEntry>> recent = new TreeMap<>();
    Index.recorded(target.git)
        .forEach(
            (path, file) -> {
              if (isRecent(file) && target.index.at(path).isPresent()) {
                recent.put(path, target.index.at(path));
              }
            });
    GitEntry.setAll(target.git, recent);
  }

  private boolean isRecent(Index.Recorded file) {
    return file.mtime()
        >= target.mirror.original("index").map(index -> index.mtime().getEpochSecond()).orElse(0L);
  }

  /** Adds the tracked files that may have uncommitted changes, so that those are overwritten. */
  void addUncommitted() throws IOException {
    Set<String> paths =
        new TreeSet<>(target.git.fields("diff-index", "--cached", "--name-only", "-z", from));
    Map<String, Index.Recorded> recorded = Index.recorded(target.git);
    Map<String, FileStat> present = target.files.findAll(recorded.keySet());
    recorded.forEach(
        (path, file) -> {
          FileStat now = present.get(path);
          if (now == null
              || isRecent(file)
              || !file.equals(new Index.Recorded(now.mtime().getEpochSecond(), now.size()))) {
            paths.add(path);
          }
        });
    Index wanted = Index.of(target.git.withIndexOf(to));
    paths.forEach(
        path -> changes.putIfAbsent(path, new Change(target.index.at(path), wanted.at(path))));
  }
}
