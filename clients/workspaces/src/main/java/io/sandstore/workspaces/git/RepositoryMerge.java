package io.sandstore.workspaces.git;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.Resolution;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.MergeRequest;
import io.sandstore.client.internal.merge.MergeScope;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The merge of one repository of a workspace into the current branch of its source. Planning
 * changes only the mirrors. Not thread-safe.
 */
final class RepositoryMerge {

  /**
   * What the repositories of one merge share.
   *
   * @param roots the source's working trees in which the workspace has changed files
   * @param planned receives each repository that has something to deliver
   */
  record Context(
      MergeRequest request,
      MergeScope scope,
      Set<String> roots,
      Scratch scratch,
      List<RepositoryMerge> planned) {

    ClusterTree source() {
      return new ClusterTree(request.client(), request.source());
    }

    ClusterTree workspace() {
      return new ClusterTree(request.client(), request.workspace());
    }
  }

  private final Context context;
  private final MergeScope scope;
  private final ChangeListing listing;
  private final String root;
  private final String gitDirectory;
  private final String name;
  private final Checkout source;
  private final Checkout workspace;
  private final Branches branches;
  private final Map<String, RepositoryMerge> nested = new TreeMap<>();

  /** The directories that the result needs and that neither side has. */
  private final Set<String> newDirectories = new TreeSet<>();

  private @Nullable CommitMerge merge;
  private @Nullable TreeSwitch change;
  private @Nullable String result;
  private String branch = "";

  /** Returns empty if the workspace has no repository there any more. */
  static Optional<RepositoryMerge> plan(Context context, String root) throws IOException {
    Optional<String> git = Checkout.gitDirectory(context.source(), root);
    String problem = "";
    if (git.isEmpty()) {
      problem = "its .git leads out of the source, as that of a linked worktree does";
    } else if (!git.equals(Checkout.gitDirectory(context.workspace(), root))) {
      problem = "the workspace has removed or replaced its .git";
    }
    if (problem.isEmpty()) {
      RepositoryMerge merge = new RepositoryMerge(context, root, git.orElseThrow());
      merge.plan();
      return Optional.of(merge);
    } else if (root.isEmpty()) {
      throw Git.refusal(
          "cannot merge %s, because %s: copy the files that you need with 'sandstore cp'"
              .formatted(context.request.workspace(), problem));
    }
    new IgnoredChanges(context.scope).drop(List.of(root), problem);
    return Optional.empty();
  }

  static List<CloneChange> below(ChangeListing listing, String directory) {
    String prefix = directory.isEmpty() ? "" : directory + "/";
    return listing.landing().stream().filter(each -> each.getPath().startsWith(prefix)).toList();
  }

  private RepositoryMerge(Context context, String root, String gitDirectory) throws IOException {
    this.context = context;
    this.scope = context.scope;
    this.listing = scope.listing();
    this.root = root;
    this.gitDirectory = gitDirectory;
    this.name = ClusterPaths.name(context.request.workspace().replaceFirst("/+$", ""));
    CheckoutPair pair =
        CheckoutPair.open(
            context.source(), context.workspace(), root, gitDirectory, context.scratch);
    this.source = pair.source();
    this.workspace = pair.workspace();
    Optional<String> obstacle = workspace.obstacle();
    if (obstacle.isPresent()) {
      throw Git.refusal(obstacle.get());
    }
    this.branches = new Branches(source, workspace, name);
  }

  private String absolute(String path) {
    return ClusterPaths.join(root, path);
  }

  private void plan() throws IOException {
    boolean hasChangedGit = !below(listing, gitDirectory).isEmpty();
    if (hasChangedGit) {
      scope.skipChecked(gitDirectory);
      scope.skip(gitDirectory + "/objects"); // A new commit also changes a reference.
      scope.skip(gitDirectory + "/lfs");
    }
    WorkspaceFiles files = new WorkspaceFiles(scope, root, workspace, context.roots);
    Map<String, CloneChange> uncommitted = files.toCommit();
    if (hasChangedGit) {
      addCommittedAndDeleted(uncommitted);
    }
    LastCommit last = LastCommit.of(workspace, name, uncommitted, planNested(files.nested));
    Optional<String> received = branches.receive(last.id());
    branches.describe(root).forEach(scope::add);
    noteWhatStays();
    for (Map.Entry<String, CloneChange> file : uncommitted.entrySet()) {
      if (workspace.index.sparse().contains(file.getKey()) && file.getValue().hasOurs()) {
        scope.note(
            "%s does not land, because git skips it (skip-worktree)"
                .formatted(absolute(file.getKey())));
      }
    }

    Set<String> merged = new TreeSet<>();
    if (received.isPresent()) {
      branch = received.get();
      merge = new CommitMerge(source, branch, last.id().orElseThrow(), workspace.head.isEmpty());
      merged = resolve(merge);
    }
    files.decide(merged, context.request.options().landIgnored(), source);
    if (merge != null && change != null) {
      decide(merge, change, last.files());
    }
    last.files()
        .filtered()
        .forEach(
            (path, filter) ->
                scope.decide(
                    absolute(path), MergedFiles.conflict(WorkingFiles.explainFilter(filter))));
    source.mirror.requireCurrent();
    if (!branches.created.isEmpty()) {
      context.planned.add(this);
    }
  }

