package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.MergePlan.Change;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.integration.GitMirror;
import io.sandstore.integration.TestCluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.WorkspaceService;
import io.sandstore.workspaces.git.GitMerge;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The merge plan of a repository: ignored files, its version and its bounds. The nodes are real,
 * because a simulated thread cannot wait for git.
 */
@Tag("slow")
class RepositoryPlanTest {
  private static final MergeOptions LAND = MergeOptions.DEFAULT.withLandIgnored(true);

  private static TestCluster cluster;
  private static SandstoreClient client;
  private static int finished;

  private final Workspaces workspaces = new Workspaces(client);
  private final WorkspaceService service = new WorkspaceService(client);
  private GitMirror git;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    cluster = new TestCluster(directory, Map.of());
    client = cluster.client();
    TestCluster.await(
        () ->
            client.status().getNodesList().stream()
                .allMatch(node -> node.getStatus().getFeatureLevel() >= 13));
  }

  @AfterAll
  static void stop() throws Exception {
    try (var _ = cluster) {
      client.close();
    }
  }

  @BeforeEach
  void createRepository(@TempDir Path scratch) throws Exception {
    git = new GitMirror(client, scratch);
    git.sh("src", "git init -q; commit .gitignore '*.o\nbuild/'; commit d/f; commit d/tracked");
    git.upload("src");
  }

  @AfterEach
  void freeTheNames() throws IOException {
    String aside = "/finished/" + ++finished;
    client.mkdirs(aside);
    for (String name : names("/")) {
      if (!name.equals("finished")) {
        client.rename("/" + name, aside + "/" + name);
      }
    }
  }

  private static void write(String path, String text) throws IOException {
    client.mkdirs(path.substring(0, path.lastIndexOf('/') + 1));
    new AtomicFile(client, path).write(text.getBytes(UTF_8));
  }

  private static String read(String path) throws IOException {
    return new String(client.readAll(path), UTF_8);
  }

  private static List<String> names(String directory) throws IOException {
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

  private void mergeUnreviewed(String workspace) throws IOException {
    service.merge(workspace, "/src", Optional.empty(), Undo.Mode.SNAPSHOT);
  }

  private static List<String> paths(MergePlan plan) {
    return plan.changes().stream().map(Change::path).toList();
  }

  private static void assertFails(Errno errno, ThrowingCallable action) {
    assertThatThrownBy(action)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void ignoredFilesLandOnlyIfAskedAndThenConflictWhereBothSidesChangedThem() throws Exception {
    create("/kept", "/first", "/second");
    for (String workspace : List.of("/kept", "/first", "/second")) {
      write(workspace + "/build/out", workspace);
      write(workspace + workspace + "/a.c", "");
      write(workspace + workspace + "/a.o", "");
      write(workspace + "/objects/a.o", workspace);
    }
    MergePlan plan = plan("/kept");
    assertThat(paths(plan)).containsExactly("kept", "kept/a.c");
    assertThat(plan.ignored())
        .map(each -> each.path() + " " + each.files() + " " + each.lands())
        .containsExactly("build 1 false", "kept 1 false", "objects 1 false");
    write("/kept/build/late", "");
    var back = merge(plan).workspace().orElseThrow();
    assertThat(back.command()).startsWith("sandstore undelete /kept --at ");
    assertThat(read(Snapshots.path(back.directory(), back.snapshot()) + "/build/out"))
        .isEqualTo("/kept");
    assertThat(names("/src")).containsExactly(".git", ".gitignore", "d", "kept");
    assertThat(names("/src/kept")).containsExactly("a.c");

    write("/second/build/second", "");
    mergeUnreviewed("/first");
    assertThat(plan("/second").conflicts()).isEmpty();
    MergePlan both = service.plan("/second", LAND);
    assertThat(both.conflicts()).map(Change::path).containsExactly("build/out", "objects/a.o");
    assertFails(Errno.ESTALE, () -> merge(both));
    MergePlan second =
        service.plan(
            "/second",
            LAND.withResolutions(
                Map.of(
                    "build/out", Resolution.workspace(), "objects/a.o", Resolution.workspace())));
    assertThat(second.ignored())
        .flatMap(MergePlan.Ignored::replaced)
        .containsExactly("build/out", "objects/a.o");
    String saved = merge(second).snapshot().orElseThrow();
    assertThat(names("/src/build")).containsExactly("out", "second");
    assertThat(read("/src/build/out") + read("/src/objects/a.o")).isEqualTo("/second/second");
    assertThat(read(Snapshots.path("/src", saved) + "/build/out")).isEqualTo("/first");
    assertThat(names("/src/second")).containsExactly("a.c", "a.o");
  }

  @Test
  void ignoredFilesLandInARemovedDirectoryButReplaceNothingWithoutASnapshot() throws Exception {
    write("/src/build/deep/old", "");
    write("/src/tracked/file", "");
    write("/src/same.o", "theirs");
    create("/w");
    write("/w/build/deep/new", "");
    write("/w/tracked/a.o", "");
    write("/w/same.o", "ours");
    write("/w/.snapshots", "");
    for (String path : List.of("/src/build/deep/old", "/src/tracked/file")) {
      client.unlink(path);
      client.rmdir(path.substring(0, path.lastIndexOf('/')));
    }
    assertThatThrownBy(() -> mergeUnreviewed("/w")).hasMessageContaining("--no-snapshot");
    assertThat(read("/src/same.o")).isEqualTo("theirs");
    client.unlink("/w/.snapshots");
    mergeUnreviewed("/w");
    assertThat(read("/src/same.o")).isEqualTo("ours");
    assertThat(names("/src/build/deep")).containsExactly("new");
    assertThat(names("/src/tracked")).containsExactly("a.o");
  }

  @Test
  void commitAfterThePlanFailsTheMergeButANewIndexDoesNot() throws Exception {
    create("/w");
    git.sh(".", "cp -a src w; cd w; echo new >d/f; git add d/f");
    git.upload("w");
    MergePlan uncommitted = plan("/w");
    git.sh("w", "git commit -qm work");
    git.upload("w");
    assertFails(Errno.ESTALE, () -> merge(uncommitted));

    MergePlan committed = plan("/w");
    git.sh("w", "touch d/tracked; git status");
    git.upload("w");
    assertThat(merge(committed).branches()).hasSize(1);
    git.download("src");
    assertThat(git.sh("src", "git fsck; git log -1 --format=%s workspace/w")).isEqualTo("work");
  }

  @Test
  void workspaceCannotHideAChangeOrAHook() throws Exception {
    create("/w");
    write("/w/.gitignore", "*\n");
    write("/w/d/tracked", "changed");
    write("/w/hidden", "");
    write("/w/.git/hooks/pre-commit", "");
    write("/w/d/.git/hooks/post-checkout", "");
    MergePlan tracked = plan("/w");
    assertThat(paths(tracked)).containsExactly(".gitignore", "d/tracked");
    assertThat(tracked.ignored()).anyMatch(each -> each.paths().containsKey("hidden"));
    MergePlan plan = service.plan("/w", LAND);
    assertThat(paths(plan)).containsExactly(".gitignore", "d/tracked", "hidden");
    assertThat(plan.notes()).contains("these changes in .git stay in the saved workspace: hooks");

    // A plain promotion would land the hook, which this plan has not listed.
    Optional<String> version = Optional.of(plan.version());
    assertFails(Errno.ESTALE, () -> workspaces.promote("/w", "/src", false, version));
    merge(plan);
    assertThat(names("/src/.git")).doesNotContain("hooks");
    assertThat(names("/src/d")).containsExactly("f", "tracked");
  }

  @Test
  void largeIgnoredDirectoryDoesNotPreventAReview() throws Exception {
    var limits = new ChangeListing.Limits(8, 4, 3);
    Promoter promoter = new Promoter(client, new GitMerge(), limits, 0, Undo.Mode.SNAPSHOT);
    create("/w");
    for (int i = 0; i < 20; i++) {
      write("/w/cache.o/" + i, "");
    }
    write("/w/z", "");
    MergePlan plan = promoter.plan("/w", "/src", MergeOptions.DEFAULT);
    assertThat(plan.ignored()).map(MergePlan.Ignored::path).containsExactly("cache.o");
    promoter.merge(plan);
    assertThat(names("/src")).containsExactly(".git", ".gitignore", "d", "z");
  }

  @Test
  void directivesAreBoundedByTheSizeOfACommand() throws Exception {
    create("/w");
    // Each directive takes 256 bytes.
    int fitting = PromotionSender.DIRECTIVE_BYTES_MAX / 256;
    String suffix = "x".repeat(229) + ".o";
    for (int i = 1000; i <= 1000 + fitting; i++) {
      client.symlink("target", "/w/" + i + suffix);
    }
    assertThat(plan("/w").notes()).singleElement().asString().contains("too many ignored");
    assertThatThrownBy(() -> merge(plan("/w"))).hasMessageContaining("at most 204800");
    client.unlink("/w/1000" + suffix);
    merge(plan("/w"));
    assertThat(names("/src")).containsExactly(".git", ".gitignore", "d");
  }
}
