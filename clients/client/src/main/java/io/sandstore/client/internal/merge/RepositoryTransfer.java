package io.sandstore.client.internal.merge;

import static io.sandstore.tree.internal.ClusterPaths.join;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan.Branch;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.eclipse.jgit.lib.ObjectId;
import org.eclipse.jgit.revwalk.RevCommit;

/** Transfers the commits of one git directory. Throws {@link TransferException} if it cannot. */
final class RepositoryTransfer {
  private static final int SUBJECTS_MAX = 20;
  private static final int SUBJECT_CHARS_MAX = 200;

  private final SandstoreClient client;
  private final String source;
  private final String workspace;
  private final String gitDirectory;
  private final TransferLimits limits;

  /**
   * @param gitDirectory relative to the source and the workspace
   */
  RepositoryTransfer(
      SandstoreClient client,
      String source,
      String workspace,
      String gitDirectory,
      TransferLimits limits) {
    this.client = client;
    this.source = source;
    this.workspace = workspace;
    this.gitDirectory = gitDirectory;
    this.limits = limits;
  }

  /**
   * Returns a branch for HEAD and for each other branch that has new commits.
   *
   * @param changes what the workspace has changed, by path in the git directory
   */
  List<Branch> plan(String name, Map<String, PathVersions> changes, MergeContents contents)
      throws IOException {
    GitDirectory ours = read(workspace);
    Map<String, String> tips = movedTips(ours, baseIds(ours, changes, contents));
    if (tips.isEmpty()) {
      return List.of();
    }
    GitDirectory theirs = read(source);
    tips.keySet().removeAll(new HashSet<>(theirs.refs().values()));
    if (tips.isEmpty()) {
      return List.of();
    }
    TransferLimits.require("new branches", tips.size(), limits.branches());
    if (!tips.keySet().stream().allMatch(ObjectId::isId)
        || !List.of("", "sha1").contains(theirs.setting("objectformat"))) {
      throw new TransferException("only SHA-1 repositories are supported, not SHA-256");
    }
    VerifiedObjects objects = new VerifiedObjects(client, theirs, ours, limits);
    NewObjects missing = new NewObjects(objects, theirs, limits);
    BranchNames names = new BranchNames(theirs);
    List<Branch> branches = new ArrayList<>();
    for (Map.Entry<String, String> tip : tips.entrySet()) {
      List<RevCommit> commits = missing.addCommits(ObjectId.fromString(tip.getKey()));
      if (!commits.isEmpty()) {
        String ref = tip.getValue();
        branches.add(
            new Branch(
                workingTree(theirs),
                ref.equals(GitRefs.HEAD)
                    ? names.choose("workspace", name)
                    : names.choose("workspace-" + name, ref.replaceFirst("^refs/heads/", "")),
                tip.getKey(),
                commits.size(),
                commits.stream().limit(SUBJECTS_MAX).map(RepositoryTransfer::subject).toList()));
      }
    }
    return branches;
  }

  /**
   * Writes the objects of planned branches into the source. It lists both sides again, because the
   * source may have pruned objects since the plan.
   */
  List<CommitTransfer.RefFile> stage(List<Branch> branches) throws IOException {
    GitDirectory theirs = read(source);
    VerifiedObjects objects = new VerifiedObjects(client, theirs, read(workspace), limits);
    NewObjects missing = new NewObjects(objects, theirs, limits);
    BranchNames names = new BranchNames(theirs);
    for (Branch branch : branches) {
      if (!names.isFree(branch.name())) {
        throw new PosixException(
            Errno.ESTALE,
            "the branch %s was created in %s after the plan: review the workspace again"
                .formatted(branch.name(), theirs.path()));
      }
      var _ = missing.addCommits(ObjectId.fromString(branch.commit()));
    }
    GitWriter writer = new GitWriter(client, theirs);
    Map<ObjectId, Integer> all = missing.all();
    if (!all.isEmpty()) {
      writer.writePack(all, objects);
    }
    int mode = requireNonNull(theirs.entries().get("")).mode() & 0666;
    List<CommitTransfer.RefFile> files = new ArrayList<>();
    for (Branch branch : branches) {
      String ref = GitRefs.BRANCHES + branch.name();
      writer.createDirectory(ClusterPaths.parent(ref));
      files.add(new CommitTransfer.RefFile(join(gitDirectory, ref), branch.commit() + "\n", mode));
    }
    return files;
  }

  private GitDirectory read(String tree) throws IOException {
    String path = join(tree, gitDirectory);
    Optional<GitDirectory> git = GitDirectory.read(client, path, limits);
    if (git.isEmpty() || !git.get().hasDirectory("objects") || !git.get().hasDirectory("refs")) {
      throw new TransferException(path + " is not a git directory");
    }
    if (git.get().hasDirectory("reftable")) {
      throw new TransferException(path + " has the reftable format, which is not supported");
    }
    return git.get();
  }

  /** Returns the name of each tip by its ID. HEAD comes first and hides a branch with its ID. */
  private static Map<String, String> movedTips(GitDirectory ours, Set<String> baseIds) {
    Map<String, String> tips = new LinkedHashMap<>();
    ours.refs()
        .forEach(
            (ref, id) -> {
              boolean isHead = ref.equals(GitRefs.HEAD) || ref.startsWith("worktrees/");
              if ((isHead || ref.startsWith(GitRefs.BRANCHES)) && !baseIds.contains(id)) {
                tips.putIfAbsent(id, ref);
              }
            });
    return tips;
  }

  /**
   * Returns what the references pointed to when the workspace was created. If the base has no data,
   * every reference in a changed file counts as moved.
   */
  private static Set<String> baseIds(
      GitDirectory ours, Map<String, PathVersions> changes, MergeContents contents)
      throws IOException {
    Map<String, String> files = ours.refFiles();
    files.keySet().removeIf(path -> isChanged(path, changes));
    Map<String, FileStat> replaced = new LinkedHashMap<>();
    changes.forEach(
        (path, change) -> {
          FileStat base = change.base();
          if (base != null && base.isFile() && GitRefs.isRefFile(path)) {
            replaced.put(path, base);
          }
        });
    Map<FileStat, byte[]> old = contents.read(List.copyOf(replaced.values()));
    replaced.forEach(
        (path, base) -> files.put(path, new String(old.getOrDefault(base, new byte[0]), UTF_8)));
    return new HashSet<>(GitRefs.resolve(files).values());
  }

  /** A new directory may be listed without its contents. */
  private static boolean isChanged(String path, Map<String, PathVersions> changes) {
    String at = path;
    do {
      at = ClusterPaths.parent(at);
      PathVersions directory = changes.get(at);
      if (directory != null && CommitTransfer.isNewDirectory(directory)) {
        return true;
      }
    } while (!at.isEmpty());
    return changes.containsKey(path);
  }

  /** The git directory of a submodule records where its files are. */
  private String workingTree(GitDirectory git) {
    return ("/" + gitDirectory).endsWith("/" + GitFiles.DOT_GIT)
        ? ClusterPaths.parent(gitDirectory)
        : GitFiles.resolve(gitDirectory, git.setting("worktree")).orElse(gitDirectory);
  }

  private static String subject(RevCommit commit) {
    String subject = commit.getShortMessage();
    return subject.codePointCount(0, subject.length()) <= SUBJECT_CHARS_MAX
        ? subject
        : subject.substring(0, subject.offsetByCodePoints(0, SUBJECT_CHARS_MAX)) + "...";
  }
}
