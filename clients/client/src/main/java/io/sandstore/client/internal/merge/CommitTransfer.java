package io.sandstore.client.internal.merge;

import static io.sandstore.tree.internal.ClusterPaths.join;
import static io.sandstore.tree.internal.ClusterPaths.parent;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan.Branch;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.eclipse.jgit.errors.CorruptObjectException;
import org.eclipse.jgit.errors.IncorrectObjectTypeException;
import org.jspecify.annotations.Nullable;

/**
 * Brings the commits of a workspace into the repositories of its source, as new branches. Nothing
 * else in a git directory lands. If no reference has changed, it sends no request. Not thread-safe.
 */
final class CommitTransfer {
  private static final int SUBMODULES_MAX = 1000;
  private static final String MODULES = "modules";

  private static final Pattern GIT_PATH = Pattern.compile("(?s)((?:.*?/)??\\.git)(?:/(.*))?");
  private static final Pattern REFERENCES =
      Pattern.compile("(?s)HEAD|packed-refs|(refs|reftable)(/.*)?|worktrees(/[^/]+(/HEAD)?)?");
  private static final Pattern LEFT_BEHIND =
      Pattern.compile(
          "(?s)(hooks|config|config\\.worktree|info/(?:attributes|exclude)|lfs"
              + "|refs/(?:tags|stash|notes|replace))(?:/.*)?");

  /** A branch's new file, relative to the source. Its directory exists and has the right owner. */
  record RefFile(String path, String contents, int mode) {}

  private final SandstoreClient client;
  private final String source;
  private final String workspace;
  private final TransferLimits limits;
  private final Map<String, List<Branch>> branches = new LinkedHashMap<>();
  private final Set<String> notes = new LinkedHashSet<>();
  private @Nullable PosixException obstacle;

  private CommitTransfer(
      SandstoreClient client, String source, String workspace, TransferLimits limits) {
    this.client = client;
    this.source = source;
    this.workspace = workspace;
    this.limits = limits;
  }

  /**
   * Finds the branches without changing anything. A repository whose commits cannot be transferred
   * yields a note, and fails {@link #stage}.
   *
   * @param gitPaths the changed paths at or below every {@code .git} that the source has
   */
  static CommitTransfer plan(
      SandstoreClient client,
      String source,
      String workspace,
      String name,
      List<PathVersions> gitPaths,
      MergeContents contents)
      throws IOException {
    return plan(client, source, workspace, name, gitPaths, contents, TransferLimits.DEFAULT);
  }

  static CommitTransfer plan(
      SandstoreClient client,
      String source,
      String workspace,
      String name,
      List<PathVersions> gitPaths,
      MergeContents contents,
      TransferLimits limits)
      throws IOException {
    Map<String, NavigableMap<String, PathVersions>> byDotGit = new TreeMap<>();
    for (PathVersions change : gitPaths) {
      Matcher path = GIT_PATH.matcher(change.path());
      if (change.oursChanged() && path.matches()) {
        byDotGit
            .computeIfAbsent(path.group(1), _ -> new TreeMap<>())
            .put(path.group(2) == null ? "" : path.group(2), change);
      }
    }
    CommitTransfer transfer = new CommitTransfer(client, source, workspace, limits);
    for (var changes : byDotGit.entrySet()) {
      transfer.planDotGit(changes.getKey(), name, changes.getValue(), contents);
    }
    return transfer;
  }

  List<Branch> branches() {
    return branches.values().stream().flatMap(List::stream).toList();
  }

  List<String> notes() {
    return List.copyOf(notes);
  }

  /**
   * Adds the missing objects to the source, where nothing refers to them yet.
   *
   * @throws PosixException EINVAL if a commit would be lost; ESTALE if a branch's name is taken
   */
  List<RefFile> stage() throws IOException {
    if (obstacle != null) {
      throw obstacle;
    }
    List<RefFile> files = new ArrayList<>();
    for (Map.Entry<String, List<Branch>> planned : branches.entrySet()) {
      String git = planned.getKey();
      try {
        files.addAll(untrusted(() -> repository(git).stage(planned.getValue())));
      } catch (TransferException e) {
        throw refusal(git, e);
      }
    }
    return files;
  }

