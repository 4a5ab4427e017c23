package io.sandstore.client.internal.merge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.Simulated;
import io.sandstore.sim.workspaces.GitMirror;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class TransferLimitsTest {
  private static final MergeContents NO_BASE =
      new MergeContents() {
        @Override
        public Map<FileStat, byte[]> read(List<FileStat> files) {
          return Map.of();
        }

        @Override
        public Map<String, byte[]> readSource(List<String> paths, int bytesMax) {
          return Map.of();
        }
      };

  private static List<CommitTransfer.RefFile> stage(SandstoreClient client, TransferLimits limits)
      throws IOException {
    var created = new PathVersions(".git", null, client.stat("/ws/.git"), null, true, false);
    return CommitTransfer.plan(client, "/repo", "/ws", "ws", List.of(created), NO_BASE, limits)
        .stage();
  }

  @Test
  void eachLimitAdmitsItsValueAndRejectsMore(@TempDir Path root) throws Exception {
    Simulated.cluster(
        (_, client) -> {
          GitMirror git = new GitMirror(client, root);
          git.sh("repo", "git init -q");
          // Two commits, two trees and 26 files, one of which is larger than any tree.
          String sizes =
              git.sh(
                  "ws",
                  """
                  git init -q; for i in $(seq 24); do echo $i >$i; done; seq 9000 >large
                  git add .; git commit -qm one; git branch side; commit two; git gc -q
                  git cat-file -s HEAD:; git cat-file -s HEAD; git cat-file -s side
                  """);
          List<Integer> bytes = sizes.lines().map(Integer::valueOf).toList();
          int tree = bytes.get(0);
          int history = bytes.get(1) + bytes.get(2);
          git.upload("repo");
          git.upload("ws");
          Map.of(
                  "new branches", new TransferLimits(1, 30, tree, history, 99_000),
                  "new objects", new TransferLimits(2, 29, tree, history, 99_000),
                  "git directory", new TransferLimits(2, 5, tree, history, 99_000),
                  "bytes of object", new TransferLimits(2, 30, tree - 1, history, 99_000),
                  "bytes of commits", new TransferLimits(2, 30, tree, history - 1, 99_000),
                  "decompressed", new TransferLimits(2, 30, tree, history, 44_000))
              .forEach(
                  (what, limits) ->
                      assertThatThrownBy(() -> stage(client, limits))
                          .hasMessageContaining(what)
                          .hasMessageContaining("exceeds the limit"));
          assertThat(client.readdir("/repo/.git/objects/pack")).isEmpty();
          assertThat(stage(client, new TransferLimits(2, 30, tree, history, 99_000))).hasSize(2);
        });
  }
}
