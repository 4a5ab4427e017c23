package io.sandstore.integration.mount;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Quotas;
import io.sandstore.client.Resolution;
import io.sandstore.client.Undo;
import io.sandstore.rpc.PosixException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Real git judges what a workspace's merge leaves in its source. */
@Tag("workspaces")
class GitMergeTest extends GitOnMount {

  private static final int FIRST_SEED = Integer.getInteger("merge.first", 1);
  private static final int SEEDS = Integer.getInteger("merge.seeds", 4);

  static IntStream seeds() {
    return IntStream.range(FIRST_SEED, FIRST_SEED + SEEDS);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void resultEqualsThatOfAWorktreeAndGitMerge(int seed) throws Exception {
    GitHistories history = new GitHistories(seed);
    String start = GitHistories.FUNCTIONS + history.start();
    String rebase = "git pull -q --rebase \"$SRC\" main >&2 || git rebase --abort\n";
    String work =
        GitHistories.FUNCTIONS
            + (history.chance(70) ? history.commit() : "")
            + "cd \"$WS\"\n"
            + history.commit()
            + (history.chance(50) ? rebase + history.commit() : "")
            + (history.chance(40) ? history.changes() : "")
            + "cd \"$SRC\"\n"
            + (history.chance(70) ? history.commit() : "");
    boolean ours = history.chance(50);
    Path judge = Files.createDirectories(project.local.resolve("judge/src")).getParent();
    String conflicts =
        project.shIn(
            judge,
            start
                + "git worktree add -q -b workspace/fix \"$WS\"\n"
                + work
                + """
                (cd "$WS"; git add -A; git diff --cached --quiet || git commit -qm last)
                git merge --no-edit workspace/fix >&2 || echo /
                git -c core.quotePath=false ls-files --unmerged | cut -f2 | uniq
                """);
    project.start(start, "");
    project.sh(work);

    MergePlan plan = project.plan();
    List<String> paths = conflicts.lines().skip(1).toList();
    if (conflicts.equals("/")) {
      assertThat(plan.conflicts()).as("git has given up without a result").isNotEmpty();
      return;
    }
    assertThat(GitProject.conflicts(plan).keySet()).containsExactlyInAnyOrderElementsOf(paths);
    Map<String, Resolution> resolutions = new HashMap<>();
    paths.forEach(
        path -> resolutions.put(path, ours ? Resolution.source() : Resolution.workspace()));
    MergePlan resolved =
        project.service.plan(project.workspace, new MergeOptions(false, resolutions));
    assertThat(resolved.version()).isEqualTo(plan.version());
    project.merge(resolved);

    for (String path : paths) {
      project.shIn(
          judge,
          "if git checkout -q --%s -- '%2$s'; then git add '%2$s'; else git rm -qf -- '%2$s'; fi"
              .formatted(ours ? "ours" : "theirs", path));
    }
    if (!conflicts.isEmpty()) {
      project.shIn(judge, "git commit -q --no-edit");
    }
    String result =
        "git status --porcelain; git ls-tree -r HEAD; git rev-list --count HEAD; git log -1 --format=%P | wc -w";
    assertThat(project.sh("git fsck --no-dangling >&2; " + result))
        .isEqualTo(project.shIn(judge, result));
  }

  @Test
  void uncommittedWorkIsALastLabelledCommit() throws Exception {
    project.start(
        "init",
        "edit a 1 one; echo 1 >kept; echo 1 >gone; commit first; rm gone b; edit a 2 two; echo 1 >new; ln -s a link; mkdir -p empty/too");
    MergePlan plan = project.plan();
    assertThat(plan.branches().getFirst().subjects())
        .containsExactly("Uncommitted work of workspace fix", "first");
    project.mergeCleanly();
    assertThat(project.sh("ls; git rev-parse HEAD workspace/fix | uniq").lines())
        .containsExactly("a", "kept", "link", "new", plan.branches().getFirst().commit());
  }

  @Test
  void deletionOfAPulledFileLandsAndTheOwnersOwnDoesNot() throws Exception {
    project.start("init; rm b", "");
    project.sh("echo 1 >pulled; git add pulled; git commit -qm add");
    project.agent("git pull -q \"$SRC\" main; rm pulled");
    project.merge(project.plan());
    assertThat(project.sh("git status --porcelain; git ls-files").lines())
        .containsExactly(" D b", "a", "b");
  }

  @Test
  void ownersUncommittedEditsStayOrStopTheMerge() throws Exception {
    project.start(
        "init; echo c >c; commit; edit b 1 mine; echo draft >inherited",
        "edit a 1 one; echo agent >new");
    project.sh("edit a 20 mine; echo owner >new; echo staged >c; git add c");
    MergePlan plan = project.plan();
    assertThat(GitProject.conflicts(plan)).containsOnlyKeys("a", "new");
    assertThatThrownBy(() -> project.merge(plan)).hasMessageContaining("a, new");
    MergeOptions forced = new MergeOptions(false, Map.of("a", Resolution.workspace()));
    assertThatThrownBy(() -> project.service.plan(project.workspace, forced))
        .hasMessageContaining("commit or stash");

    project.sh("git checkout -q a; rm new");
    MergePlan clean = project.plan();
    project.sh("edit a 20 late");
    assertThatThrownBy(() -> project.merge(clean)).isInstanceOf(PosixException.class);
    project.sh("git checkout -q a");
    project.merge(project.plan());
    assertThat(project.sh("git status --porcelain").lines())
        .containsExactly(" M b", "M  c", "?? inherited");
  }

  @Test
  void editFromTheSecondOfTheLastCommitStaysVisible() throws Exception {
    project.start("init", "edit a 1 one; commit");
    project.sh(
        """
        git config core.trustctime false
        touch -d @1700000000 b; git update-index --refresh; touch -d @1700000000 .git/index
        printf 9 | dd of=b conv=notrunc status=none; touch -d @1700000000 b
        """);
    project.merge(project.plan());
    assertThat(project.sh("git status --porcelain")).isEqualTo(" M b");
  }

  @Test
  void onlyWhatWasReviewedLands() throws Exception {
    project.start("init", "edit a 1 one; commit");
    MergePlan plan = project.plan();
    project.agent("git commit -q --amend -m other");
    assertThatThrownBy(() -> project.merge(plan)).hasMessageContaining("review it again");
    assertThatThrownBy(() -> project.service.deliverBranches(plan))
        .hasMessageContaining("review it again");
    MergePlan second = project.plan();
    project.sh("edit b 1 unrelated; commit");
    project.agent("git status");
    project.merge(second);
    assertThat(project.sh("git status --porcelain; git log -1 --format=%s"))
        .isEqualTo("Merge branch 'workspace/fix'");
  }

  @Test
  void concurrentMergesLoseNoCommit() throws Exception {
    project.sh("init");
    List<MergePlan> plans = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      project.service.clone(project.source, project.workspace + i, Optional.empty());
      project.sh("mkdir \"${WS}%d/new\"; echo %<d >\"${WS}%<d/new/%<d\"".formatted(i));
      plans.add(project.service.plan(project.workspace + i, MergeOptions.DEFAULT));
    }
    try (var threads = Executors.newCachedThreadPool()) {
      for (var merge :
          plans.stream().map(plan -> threads.submit(() -> project.merge(plan))).toList()) {
        merge.get();
      }
    }
    assertThat(
            project.sh(
                "git fsck --no-dangling >&2; git status --porcelain; git ls-files new | wc -l; git branch --no-merged"))
        .isEqualTo("4");
  }

