package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.MergeRequest;
import io.sandstore.client.internal.merge.MergeScope;
import io.sandstore.client.internal.merge.PathOutcome;
import io.sandstore.client.internal.merge.Repositories;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Divides a merge: git merges each repository of the source, and everything else is merged by path.
 * No file in a {@code .git} that could name a program ever lands. Thread-safe.
 */
public final class GitMerge implements Repositories {

  @Override
  public void decide(MergeRequest request, MergeScope scope) throws IOException {
    ChangeListing listing = scope.listing();
    for (CloneChange change : listing.landing()) {
      if (VirtualEnvironments.isMoved(
          new ClusterTree(request.client(), request.workspace()), change)) {
        String directory = ClusterPaths.parent(change.getPath());
        new IgnoredChanges(scope)
            .drop(List.of(directory), "a virtual environment, which has the workspace's paths");
      }
    }
    NavigableSet<String> roots = Repositories.ofSource(request, listing);
    if (!roots.isEmpty()) {
      requireLevel(request.client());
      Deliveries deliveries = new Deliveries(new Scratch());
      scope.deliverWith(deliveries);
      var context =
          new RepositoryMerge.Context(request, scope, roots, deliveries.scratch, deliveries.all);
      for (String root : roots) {
        if (root.isEmpty()
            || (!roots.contains("")
                && ClusterPaths.ancestors(root).stream().noneMatch(roots::contains))) {
          var _ = RepositoryMerge.plan(context, root);
        }
      }
    }
    Set<String> others = new TreeSet<>();
    listing
        .landing()
        .forEach(change -> Repositories.gitDirectory(change.getPath()).ifPresent(others::add));
    for (String git : others) {
      if (!scope.isSkipped(git)) {
        decideOther(request, scope, listing.get(git));
      }
    }
  }

  static void requireLevel(SandstoreClient client) throws IOException {
    if (!client.parts().level().includesNow(ClusterLevel.RELEASE_0_6)) {
      throw Git.refusal(
          "merging a git repository needs feature level 13: run 'sandstore finalize'");
    }
  }

  /** Decides a {@code .git} whose repository git does not merge. */
  private static void decideOther(MergeRequest request, MergeScope scope, CloneChange git)
      throws IOException {
    String path = git.getPath();
    if (git.hasBase() || git.hasTheirs() || !ChangeListing.isDirectory(git.getOurs())) {
      scope.skip(path);
      scope.note("the changes in %s do not land".formatted(path));
      return;
    }
    if (scope.listing().unlisted().stream()
        .anyMatch(directory -> (path + "/").startsWith(directory + "/"))) {
      throw Git.refusal("%s has too many entries: run 'git gc' there".formatted(path));
    }
    for (CloneChange change : RepositoryMerge.below(scope.listing(), path)) {
      String name = change.getPath().substring(path.length() + 1);
      FileStat file = ChangeListing.stat(change.getOurs());
      if (name.equals("config") && file != null && file.isFile()) {
        try (Scratch scratch = new Scratch()) {
          ClusterTree directory =
              new ClusterTree(request.client(), request.workspace()).below(path);
          byte[] format = Mirror.settingsOf(directory, scratch).format().getBytes(UTF_8);
          scope.decide(
              change.getPath(),
              new PathOutcome.Write(Optional.of(file), file.mode() & 0666, format));
        }
      } else if ((!DATA.matcher(name).matches() || file == null || file.isSymlink())
          && !scope.isSkipped(change.getPath())) {
        scope.skip(change.getPath());
      }
    }
    scope.note(
        "%s is new, and lands without its hooks, configuration and submodules".formatted(path));
  }

  /** The repositories of one merge, innermost first. */
  private record Deliveries(Scratch scratch, List<RepositoryMerge> all)
      implements MergeScope.Delivery {

    Deliveries(Scratch scratch) {
      this(scratch, new ArrayList<>());
    }

    @Override
    public List<MergeScope.Step> prepareMerge() throws IOException {
      List<MergeScope.Step> steps = new ArrayList<>();
      for (RepositoryMerge repository : all) {
        steps.addAll(repository.prepareMerge());
      }
      return steps;
    }

    @Override
    public void deliverBranches() throws IOException {
      for (RepositoryMerge repository : all) {
        repository.deliverBranches();
      }
    }

    @Override
    public String state() {
      return all.stream().map(RepositoryMerge::state).collect(Collectors.joining());
    }

    @Override
    public void close() {
      scratch.close();
    }
  }
}