  /**
   * Finds the files that the agent has committed or pulled, and then deleted. They are neither in
   * the workspace nor in its start, so the listing lacks them. A deletion that only the source has
   * not committed is none of them.
   */
  private void addCommittedAndDeleted(Map<String, CloneChange> uncommitted) throws IOException {
    Map<String, String> tracked = new HashMap<>();
    for (String path :
        workspace.git.fields("ls-tree", "-r", "-z", "--name-only", workspace.headOrEmpty())) {
      tracked.put(absolute(path), path);
    }
    for (CloneChange found : listing.lookUp(tracked.keySet()).values()) {
      String path = requireNonNull(tracked.get(found.getPath()));
      if (!found.hasOurs()
          && !found.hasBase()
          && (found.hasTheirs() || source.index.at(path).isEmpty())) {
        uncommitted.put(path, found);
      }
    }
  }

  /** Returns the last commit of each submodule that has new ones. */
  private Map<String, String> planNested(Set<String> changed) throws IOException {
    Set<String> paths = new TreeSet<>(changed);
    boolean hasChangedModules = !below(listing, gitDirectory + "/modules").isEmpty();
    Set<String> submodules = new TreeSet<>();
    for (Map.Entry<String, GitEntry> entry : workspace.index.entries().entrySet()) {
      if (entry.getValue().isSubmodule()) {
        submodules.add(entry.getKey());
        if (hasChangedModules
            && Checkout.gitDirectory(context.source(), absolute(entry.getKey()))
                .filter(git -> !below(listing, git).isEmpty())
                .isPresent()) {
          paths.add(entry.getKey());
        }
      }
    }
    Map<String, String> commits = new TreeMap<>();
    for (String path : paths) {
      RepositoryMerge inner = plan(context, absolute(path)).orElse(null);
      if (inner != null && inner.merge != null && submodules.contains(path)) {
        nested.put(path, inner);
        commits.put(path, requireNonNull(inner.branches.created.get(inner.branch)));
      }
    }
    return commits;
  }

  private void noteWhatStays() throws IOException {
    String[] query = {
      "for-each-ref", "--format=%(refname) %(objectname)", "refs/stash", "refs/tags", "refs/notes"
    };
    Set<String> references = new TreeSet<>(workspace.git.lines(query));
    source.git.lines(query).forEach(references::remove);
    List<String> kept = new ArrayList<>();
    references.stream().limit(10).forEach(line -> kept.add(line.substring(0, line.indexOf(' '))));
    for (String file : List.of("config", "hooks", "info/exclude", "info/attributes")) {
      CloneChange listed = listing.find(gitDirectory + "/" + file);
      if ((listed != null && listed.getLanding())
          || !below(listing, gitDirectory + "/" + file).isEmpty()) {
        kept.add(file);
      }
    }
    if (!kept.isEmpty()) {
      scope.note(
          "these changes in %s stay in the saved workspace: %s"
              .formatted(gitDirectory, String.join(", ", kept)));
    }
  }

  /** Applies the resolutions. Returns the paths that may change, whatever those are. */
  private Set<String> resolve(CommitMerge commits) throws IOException {
    change = new TreeSwitch(source, commits.tree());
    scope.addToVersion(source.branch());
    change.changes.forEach((path, entries) -> scope.addToVersion(path + "\0" + entries));
    commits.conflicts.forEach(
        (path, conflict) -> scope.addToVersion(path + "\0" + conflict.ours() + conflict.theirs()));
    Set<String> paths = new TreeSet<>(change.changes.keySet());
    paths.addAll(commits.conflicts.keySet());

    Map<String, Optional<GitEntry>> chosen = new TreeMap<>();
    for (String path : commits.conflicts.keySet()) {
      Resolution resolution = context.request.options().resolutions().get(absolute(path));
      RepositoryMerge submodule = nested.get(path);
      if (resolution != null) {
        chosen.put(path, commits.entryOf(path, resolution));
        scope.resolved(absolute(path));
      } else if (submodule != null && requireNonNull(submodule.merge).conflicts.isEmpty()) {
        chosen.put(path, GitEntry.of(GitEntry.SUBMODULE, submodule.result()));
      }
    }
    if (!chosen.isEmpty()) {
      commits.resolve(chosen);
      change = new TreeSwitch(source, commits.tree());
    }
    return paths;
  }