  @Test
  void unfinishedOperationsAndLocksStopTheMerge() throws Exception {
    project.start(
        "init",
        "git checkout -qb side; edit b 1 side; commit; git checkout -q main; edit b 1 x; commit; ! git merge side");
    assertThatThrownBy(project::plan).hasMessageContaining("in the middle of a merge");
    project.agent("git merge --abort");
    project.sh("touch .git/index.lock");
    assertThatThrownBy(() -> project.merge(project.plan()))
        .hasMessageContaining("index.lock exists");
    project.sh("rm .git/index.lock; git rev-parse HEAD >.git/MERGE_HEAD");
    assertThatThrownBy(() -> project.merge(project.plan()))
        .hasMessageContaining("in the middle of a merge");
    project.sh("rm .git/MERGE_HEAD");
    project.mergeCleanly();
    assertThat(project.sh("git branch --format='%(refname:short)'").lines())
        .containsExactly("main", "workspace-fix/side", "workspace/fix");
  }

  @Test
  void conflictTakesAnEditedFile() throws Exception {
    project.start("init", "edit a 1 agent; commit");
    project.sh("edit a 1 owner; commit");
    MergePlan plan = project.plan();
    assertThat(
            new String(
                plan.read(plan.conflicts().getFirst(), MergePlan.Side.RESULT, 1000).orElseThrow(),
                UTF_8))
        .startsWith("<<<<<<< HEAD\nowner\n=======\nagent\n>>>>>>> workspace/fix\n");
    var edited = new MergeOptions(false, Map.of("a", Resolution.edited("both\n".getBytes(UTF_8))));
    project.merge(project.service.plan(project.workspace, edited));
    assertThat(project.sh("git status --porcelain; git show HEAD:a")).isEqualTo("both");
  }

