package io.sandstore.sim.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.MergePlan.Change;
import io.sandstore.client.MergePlan.Side;
import io.sandstore.client.Quotas;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.host.Host;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A merge plan on a cluster: what it lists, what its version covers, and what lands. */
class ReviewedMergeTest {
  private static final String LINES = "1\n2\n3\n4\n5\n6\n7\n8\n9\n";

  private Host host;
  private SandstoreClient client;
  private Workspaces workspaces;
  private WorkspaceService service;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    run(new CalmCluster(Map.of()), action);
  }

  private void run(CalmCluster cluster, Action action) throws Exception {
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          client = CalmCluster.client(host);
          workspaces = new Workspaces(client);
          service = new WorkspaceService(client);
          write("/src/d/f", LINES);
          action.run();
        });
  }

  private void write(String path, String text) throws IOException {
    client.mkdirs(path.substring(0, path.lastIndexOf('/') + 1));
    new AtomicFile(client, path).write(text.getBytes(UTF_8));
  }

  private String read(String path) throws IOException {
    return new String(client.readAll(path), UTF_8);
  }

  private void edit(String path, String from, String to) throws IOException {
    write(path, read(path).replace(from, to));
  }

  private List<String> names(String directory) throws IOException {
    return client.readdir(directory).stream().map(DirectoryPage.Entry::name).toList();
  }

  private void create(String... targets) throws IOException {
    for (String target : targets) {
      workspaces.create("/src", target, Optional.empty());
    }
  }

  private MergePlan plan(String workspace) throws IOException {
    return service.plan(workspace, MergeOptions.DEFAULT);
  }

  private Landed merge(MergePlan plan) throws IOException {
    return service.merge(plan, 0, Undo.Mode.SNAPSHOT);
  }

  private Landed mergeUnreviewed(String workspace) throws IOException {
    return service.merge(workspace, "/src", Optional.empty(), Undo.Mode.SNAPSHOT);
  }

  private static List<String> paths(MergePlan plan) {
    return plan.changes().stream().map(Change::path).toList();
  }

  private static void assertFails(Errno errno, Action action) {
    assertThatThrownBy(action::run)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void sourceKeepsItsTimeUnlessOnlyTheWorkspaceHasSetOne() throws Exception {
    run(
        () -> {
          Instant ours = Instant.ofEpochSecond(2000);
          Instant theirs = Instant.ofEpochSecond(1000);
          write("/src/both", "a");
          write("/src/ours", "b");
          write("/src/theirs", "c");
          create("/w");
          for (String path : List.of("/w/both", "/w/ours")) {
            client.setattr(path, AttributeChange.NONE.withMtime(ours));
          }
          for (String path : List.of("/src/both", "/src/theirs")) {
            client.setattr(path, AttributeChange.NONE.withMtime(theirs));
          }
          edit("/w/d/f", "1", "one");
          edit("/src/d/f", "9", "nine");
          merge(plan("/w"));
          assertThat(List.of("/src/both", "/src/ours", "/src/theirs"))
              .map(path -> client.stat(path).mtime())
              .containsExactly(theirs, ours, theirs);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void baseSurvivesCompactionAndMergedTextGetsTheOriginalOwner(String profile) throws Exception {
    run(
        new CalmCluster(Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_GRACE_S", "120")),
        () -> {
          String padding = "padding\n".repeat(2500);
          for (int i = 0; i < 60; i++) {
            write("/src/d/" + i, LINES + padding);
          }
          client.setattr("/src/d/7", AttributeChange.NONE.withUid(7).withGid(8).withMode(0640));
          workspaces.create("/src", "/w", Optional.of(new Workspaces.Owner(2001, 2001)));
          for (String top : List.of("/src", "/w")) {
            String text = read(top + "/d/7").replace(top.equals("/w") ? "9" : "1", top);
            new AtomicFile(client, top + "/d/7")
                .replacing(client.stat(top + "/d/7"))
                .write(text.getBytes(UTF_8));
          }
          host.clock().sleep(Duration.ofSeconds(200));
          assertThat(new Snapshots(client).held().largest())
              .containsExactly(new Snapshots.Holder("/w", LINES.length() + padding.length()));
          var options = new Diagnostics.Options("/", true, true, 3);
          assertThat(new Diagnostics(client).check(options, (_, _, _) -> {}).findings()).isEmpty();

          MergePlan plan = plan("/w");
          assertThat(plan.changes()).singleElement().matches(Change::combined);
          assertThat(plan.read(plan.changes().getFirst(), Side.BASE, 1 << 20))
              .hasValue((LINES + padding).getBytes(UTF_8));
          assertFails(Errno.EFBIG, () -> plan.read(plan.changes().getFirst(), Side.RESULT, 10));
          merge(plan);
          assertThat(read("/src/d/7"))
              .isEqualTo(LINES.replace("1", "/src").replace("9", "/w") + padding);
          assertThat(client.stat("/src/d/7"))
              .extracting(FileStat::uid, FileStat::gid, FileStat::mode)
              .containsExactly(7, 8, 0640);
        });
  }

  @Test
  void eightConcurrentMergesOfOneFileAllLandAndEachCanBeUndone() throws Exception {
    run(
        () -> {
          write("/src/d/f", LINES.replace("\n", "\n-\n"));
          List<CompletableFuture<Landed>> merges = new ArrayList<>();
          for (int i = 1; i <= 8; i++) {
            create("/w" + i);
            edit("/w" + i + "/d/f", "" + i, "agent");
          }
          for (int i = 1; i <= 8; i++) {
            String workspace = "/w" + i;
            merges.add(Uninterrupted.start(host, workspace, () -> mergeUnreviewed(workspace)));
          }
          List<Long> landedBefore = new ArrayList<>();
          merges.forEach(CompletableFuture::join);
          assertThat(read("/src/d/f")).isEqualTo("agent\n-\n".repeat(8) + "9\n-\n");
          for (var merge : merges) {
            new Snapshots(client).restore("/src", merge.join().snapshot().orElseThrow());
            landedBefore.add(read("/src/d/f").lines().filter("agent"::equals).count());
          }
          assertThat(landedBefore).containsExactlyInAnyOrder(0L, 1L, 2L, 3L, 4L, 5L, 6L, 7L);
        });
  }

  @Test
  void versionCoversWhatLandsAndNothingElse() throws Exception {
    run(
        () -> {
          create("/one", "/two", "/three");
          write("/one/new/one", "");
          write("/one/same", "x");
          write("/two/new/two", "");
          write("/three/same", "x");
          MergePlan second = plan("/two");
          merge(plan("/one"));
          assertThat(plan("/two").version()).isEqualTo(second.version());
          merge(second);
          assertThat(names("/src/new")).containsExactly("one", "two");

          MergePlan third = plan("/three");
          assertThat(third.changes()).isEmpty();
          client.unlink("/src/same");
          assertFails(Errno.ESTALE, () -> merge(third));
          MergePlan again = plan("/three");
          write("/three/late", "");
          assertFails(Errno.ESTALE, () -> merge(again));
          assertThat(names("/src")).containsExactly("d", "new");
        });
  }

  @Test
  void resolutionRecreatesARemovedDirectoryAndARefusalLeavesNoFile() throws Exception {
    run(
        () -> {
          new Quotas(client).setForDirectory("/src", 0, 100);
          create("/w");
          edit("/w/d/f", "1", "ours");
          client.unlink("/src/d/f");
          client.rmdir("/src/d");
          MergePlan conflict = plan("/w");
          assertThat(conflict.conflicts()).map(Change::path).containsExactly("d/f");
          assertFails(Errno.ESTALE, () -> merge(conflict));
          MergeOptions edited =
              MergeOptions.DEFAULT.withResolutions(
                  Map.of("d/f", Resolution.edited("edited".getBytes(UTF_8))));
          MergePlan resolved = service.plan("/w", edited);
          assertThat(resolved.version()).isEqualTo(conflict.version());

          write("/w/late", "");
          assertFails(Errno.ESTALE, () -> merge(resolved));
          host.clock().sleep(Duration.ofSeconds(90));
          assertThat(new Quotas(client).at("/src").getFirst().files()).isOne();
          client.unlink("/w/late");
          merge(resolved);
          assertThat(read("/src/d/f")).isEqualTo("edited");
        });
  }

  @Test
  void ownChangesLeaveOutTheSourcesAndTheirVersionGuardsEveryPromotion() throws Exception {
    run(
        () -> {
          create("/plain", "/merged", "/released");
          write("/plain/plain", "");
          Optional<String> early = Optional.of(service.ownChanges("/plain", "/src").version());
          edit("/plain/d/f", "1", "one");
          assertFails(Errno.ESTALE, () -> workspaces.promote("/plain", "/src", false, early));
          String version = service.ownChanges("/plain", "/src").version();
          workspaces.promote("/plain", "/src", false, Optional.of(version));

          edit("/merged/d/f", "9", "x");
          MergePlan own = service.ownChanges("/merged", "/src");
          assertThat(paths(own)).containsExactly("d/f");
          assertThat(own.readAll(own.changes(), Side.SOURCE, 100).get("d/f"))
              .isEqualTo(LINES.getBytes(UTF_8));
          assertThat(TreeDiff.sinceCloned(client, "/merged", "").nextPage())
              .map(entry -> entry.kind() + " " + entry.path())
              .containsExactly("CHANGED d/f");
          workspaces.merge("/merged", "/src", Optional.of(own.version()));

          write("/released/released", "");
          workspaces.merge("/released", "/src", Optional.of(workspaces.version("/released")));
          assertThat(names("/src")).containsExactly("d", "plain", "released");
        });
  }

  @Test
  void undoSnapshotIsDeletedBeforeAClusterOfLevel12IsFull() throws Exception {
    run(
        new CalmCluster(
            Map.of("SANDSTORE_PROFILE", "memory", "SANDSTORE_MEMORY_MB", "8"),
            new Build(FeatureLevel.RELEASE_0_5, Duration.ofHours(1))),
        () -> {
          String block = "x".repeat(60_000);
          for (int i = 0; i < 80; i++) {
            write("/src/old/" + i, block);
          }
          create("/w");
          workspaces.promote("/w");
          for (int i = 0; i < 80; i++) {
            client.unlink("/src/old/" + i);
          }
          host.clock().sleep(Duration.ofSeconds(60));
          assertThat(new Snapshots(client).list("/src")).hasSize(1);
          for (int i = 0; i < 80; i++) {
            write("/new/" + i, block);
            host.clock().sleep(Duration.ofSeconds(2));
          }
          assertThat(new Snapshots(client).list("/src")).isEmpty();
        });
  }
}
