package io.sandstore.workspaces.git;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.Repositories;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Changes the checkout of a workspace, in which no command may be running. After an interruption,
 * repeating a call completes it. Thread-safe.
 */
public final class GitWorkspace {

  /**
   * The result of an update.
   *
   * @param reference the name of the source's commit in the workspace
   * @param commits the number of commits that the workspace lacked
   * @param obstacles by path, why they were not merged; empty if they were
   */
  public record Update(String reference, int commits, SortedMap<String, String> obstacles) {}

  private final ClusterTree source;
  private final ClusterTree workspace;

  public GitWorkspace(SandstoreClient client, String workspace, String source) {
    this.source = new ClusterTree(client, source);
    this.workspace = new ClusterTree(client, workspace);
  }

  /** Puts a new workspace on a branch of its own at any commit of its source. */
  public void startAt(String revision) throws IOException {
    try (Scratch scratch = new Scratch()) {
      CheckoutPair pair = open(scratch);
      Checkout agent = pair.workspace();
      String commit =
          pair.source()
              .git
              .commitOf(revision)
              .orElseThrow(
                  () -> Git.refusal("%s has no commit %s".formatted(source.top(), revision)));
      Set<String> present = agent.tips();
      TreeSwitch change = new TreeSwitch(agent, commit);
      change.addUncommitted();
      change.checkOut(pair.source().mirror);
      if (!change.obstacles.isEmpty()) {
        String path = change.obstacles.firstKey();
        throw Git.refusal("cannot check out %s: %s".formatted(path, change.obstacles.get(path)));
      }
      change.updateIndex(true);
      String branch =
          "refs/heads/workspace/" + Branches.component(ClusterPaths.name(workspace.top()));
      agent.git.run("update-ref", branch, commit);
      agent.git.run("symbolic-ref", "HEAD", branch);
      MirrorUpload upload = new MirrorUpload(agent.mirror);
      upload.addObjects(List.of(commit), present);
      writeFiles(change);
      upload.writeChanges();
    }
  }

  /**
   * Gives the workspace the commit of its source's current branch, and merges it into the
   * workspace's unless that conflicts or meets uncommitted changes.
   */
  public Update update() throws IOException {
    try (Scratch scratch = new Scratch()) {
      CheckoutPair pair = open(scratch);
      Checkout agent = pair.workspace();
      String tip =
          pair.source().head.orElseThrow(() -> Git.refusal(source.top() + " has no commit yet"));
      String reference = "source/" + pair.source().branch().replaceFirst("^refs/heads/", "");
      Set<String> present = agent.tips();
      agent.git.run(
          "update-ref", "-m", "sandstore workspace update", "refs/remotes/" + reference, tip);
      int commits =
          Integer.parseInt(
              agent.git.run(
                  "rev-list", "--count", agent.head.map(head -> head + "..").orElse("") + tip));
      MirrorUpload upload = new MirrorUpload(agent.mirror);
      upload.addLfsObjects(pair.source().mirror);
      upload.addObjects(List.of(tip), present);
      SortedMap<String, String> obstacles = new TreeMap<>();
      agent.obstacle().ifPresent(reason -> obstacles.put(Repositories.DOT_GIT, reason));
      if (commits > 0 && obstacles.isEmpty()) {
        obstacles.putAll(merge(pair, reference, tip, upload));
      }
      upload.writeChanges();
      return new Update(reference, commits, obstacles);
    }
  }

  /**
   * Returns the obstacles. If there is none, the files are written and the mirror has the result.
   */
  private Map<String, String> merge(
      CheckoutPair pair, String reference, String tip, MirrorUpload upload) throws IOException {
    Checkout agent = pair.workspace();
    CommitMerge merge = new CommitMerge(agent, reference, tip, false);
    if (!merge.conflicts.isEmpty()) {
      Map<String, String> reasons = new TreeMap<>();
      merge.conflicts.forEach((path, conflict) -> reasons.put(path, conflict.reason()));
      return reasons;
    }
    TreeSwitch change = new TreeSwitch(agent, merge.tree());
    Set<String> paths = new TreeSet<>();
    change.changes.keySet().forEach(path -> paths.addAll(ClusterPaths.ancestors(path + "/x")));
    Map<String, CloneChange.File> present = filesAt(paths);
    change.compare(path -> requireNonNull(present.get(path)), false);
    change.checkOut(pair.source().mirror);
    if (change.obstacles.isEmpty()) {
      String commit = merge.commit();
      upload.addObjects(List.of(commit), agent.tips());
      change.updateIndex(false);
      agent.moveHead(commit, "merge " + reference);
      // An agent that uses MCP holds no lock.
      if (!filesAt(paths).equals(present)) {
        throw new PosixException(Errno.ESTALE, workspace.top() + " keeps changing: try again");
      }
      writeFiles(change);
    }
    return change.obstacles;
  }

  private Map<String, CloneChange.File> filesAt(Set<String> paths) throws IOException {
    return ChangeListing.lookUp(workspace.client(), workspace.top(), source.top(), paths)
        .values()
        .stream()
        .collect(Collectors.toMap(CloneChange::getPath, CloneChange::getOurs));
  }

  private CheckoutPair open(Scratch scratch) throws IOException {
    Optional<String> git = Checkout.gitDirectory(source, "");
    if (git.isEmpty() || !git.equals(Checkout.gitDirectory(workspace, ""))) {
      throw Git.refusal(
          "%s and %s must both be git repositories".formatted(source.top(), workspace.top()));
    }
    GitMerge.requireLevel(source.client());
    return CheckoutPair.open(source, workspace, "", git.get(), scratch);
  }

  private void writeFiles(TreeSwitch change) throws IOException {
    OwnedWriter writer = new OwnedWriter(workspace, 0755);
    Map<String, TreeSwitch.Change> pending = new TreeMap<>(change.changes);
    pending.keySet().removeAll(change.done);
    Set<String> emptied = new HashSet<>();
    for (Map.Entry<String, TreeSwitch.Change> each : pending.entrySet()) {
      if (each.getValue().before().filter(GitEntry::isSubmodule).isPresent()) {
        emptied.add(each.getKey());
      } else if (each.getValue().after().filter(entry -> !entry.isSubmodule()).isEmpty()) {
        writer.unlink(each.getKey());
        emptied.add(ClusterPaths.parent(each.getKey()));
      }
    }
    writer.finish();
    writer.prune(emptied);
    List<OwnedWriter.LocalFile> files = new ArrayList<>();
    for (Map.Entry<String, TreeSwitch.Change> each : pending.entrySet()) {
      String path = each.getKey();
      GitEntry entry = each.getValue().after().orElse(null);
      Path contents = change.contents.get(path);
      if (entry != null && contents == null) {
        var _ = writer.directory(path); // A submodule.
      } else if (entry != null && contents != null && entry.isLink()) {
        writer.symlink(path, Files.readString(contents));
      } else if (entry != null && contents != null) {
        int bits = entry.mode().equals(GitEntry.EXECUTABLE) ? 0777 : 0666;
        files.add(new OwnedWriter.LocalFile(path, bits, contents));
      }
    }
    writer.writeAll(files);
  }
}