  @Test
  void branchIsDeliveredDespiteConflictsAndNothingElseChanges() throws Exception {
    project.start("init", "edit a 1 agent; commit first");
    project.sh("edit a 1 owner; commit owner");
    project.service.deliverBranches(project.plan());
    project.agent("edit a 2 agent; commit second");
    project.service.deliverBranches(project.plan());
    project.agent("git commit -q --amend -m rewritten");
    project.service.deliverBranches(project.plan());
    assertThat(
            project
                .sh(
                    "git fsck --no-dangling >&2; git status --porcelain; git branch --format='%(refname:short) %(subject)'")
                .lines())
        .containsExactly("main owner", "workspace/fix second", "workspace/fix-2 rewritten");
  }

  @Test
  void ignoredFilesStayInTheSavedWorkspaceOrLandWithConflicts() throws Exception {
    project.start(
        "init; printf '.env\\nout/\\n' >.gitignore; commit; mkdir out; seq 9 | tee .env out/old >out/both",
        "edit a 1 one; edit .env 1 agent; rm out/old; echo 1 >out/new; echo 1 >out/both; echo hidden | tee hidden >>.gitignore");
    project.sh("edit .env 9 owner");
    MergeOptions landing = MergeOptions.DEFAULT.withLandIgnored(true);
    MergePlan plan = project.service.plan(project.workspace, landing);
    assertThat(GitProject.conflicts(plan)).containsOnlyKeys(".env");
    assertThat(plan.changes())
        .map(MergePlan.Change::path)
        .containsExactly(".env", ".gitignore", "a", "hidden");
    assertThat(plan.ignored()).flatMap(MergePlan.Ignored::deleted).containsExactly("out/old");
    assertThat(plan.ignored()).flatMap(MergePlan.Ignored::replaced).contains("out/both");

    Undo back = project.mergeCleanly().workspace().orElseThrow();
    assertThat(project.sh("ls out; tail -1 .env").lines()).containsExactly("both", "old", "owner");
    assertThat(cluster.nodes.run("undelete", back.path()).code()).isZero();
    assertThat(project.agent("cat out/new")).isEqualTo("1");
  }

  @Test
  void directoryWithIgnoredFilesIsNeitherRemovedNorReplaced() throws Exception {
    project.start(
        "init; echo '*.o' >.gitignore; mkdir d e; touch d/x e/x; commit; touch d/x.o e/x.o",
        "rm -r d e; echo 1 >e; commit");
    assertThat(GitProject.conflicts(project.plan())).containsOnlyKeys("e");
    project.sh("rm e/x.o");
    project.mergeCleanly();
    assertThat(project.sh("ls d; cat e").lines()).containsExactly("x.o", "1");
  }

  @Test
  void mergeAboveTheSourcesQuotaLeavesNoFileAndWorksWithALargerOne() throws Exception {
    project.start("init", "edit a 1 agent; commit");
    String files = "find . -type f | sort | xargs cksum";
    String before = project.sh("edit a 20 owner; commit; " + files);
    long entries = Long.parseLong(project.sh("find . | wc -l"));
    Quotas quotas = new Quotas(client);
    for (int spare : List.of(0, 5, 10)) {
      quotas.setForDirectory(project.source, Quotas.UNLIMITED, entries + spare);
      assertThatThrownBy(() -> project.merge(project.plan())).hasMessageContaining("quota");
      assertThat(project.sh(files)).isEqualTo(before);
    }
    quotas.setForDirectory(project.source, Quotas.UNLIMITED, entries + 50);
    project.mergeCleanly();
  }
}
