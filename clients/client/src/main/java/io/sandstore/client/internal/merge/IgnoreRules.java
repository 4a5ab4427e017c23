package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.GitFiles.DOT_GIT;
import static io.sandstore.client.internal.merge.GitFiles.below;
import static io.sandstore.tree.internal.ClusterPaths.join;
import static io.sandstore.tree.internal.ClusterPaths.parent;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.merge.GitFiles.Contents;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Decides which paths git ignores, from the {@code .gitignore} files, {@code info/exclude} and the
 * index of each repository in a tree. Paths are relative to the tree.
 *
 * <p>A tracked path is never ignored. In doubt a path is not ignored either: outside a repository,
 * or if an index or a file of patterns cannot be read. Each file is read once. Not thread-safe.
 */
public final class IgnoreRules {
  /** Bounds the patterns of all files together. A file that exceeds it counts as unreadable. */
  static final int PATTERNS_MAX = 20_000;

  private static final int BATCH_DIRECTORIES = 128;
  private static final String GITIGNORE = ".gitignore";
  private static final String GIT_FILE_PREFIX = "gitdir: ";

  /** What is known about one directory. */
  private static final class Directory {
    IgnoreFile gitignore = IgnoreFile.EMPTY;
    IgnoreFile exclude = IgnoreFile.EMPTY;

    /** The index of each tree that has a repository here; empty if its place is unknown. */
    final List<Optional<String>> indexes = new ArrayList<>(0);
  }

  private final SandstoreClient client;
  private final String tree;
  private final Optional<String> source;
  private final Map<String, Directory> directories = new HashMap<>();
  private final Map<String, Boolean> excludedDirectories = new HashMap<>();
  private final Map<String, Optional<GitIndex>> indexes = new HashMap<>();

  /** The source's repositories, each with a final slash. */
  private final TreeSet<String> sourceRepositories = new TreeSet<>();

  private int patterns;

  private IgnoreRules(SandstoreClient client, String tree, Optional<String> source) {
    this.client = client;
    this.tree = tree;
    this.source = source;
  }

  /** Returns the rules of one tree. Sends no request. */
  public static IgnoreRules of(SandstoreClient client, String tree) {
    return new IgnoreRules(client, tree, Optional.empty());
  }

  /** Returns the rules of a workspace, which never ignore what it or its source tracks. */
  public static IgnoreRules of(SandstoreClient client, String workspace, String source) {
    return new IgnoreRules(client, workspace, Optional.of(source));
  }

  /** Reads the rules for many paths in batches, so that asking about them is cheap. */
  public void load(Collection<String> paths) throws IOException {
    Set<String> missing = new HashSet<>();
    for (String path : paths) {
      String directory = parent(path);
      while (!directories.containsKey(directory) && missing.add(directory)) {
        directory = parent(directory);
      }
    }
    // A directory sorts after its parent, whose patterns often make it irrelevant.
    List<String> sorted =
        missing.stream()
            .sorted(Comparator.comparingInt(String::length).thenComparing(name -> name))
            .toList();
    for (int from = 0; from < sorted.size(); from += BATCH_DIRECTORIES) {
      loadBatch(sorted.subList(from, Math.min(sorted.size(), from + BATCH_DIRECTORIES)));
    }
  }

  /** Returns true if the patterns that decide about a path have been read. */
  public boolean isLoaded(String path) {
    return directories.containsKey(parent(path)) || isKnownToBeExcluded(parent(path));
  }

  /** A directory is ignored only if everything in it is. */
  public boolean isIgnored(String path, boolean directory) throws IOException {
    if (path.isEmpty()) {
      return false;
    }
    load(List.of(path));
    return (isKnownToBeExcluded(parent(path)) || matches(path, directory)) && !isTracked(path);
  }

  /** Returns the topmost ignored directory above a path, else the path if it is ignored. */
  public Optional<String> topmostIgnored(String path, boolean directory) throws IOException {
    if (!isIgnored(path, directory)) {
      return Optional.empty();
    }
    String topmost = path;
    while (isIgnored(parent(topmost), true)) {
      topmost = parent(topmost);
    }
    return Optional.of(topmost);
  }

  /** Returns true if the loaded patterns exclude a directory, or one above it. */
  private boolean isKnownToBeExcluded(String directory) {
    String at = directory;
    while (!at.isEmpty() && !directories.containsKey(parent(at))) {
      at = parent(at);
    }
    for (; !at.isEmpty(); at = parent(at)) {
      if (excludedDirectories.computeIfAbsent(at, path -> matches(path, true))) {
        return true;
      }
    }
    return false;
  }

  /** Applies the patterns from the path's directory up to the top of its repository. */
  private boolean matches(String path, boolean isDirectory) {
    Optional<Boolean> verdict = Optional.empty();
    String at = path;
    do {
      at = parent(at);
      Directory directory = requireNonNull(directories.get(at));
      String relative = below(at, path);
      verdict = verdict.or(() -> directory.gitignore.excludes(relative, isDirectory));
      if (!directory.indexes.isEmpty()) {
        return verdict.or(() -> directory.exclude.excludes(relative, isDirectory)).orElse(false);
      }
    } while (!at.isEmpty());
    return false;
  }

