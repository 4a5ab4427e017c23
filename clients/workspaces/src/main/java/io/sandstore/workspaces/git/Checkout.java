package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.Repositories;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A working tree in the cluster with the mirror of its repository. Git sees only the files that an
 * operation asks about. Paths are relative to the working tree. Not thread-safe.
 */
final class Checkout {

  /** Git skips larger files of rules. */
  private static final long RULES_BYTES_MAX = 100 << 20;

  final ClusterTree files;
  final Mirror mirror;
  final Git git;
  final Index index;

  /** Empty if the current branch has no commit yet. */
  final Optional<String> head;

  Checkout(ClusterTree files, Mirror mirror) throws IOException {
    this.files = files;
    this.mirror = mirror;
    this.git = mirror.git;
    this.index = Index.of(git);
    this.head = git.ask("rev-parse", "--quiet", "--verify", "HEAD");
  }

  /**
   * Returns the git directory of a working tree.
   *
   * @param root the working tree; it and the result are relative to the tree
   * @return empty if it is missing, or outside the tree as that of a linked worktree is
   */
  static Optional<String> gitDirectory(ClusterTree tree, String root) throws IOException {
    String path = ClusterPaths.join(root, Repositories.DOT_GIT);
    Optional<String> directory =
        tree.find(path).filter(FileStat::isFile).isPresent()
            ? pointerTarget(root, new String(tree.read(path), UTF_8))
            : Optional.of(path);
    return directory.isPresent() && isDirectory(tree, directory.get())
        ? directory
        : Optional.empty();
  }

  /** Returns the path that the file {@code .git} names, if it is in a git directory of the tree. */
  static Optional<String> pointerTarget(String root, String contents) {
    return Optional.of(contents.strip())
        .filter(pointer -> pointer.matches("gitdir: [^/\0][^\0]*"))
        .map(pointer -> Path.of(root).resolve(pointer.substring("gitdir: ".length())))
        .map(path -> path.normalize().toString())
        .filter(path -> Repositories.gitDirectory(path).isPresent() && !path.startsWith("../"));
  }

  /** Returns true if a path leads to a directory without passing a symbolic link. */
  static boolean isDirectory(ClusterTree tree, String path) throws IOException {
    List<String> all = ClusterPaths.ancestors(path + "/x");
    return tree.findAll(all).values().stream().filter(FileStat::isDirectory).count() == all.size();
  }

  /** Returns the commit or, if there is none yet, the empty tree. */
  String headOrEmpty() throws IOException {
    return head.isPresent() ? head.get() : git.run("mktree");
  }

  /** Returns the full name of the current branch, or {@code HEAD} if it is detached. */
  String branch() throws IOException {
    return git.ask("symbolic-ref", "--quiet", "HEAD").orElse("HEAD");
  }

  /** Moves the current branch in the mirror, as a merge does. */
  void moveHead(String commit, String reason) throws IOException {
    if (head.isPresent()) {
      git.run("update-ref", "ORIG_HEAD", head.get());
    }
    git.run("update-ref", "-m", reason, "HEAD", commit);
  }

  /** Returns the objects that the references name. */
  Set<String> tips() throws IOException {
    Set<String> tips = new TreeSet<>(git.lines("for-each-ref", "--format=%(objectname)"));
    head.ifPresent(tips::add);
    return tips;
  }

  /** Returns why the checkout cannot take part in a merge now. */
  Optional<String> obstacle() {
    return mirror
        .unfinishedOperation()
        .or(() -> Optional.of("resolving conflicts").filter(_ -> index.hasConflicts()))
        .map(
            operation ->
                "%s is in the middle of %s: finish or abort that first"
                    .formatted(files.top(), operation));
  }

  /** Returns the files of rules with a name that apply to some paths. */
  Map<String, FileStat> rules(String name, Collection<String> paths) throws IOException {
    Set<String> candidates = new TreeSet<>(Set.of(name));
    paths.forEach(
        path -> ClusterPaths.ancestors(path).forEach(above -> candidates.add(above + "/" + name)));
    Map<String, FileStat> found = files.findRare(candidates);
    found.values().removeIf(file -> !file.isFile() || file.size() > RULES_BYTES_MAX);
    return found;
  }

  /** Returns a git whose working tree has the attribute files that apply to some paths. */
  Git withAttributes(Collection<String> paths) throws IOException {
    Git view = git.inNewTree();
    files.download(rules(".gitattributes", paths), view.directory());
    return view;
  }

  /** Returns the value of the attribute {@code filter} for the paths that have one. */
  static Map<String, String> filters(Git git, Collection<String> paths) throws IOException {
    List<String> fields =
        git.feed(Git.terminated(paths), "check-attr", "-z", "--stdin", "filter").fields();
    Map<String, String> filters = new HashMap<>();
    for (int i = 0; i < fields.size(); i += 3) {
      filters.put(fields.get(i), fields.get(i + 2));
    }
    return filters;
  }

  /**
   * Returns the paths that git's rules ignore and that the index lacks.
   *
   * @param paths with true for a directory
   */
  Set<String> ignored(Map<String, Boolean> paths) throws IOException {
    Git view = git.inNewTree();
    files.download(rules(".gitignore", paths.keySet()), view.directory());
    List<String> asked = new ArrayList<>();
    for (Map.Entry<String, Boolean> path : paths.entrySet()) {
      if (!index.tracks(path.getKey())) {
        asked.add("./" + path.getKey()); // Otherwise a colon would start a pathspec.
        if (path.getValue()) {
          var _ = view.directory().resolve(path.getKey()).toFile().mkdirs();
        }
      }
    }
    return view
        .attempt(Git.terminated(asked), "check-ignore", "--no-index", "-z", "--stdin")
        .fields()
        .stream()
        .map(path -> path.substring("./".length()))
        .collect(Collectors.toSet());
  }
}