  private void planDotGit(
      String dotGit,
      String name,
      NavigableMap<String, PathVersions> changes,
      MergeContents contents)
      throws IOException {
    PathVersions top = changes.get("");
    if (top != null && !isDirectory(top.ours())) {
      notes.add(dotGit + " was removed or replaced in the workspace; that does not land");
      return;
    }
    String git = dotGit;
    try {
      planRepository(git, name, changes, contents);
      // 'git status' also refreshes the index of each submodule.
      boolean modulesChanged =
          changes.entrySet().stream()
              .anyMatch(
                  change ->
                      (change.getKey() + "/").startsWith(MODULES + "/")
                          && !change.getKey().endsWith("/index")
                          && (!isDirectory(change.getValue().ours())
                              || isNewDirectory(change.getValue())));
      if (modulesChanged || (top != null && isNewDirectory(top))) {
        for (String module : submodules(dotGit)) {
          git = join(dotGit, module);
          planRepository(git, name, changesIn(module, changes), contents);
        }
      }
    } catch (TransferException e) {
      obstacle = refusal(git, e);
      notes.add("the merge will fail: " + obstacle.getMessage());
    }
  }

  private void planRepository(
      String git, String name, Map<String, PathVersions> changes, MergeContents contents)
      throws IOException {
    boolean moved = false;
    for (Map.Entry<String, PathVersions> change : changes.entrySet()) {
      PathVersions versions = change.getValue();
      if (isDirectory(versions.ours()) && !isNewDirectory(versions)) {
        continue;
      }
      moved |= change.getKey().isEmpty() || REFERENCES.matcher(change.getKey()).matches();
      Matcher left = LEFT_BEHIND.matcher(change.getKey());
      // Packing the references removes their files.
      if (left.matches() && (versions.ours() != null || !left.group(1).startsWith("refs/"))) {
        notes.add(join(git, left.group(1)) + " was changed in the workspace and does not land");
      }
    }
    if (moved) {
      List<Branch> found = untrusted(() -> repository(git).plan(name, changes, contents));
      if (!found.isEmpty()) {
        branches.put(git, found);
      }
    }
  }

  /** Returns the git directories below {@code modules}, whose names may contain slashes. */
  private Set<String> submodules(String dotGit) throws IOException {
    String path = join(workspace, join(dotGit, MODULES));
    Optional<FileStat> top = Attempts.get(() -> client.lstat(path), Errno.ENOENT);
    Set<String> found = new TreeSet<>();
    if (top.isEmpty()) {
      return found;
    }
    TreeWalk walk = new TreeWalk(client.parts(), path, top.get());
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      String directory = parent(join(MODULES, entry.path()));
      // HEAD sorts before the subdirectories of a git directory.
      if (entry.name().equals(GitRefs.HEAD) && entry.stat().isFile()) {
        found.add(directory);
        TransferLimits.require("submodules", found.size(), SUBMODULES_MAX);
      } else if (found.contains(directory) && !entry.name().equals(MODULES)) {
        walk.skip();
      }
    }
    return found;
  }

  /** Returns the changes below a directory, and under "" the one that has created it. */
  private static Map<String, PathVersions> changesIn(
      String directory, NavigableMap<String, PathVersions> changes) {
    Map<String, PathVersions> inside = new TreeMap<>();
    changes
        .subMap(directory + "/", directory + "0")
        .forEach((path, change) -> inside.put(GitFiles.below(directory, path), change));
    for (String at = directory; ; at = parent(at)) {
      PathVersions change = changes.get(at);
      if (change != null && isNewDirectory(change)) {
        inside.put("", change);
      }
      if (at.isEmpty()) {
        return inside;
      }
    }
  }

  static boolean isNewDirectory(PathVersions change) {
    return isDirectory(change.ours()) && !isDirectory(change.base());
  }

  private static boolean isDirectory(@Nullable FileStat stat) {
    return stat != null && stat.isDirectory();
  }

  private RepositoryTransfer repository(String git) {
    return new RepositoryTransfer(client, source, workspace, git, limits);
  }

  /** JGit's parsers report malformed input with unchecked exceptions too. */
  private static <T> T untrusted(IoCall<T> action) throws IOException {
    try {
      return action.run();
    } catch (CorruptObjectException
        | IncorrectObjectTypeException
        | EOFException
        | IllegalArgumentException
        | IndexOutOfBoundsException
        | NegativeArraySizeException e) {
      TransferException failure = new TransferException("an object or a pack is malformed");
      failure.initCause(e);
      throw failure;
    }
  }

  private PosixException refusal(String git, TransferException cause) {
    String path = join(workspace, git);
    return new PosixException(
        Errno.EINVAL,
        ("cannot merge the commits in %s: %s. Move those that you need to the source with 'git"
                + " bundle', then delete that directory and merge again")
            .formatted(path, cause.getMessage()));
  }
}