  /** Asks every enclosing repository, because a workspace can create one to hide files. */
  private boolean isTracked(String path) throws IOException {
    String inside = sourceRepositories.ceiling(path + "/");
    if (inside != null && inside.startsWith(path + "/")) {
      return true;
    }
    String at = path;
    do {
      at = parent(at);
      for (Optional<String> file : requireNonNull(directories.get(at)).indexes) {
        Optional<GitIndex> index = file.isPresent() ? index(file.get()) : Optional.empty();
        if (index.isEmpty() || index.get().tracks(below(at, path))) {
          return true;
        }
      }
    } while (!at.isEmpty());
    return false;
  }

  private Optional<GitIndex> index(String path) throws IOException {
    if (!indexes.containsKey(path)) {
      Contents file =
          requireNonNull(GitFiles.read(client, List.of(path), GitIndex.BYTES_MAX).get(path));
      indexes.put(
          path, file.isAbsent() ? Optional.of(GitIndex.EMPTY) : GitIndex.parse(file.bytes()));
    }
    return requireNonNull(indexes.get(path));
  }

  private void loadBatch(List<String> batch) throws IOException {
    List<String> probes = new ArrayList<>();
    for (String path : batch) {
      if (!isKnownToBeExcluded(path)) {
        probes.add(join(tree, join(path, GITIGNORE)));
        probes.add(join(tree, join(path, DOT_GIT)));
      }
      source.ifPresent(top -> probes.add(join(top, join(path, DOT_GIT))));
    }
    Map<String, Contents> found = GitFiles.read(client, probes, IgnoreFile.BYTES_MAX);

    Map<String, Directory> loaded = new HashMap<>();
    Map<String, Directory> gitignores = new LinkedHashMap<>();
    Map<String, Directory> excludes = new LinkedHashMap<>();
    for (String path : batch) {
      Directory directory = new Directory();
      loaded.put(path, directory);
      String gitignore = join(tree, join(path, GITIGNORE));
      Contents file = found.get(gitignore);
      if (file != null && !file.isAbsent()) {
        gitignores.put(gitignore, directory);
      }
      addRepository(directory, tree, path, found)
          .ifPresent(git -> excludes.put(git + "/info/exclude", directory));
      int before = directory.indexes.size();
      source.ifPresent(top -> addRepository(directory, top, path, found));
      if (directory.indexes.size() > before) {
        sourceRepositories.add(path + "/");
      }
    }
    readPatterns(gitignores, excludes, found);
    directories.putAll(loaded);
  }

  /** Records a repository if the directory has one, and returns the path of its git directory. */
  private static Optional<String> addRepository(
      Directory directory, String top, String path, Map<String, Contents> found) {
    Contents dotGit = found.get(join(top, join(path, DOT_GIT)));
    if (dotGit == null || dotGit.isAbsent()) {
      return Optional.empty();
    }
    Optional<String> git = Optional.empty();
    if (dotGit.error() == Errno.EISDIR || dotGit.error() == Errno.EACCES) {
      git = Optional.of(join(path, DOT_GIT));
    } else if (dotGit.text().startsWith(GIT_FILE_PREFIX)) {
      git = GitFiles.resolve(path, dotGit.text().substring(GIT_FILE_PREFIX.length()).strip());
    }
    directory.indexes.add(git.map(relative -> join(top, join(relative, "index"))));
    return git.map(relative -> join(top, relative));
  }

  private void readPatterns(
      Map<String, Directory> gitignores,
      Map<String, Directory> excludes,
      Map<String, Contents> found)
      throws IOException {
    // Git does not follow a .gitignore that is a link.
    Set<String> regular = new HashSet<>();
    OrderedTasks<Optional<String>> window =
        OrderedTasks.ofQueries(client.parts().host(), path -> path.ifPresent(regular::add));
    for (String path : gitignores.keySet()) {
      window.add(
          () ->
              Attempts.get(() -> client.lstat(path), Errno.ENOENT, Errno.EACCES, Errno.ELOOP)
                  .filter(FileStat::isFile)
                  .map(_ -> path));
    }
    Map<String, Contents> files = GitFiles.read(client, excludes.keySet(), IgnoreFile.BYTES_MAX);
    window.finish();
    excludes.forEach((path, at) -> at.exclude = parse(requireNonNull(files.get(path))));
    gitignores.keySet().retainAll(regular);
    gitignores.forEach((path, at) -> at.gitignore = parse(requireNonNull(found.get(path))));
  }

  private IgnoreFile parse(Contents file) {
    if (!file.isRead()) {
      return file.isAbsent() ? IgnoreFile.EMPTY : IgnoreFile.UNREADABLE;
    }
    IgnoreFile parsed = IgnoreFile.parse(file.text());
    if (patterns + parsed.patterns() > PATTERNS_MAX) {
      return IgnoreFile.UNREADABLE;
    }
    patterns += parsed.patterns();
    return parsed;
  }
}