  private void decide(CommitMerge commits, TreeSwitch files, WorkingFiles changed)
      throws IOException {
    scope.note(
        "%s is merged into %s%s%s"
            .formatted(
                branch,
                source.branch().replaceFirst("^refs/heads/", ""),
                root.isEmpty() ? "" : " in " + root,
                commits.isFastForward() ? ", as a fast-forward" : ""));
    source.obstacle().ifPresent(scope::note);
    Set<String> paths = new TreeSet<>(files.changes.keySet());
    paths.addAll(commits.conflicts.keySet());
    listing.include(paths.stream().map(this::absolute).toList());
    files.compare(path -> listing.get(absolute(path)).getTheirs(), true);
    files.checkOut(workspace.mirror);
    files.renames().forEach((to, from) -> scope.showAsRenamed(absolute(from), absolute(to)));

    MergedFiles actions = new MergedFiles(listing, files, changed);
    for (String path : paths) {
      CommitMerge.Conflict conflict = commits.conflicts.get(path);
      String obstacle = files.obstacles.get(path);
      if (conflict != null) {
        scope.decide(absolute(path), actions.conflict(path, conflict));
      } else if (obstacle != null) {
        scope.decide(absolute(path), MergedFiles.conflict(obstacle));
      } else {
        decideMerged(path, files, actions);
      }
    }
  }

  private void decideMerged(String path, TreeSwitch files, MergedFiles actions) throws IOException {
    TreeSwitch.Change entries = requireNonNull(files.changes.get(path));
    CloneChange listed = listing.get(absolute(path));
    if (entries.after().filter(GitEntry::isSubmodule).isPresent()) {
      String commit = entries.after().get().id();
      if (!nested.containsKey(path) && isOnlyInWorkspace(path, commit)) {
        throw Git.refusal(
            "only the workspace has the commit %s of the submodule %s: push it, or initialize the submodule in the source"
                .formatted(commit, absolute(path)));
      }
      scope.note(
          "the submodule %s gets %s"
              .formatted(
                  absolute(path),
                  nested.containsKey(path) ? "its new commits" : "the commit " + commit));
      if (!listed.hasTheirs()) {
        newDirectories.add(absolute(path));
      } else if (!ChangeListing.isDirectory(listed.getTheirs())) {
        scope.decide(
            absolute(path),
            MergedFiles.conflict(
                "a submodule replaces this file: use --branch, and merge in a mount"));
      }
    } else if (entries.after().isPresent() || !entries.before().orElseThrow().isSubmodule()) {
      scope.decide(absolute(path), actions.action(path, listed));
      if (files.done.contains(path)) {
        String text =
            source.index.sparse().contains(path)
                ? "%s is deleted outside the sparse checkout"
                : "the source's uncommitted version of %s becomes committed";
        scope.note(text.formatted(absolute(path)));
      } else if (entries.after().isPresent()) {
        CloneChange parent = listing.find(ClusterPaths.parent(absolute(path)));
        if (parent != null && !ChangeListing.isDirectory(parent.getOurs()) && !parent.hasTheirs()) {
          newDirectories.add(parent.getPath());
        }
      }
    }
  }

  /** Returns true if neither the source nor a remote is known to have a submodule's commit. */
  private boolean isOnlyInWorkspace(String path, String commit) throws IOException {
    Optional<String> git = Checkout.gitDirectory(context.workspace(), absolute(path));
    if (git.isEmpty() || Checkout.gitDirectory(context.source(), absolute(path)).isPresent()) {
      return false;
    }
    ClusterTree directory = context.workspace().below(git.get());
    Mirror mirror =
        new Mirror(directory, Mirror.settingsOf(directory, context.scratch), context.scratch);
    mirror.copyObjects();
    return !mirror
        .git
        .run("rev-list", "--ignore-missing", "-1", commit, "--not", "--remotes")
        .isEmpty();
  }

  private String result() throws IOException {
    result = result == null ? requireNonNull(merge).commit() : result;
    return result;
  }

  String state() {
    return source.mirror.state();
  }

  /** Moves the mirror's branch and index, and returns the steps that do the same to the source. */
  List<MergeScope.Step> prepareMerge() throws IOException {
    List<String> commits = new ArrayList<>(branches.created.values());
    if (change != null) {
      Optional<String> obstacle = source.obstacle();
      if (obstacle.isPresent()) {
        throw Git.refusal(obstacle.get());
      }
      commits.add(result());
      change.updateIndex(false);
      source.moveHead(result(), "merge " + branch);
      OwnedWriter files = new OwnedWriter(context.source());
      for (String directory : newDirectories) {
        var _ = files.directory(directory);
      }
    }
    return upload(commits).stepsOfChanges(listing, gitDirectory, source.branch());
  }

  void deliverBranches() throws IOException {
    upload(branches.created.values()).writeChanges();
  }

  private MirrorUpload upload(Collection<String> commits) throws IOException {
    MirrorUpload upload = new MirrorUpload(source.mirror);
    upload.addLfsObjects(workspace.mirror);
    upload.addObjects(commits, branches.present);
    return upload;
  }
}
