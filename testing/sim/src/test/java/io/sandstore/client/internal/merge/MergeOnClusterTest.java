package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat.Type;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Workspaces;
import io.sandstore.sim.Simulated;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Takes the seeds of {@link MergeAgainstGitTest} through a clone, a plan and a merge. */
@Tag("seeds")
class MergeOnClusterTest {
  private static final int FIRST = Integer.getInteger("merge.first", 1);
  private static final int SEEDS = Math.max(1, Integer.getInteger("merge.seeds", 20_000) / 10);
  private static final int BATCH = 100;

  @TempDir Path scratch;
  private SandstoreClient client;

  @Test
  void sourceEqualsTheResultOfGitOrOfTheResolutions() throws Exception {
    for (long first = FIRST; first < FIRST + SEEDS; first += BATCH) {
      List<GitMerges.Result> expected =
          GitMerges.of(first, Math.min(first + BATCH, FIRST + SEEDS), scratch);
      Simulated.cluster(
          (_, admin) -> {
            client = admin;
            for (GitMerges.Result git : expected) {
              try {
                merge(git.trees(), git);
              } catch (IOException | AssertionError e) {
                throw new AssertionError("seed " + git.trees().seed + ": " + e.getMessage(), e);
              }
            }
          });
    }
  }

  private void merge(RandomTrees trees, GitMerges.Result git) throws IOException {
    String source = "/source" + trees.seed;
    String workspace = "/workspace" + trees.seed;
    Workspaces workspaces = new Workspaces(client);
    client.mkdir(source, 0755);
    change(source, Map.of(), trees.base);
    workspaces.create(source, workspace, Optional.empty());
    change(workspace, trees.base, trees.ours);
    change(source, trees.base, trees.theirs);

    MergePlan plan = workspaces.plan(workspace, MergeOptions.DEFAULT);
    assertThat(plan.conflicts().isEmpty()).as("%s", plan.conflicts()).isEqualTo(git.clean());
    SortedMap<String, Node> expected = git.files();
    if (!git.clean()) {
      MemoryMerge model = new MemoryMerge(trees.base, trees.ours, trees.theirs);
      Set<String> conflicts = model.run().conflicts().keySet();
      assertThat(plan.conflicts()).map(MergePlan.Change::path).hasSameElementsAs(conflicts);
      Resolution choice =
          new SplittableRandom(trees.seed).nextBoolean() ? Resolution.ours() : Resolution.theirs();
      Map<String, Resolution> resolutions = new HashMap<>();
      conflicts.forEach(path -> resolutions.put(path, choice));
      expected = model.run(resolutions).files();
      plan = workspaces.plan(workspace, MergeOptions.DEFAULT.withResolutions(resolutions));
    }
    workspaces.merge(plan);
    SortedMap<String, Node> actual = new TreeMap<>();
    readFiles(source, "", actual);
    assertThat(actual).isEqualTo(expected);
  }

  /** Turns one tree into another, with real renames where a file or directory has only moved. */
  private void change(String top, Map<String, Node> before, Map<String, Node> after)
      throws IOException {
    SortedMap<String, Node> now = MemoryMerge.withDirectories(before);
    SortedMap<String, Node> wanted = MemoryMerge.withDirectories(after);
    Map<String, String> parked = new HashMap<>();
    for (String to : wanted.keySet()) {
      boolean comesWithDirectory =
          ClusterPaths.ancestors(to).stream().anyMatch(parked::containsKey);
      for (String from : List.copyOf(now.keySet())) {
        if (!comesWithDirectory
            && !wanted.containsKey(from)
            && !now.containsKey(to)
            && subtree(now, from).equals(subtree(wanted, to))) {
          parked.put(to, top + "/moving" + parked.size());
          client.rename(top + "/" + from, parked.get(to));
          subtree(now, from).keySet().forEach(below -> now.remove(from + below));
          break;
        }
      }
    }
    for (String path : List.copyOf(now.reversed().keySet())) {
      Node old = now.get(path);
      Node next = wanted.get(path);
      if (next == null
          || next.type() != old.type()
          || (old.type() == Type.SYMLINK && !old.equals(next))) {
        if (now.remove(path).type() == Type.DIRECTORY) {
          client.rmdir(top + "/" + path);
        } else {
          client.unlink(top + "/" + path);
        }
      }
    }
    for (String path : wanted.keySet()) {
      if (parked.containsKey(path)) {
        client.rename(parked.get(path), top + "/" + path);
        subtree(wanted, path).forEach((below, node) -> now.put(path + below, node));
      } else if (!wanted.get(path).equals(now.get(path))) {
        write(top + "/" + path, wanted.get(path));
      }
    }
  }

  private static Map<String, Node> subtree(Map<String, Node> tree, String top) {
    Map<String, Node> found = new HashMap<>();
    tree.forEach(
        (path, node) -> {
          if (path.equals(top) || path.startsWith(top + "/")) {
            found.put(path.substring(top.length()), node);
          }
        });
    return found;
  }

  private void write(String path, Node node) throws IOException {
    switch (node.type()) {
      case DIRECTORY -> client.mkdir(path, node.mode());
      case SYMLINK -> client.symlink(node.text(), path);
      default -> {
        Set<OpenFlag> flags = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
        try (SandFile file = client.open(path, flags, node.mode())) {
          file.write(ByteBuffer.wrap(node.text().getBytes(ISO_8859_1)));
        }
        client.setattr(path, AttributeChange.NONE.withMode(node.mode()));
      }
    }
  }

  private void readFiles(String directory, String prefix, Map<String, Node> files)
      throws IOException {
    for (DirectoryPage.Entry entry : client.readdir(directory)) {
      String path = directory + "/" + entry.name();
      switch (entry.stat().type()) {
        case DIRECTORY -> readFiles(path, prefix + entry.name() + "/", files);
        case SYMLINK -> files.put(prefix + entry.name(), Node.link(client.readlink(path)));
        default ->
            files.put(
                prefix + entry.name(),
                Node.file(new String(client.readAll(path), ISO_8859_1))
                    .withMode(entry.stat().mode()));
      }
    }
  }
}
