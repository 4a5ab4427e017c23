package io.sandstore.integration.mount;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.PosixException;
import io.sandstore.workspaces.QuotaLimits;
import io.sandstore.workspaces.ReviewPrinter;
import io.sandstore.workspaces.WorkspaceLifecycle;
import io.sandstore.workspaces.git.VirtualEnvironments;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Real git works in a mount, and judges what a workspace's merge leaves there. */
@Tag("workspaces")
class GitMergeTest {

  private static final int FIRST_SEED = Integer.getInteger("merge.first", 1);
  private static final int SEEDS = Integer.getInteger("merge.seeds", 4);
  private static final QuotaLimits NO_LIMITS =
      new QuotaLimits(OptionalLong.empty(), OptionalLong.empty());

  @TempDir static Path directory;
  private static MountedCluster cluster;
  private static SandstoreClient client;
  private static Path mount;

  private GitProject project;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster = new MountedCluster(directory);
    client = cluster.nodes.client();
    mount = cluster.mount("mnt");
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      client.close();
      cluster.close();
    }
  }

  @BeforeEach
  void newProject() throws IOException {
    project = new GitProject(client, mount, directory);
  }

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

  /** Each of these would leave a file in {@code $TMP/ran}. */
  @Test
  void nothingThatTheAgentWroteRunsOrLands() throws Exception {
    project.start(
        "init; mkdir \"$TMP/ran\"",
        """
        program() { printf '#!/bin/sh\\ntouch %s/ran/%s\\n' "$TMP" "${1##*/}" >"$1"; chmod +x "$1"; }
        edit a 1 one
        echo '* filter=f diff=d merge=m' >.gitattributes
        printf '[lfs]\\nurl = http://127.0.0.1:1/\\n' >.lfsconfig
        for name in git git-lfs; do program $name; done
        commit
        echo 1 >uncommitted
        git init -q embedded; echo 1 >embedded/file; git -C embedded config core.fsmonitor "$TMP/ran/monitor"
        mkdir -p .git/hooks .git/info
        for hook in pre-commit post-commit commit-msg pre-merge-commit post-merge post-checkout reference-transaction post-index-change; do
          program .git/hooks/$hook
        done
        cp .gitattributes .git/info/attributes
        printf '[core]\\npager = touch %s/ran/included\\n' "$TMP" >.git/included
        for key in core.fsmonitor filter.f.clean filter.f.smudge filter.f.process filter.lfs.process diff.d.textconv diff.d.command \\
          diff.external merge.m.driver core.pager core.editor core.sshCommand core.alternateRefsCommand gpg.program uploadpack.packObjectsHook; do
          git config $key "touch $TMP/ran/$key"
        done
        git config commit.gpgSign true; git config include.path included
        """);
    String config = project.sh("edit a 20 owner; commit; cat .git/config");
    ReviewPrinter.print(
        project.plan(), new PrintStream(OutputStream.nullOutputStream(), true, UTF_8), true);
    assertThat(project.plan().notes()).anyMatch(note -> note.contains("config, hooks"));
    project.service.deliverBranches(project.plan());
    assertThat(project.service.update(project.workspace).obstacles()).isEmpty();
    project.merge(
        project.service.plan(project.workspace, MergeOptions.DEFAULT.withLandIgnored(true)));

    assertThat(project.sh("git status --porcelain; git -C embedded status --porcelain").lines())
        .containsExactly("?? embedded/", "?? file");
    assertThat(project.sh("cat .git/config")).isEqualTo(config);
    assertThat(project.sh("grep -c monitor embedded/.git/config || ls .git"))
        .startsWith("0")
        .doesNotContain("hooks", "info", "included");
    assertThat(project.local.resolve("ran")).isEmptyDirectory();
  }

  @Test
  void sourcesOwnProgramsDoNotRunEitherAndAFilterStopsTheMerge() throws Exception {
    project.start(
        "init; echo 'secret filter=rot' >.gitattributes; git config filter.rot.clean 'tr a-z b-za'; commit",
        "echo plain >secret");
    project.sh("git config core.fsmonitor \"touch $TMP/ran\"");
    MergePlan plan = project.plan();
    assertThat(GitProject.conflicts(plan).get("secret")).contains("filter 'rot'");
    assertThat(plan.branches()).as("no commit has the unfiltered file").isEmpty();
    assertThat(project.local.resolve("ran")).doesNotExist();
  }

  @Test
  void commitsCannotHideBehindAFakeSubmodule() throws Exception {
    project.start(
        "init; mkdir d; touch d/x; commit",
        "echo 1 >d/evil; commit; git rm -rq --cached d; git update-index --add --cacheinfo 160000,$(git rev-parse HEAD),d");
    assertThatThrownBy(project::plan).hasMessageContaining("commits change d/evil");
  }

  @Test
  void changeOutsideTheSparseCheckoutIsShown() throws Exception {
    project.start(
        "init; mkdir far; echo 1 | tee far/x >far/y; commit; git sparse-checkout set near",
        "git sparse-checkout disable; echo 2 >far/x; rm far/y; commit");
    MergePlan plan = project.plan();
    assertThat(plan.changes()).map(MergePlan.Change::path).contains("far/x");
    assertThat(plan.notes()).anyMatch(note -> note.startsWith("far/y is deleted"));
    project.mergeCleanly();
  }

  @Test
  void removedSubmoduleKeepsTheOwnersWork() throws Exception {
    project.start(
        "mkdir \"$TMP/lib\"; (cd \"$TMP/lib\"; init); init; git submodule -q add \"$TMP/lib\" lib; commit; echo mine >lib/a",
        "git rm -qf lib; commit");
    project.merge(project.plan());
    assertThat(project.sh("git status --porcelain; cat lib/a").lines())
        .containsExactly("?? lib/", "mine");
  }

  @Test
  void malformedOrMissingObjectsAreRefused() throws Exception {
    project.start(
        "init",
        """
        inner=$(printf '100644 blob %s\\tconfig\\n' "$(git rev-parse HEAD:a)" | git mktree)
        tree=$({ git ls-tree HEAD; printf '040000 tree %s\\t.git\\n' "$inner"; } | git mktree)
        git update-ref refs/heads/bad "$(git commit-tree -p HEAD -m bad "$tree")"
        """);
    assertThatThrownBy(project::plan).hasMessageContaining("hasDotgit");
    project.agent(
        "git branch -D bad; echo 1 >new; commit; rm -f .git/objects/$(git rev-parse HEAD:new | sed 's|..|&/|'); git rm -q new; commit");
    assertThatThrownBy(project::plan).hasMessageContaining("git pack-objects failed");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "sha256 | init --object-format=sha256",
        "reftable | init --ref-format=reftable",
        "packed | init; git gc -q",
        "split index | init; git config core.splitIndex true; git update-index --split-index --index-version 4",
        "detached | init; git checkout -q --detach",
        "crlf | init; echo '* text eol=crlf' >.gitattributes; commit; rm a b; git checkout -q .",
        "shallow | origin; git clone -q --depth 1 file://$TMP/origin .",
        "partial | origin; git clone -q --filter=blob:none file://$TMP/origin .",
        "sparse | origin; git clone -q --filter=blob:none --sparse file://$TMP/origin ."
      })
  void layoutMergesAndUpdates(String layout, String setUp) throws Exception {
    String reftable = project.sh("git init -q --ref-format=reftable \"$TMP/probe\" || echo no");
    assumeTrue(reftable.isEmpty() || !layout.equals("reftable"), "this git has no reftable");
    project.start(
        """
        origin() (
          mkdir -p "$TMP/origin/far"; cd "$TMP/origin"; echo old >far/file; init; echo new >far/file; commit
          git config uploadpack.allowFilter true
        )
        """
            + setUp,
        "sed -i 1s/1/agent/ a; commit");
    project.sh("sed -i 10s/10/owner/ a; commit");
    assertThat(project.service.update(project.workspace).obstacles()).isEmpty();
    assertThat(
            project.agent(
                "git status --porcelain; grep -c owner a; git mv b c; commit; echo 1 >new"))
        .isEqualTo("1");
    project.sh("sed -i 20s/20/owner/ a b; sed -i 1s/101/owner/ b; commit");
    project.service.deliverBranches(project.plan());
    project.mergeCleanly();
    assertThat(project.sh("grep -c '[a-z]' a c; cat new; test ! -e b").lines())
        .containsExactly("a:3", "c:2", "1");
    assertThat(project.sh("grep -c $'\\r' a || true"))
        .isEqualTo(layout.equals("crlf") ? "20" : "0");
  }

  @Test
  void repositoryWithoutACommitTakesSeveralWorkspaces() throws Exception {
    project.start("git init -q -b main", "echo 1 >one");
    project.service.clone(project.source, project.workspace + 2, Optional.empty());
    project.sh("echo 2 >\"$WS\"2/two");
    project.mergeCleanly();
    project.merge(project.service.plan(project.workspace + 2, MergeOptions.DEFAULT));
    assertThat(project.sh("git status --porcelain; git ls-files").lines())
        .containsExactly("one", "two");
  }

  @Test
  void lfsHistoryCanBePushed() throws Exception {
    assumeTrue(!project.sh("command -v git-lfs || true").isEmpty(), "git-lfs is not installed");
    project.start(
        """
        git lfs install --skip-repo; git init -q --bare "$TMP/remote"
        init; git lfs install --local; git lfs track '*.bin'; echo first | tee w.bin >old.bin; commit
        git remote add origin "file://$TMP/remote"; git push -q origin main
        """,
        "echo second >w.bin; commit; echo third >w.bin; echo changed >old.bin; commit; echo loose >new.bin");
    project.sh("echo owner >owner.bin; commit");
    assertThat(project.service.update(project.workspace).obstacles()).isEmpty();
    assertThat(project.agent("cat owner.bin")).isEqualTo("owner");
    project.mergeCleanly();
    assertThat(
            project
                .sh(
                    """
                cat w.bin new.bin; git push -q origin main >&2; git clone -q -b main "file://$TMP/remote" "$TMP/copy"
                cd "$TMP/copy"; git lfs fetch --all >&2; cat w.bin new.bin; git show HEAD:new.bin | grep -c ^oid
                """)
                .lines())
        .containsExactly("third", "loose", "third", "loose", "1");
  }

  @Test
  void submoduleIsMergedWithItsSuperproject() throws Exception {
    project.start(
        "mkdir \"$TMP/lib\"; (cd \"$TMP/lib\"; init); init; git submodule -q add \"$TMP/lib\" lib; commit",
        "cd lib; edit a 1 agent; commit inner; cd ..; commit outer; edit lib/b 1 uncommitted");
    project.sh("cd lib; edit a 20 owner; commit; cd ..; commit");
    assertThat(project.plan().branches())
        .map(MergePlan.Branch::repository)
        .containsExactly("lib", "");
    project.mergeCleanly();
    assertThat(
            project
                .sh(
                    "cd lib; git fsck --no-dangling >&2; git status --porcelain; grep -h '[a-z]' a b")
                .lines())
        .containsExactly("agent", "owner", "uncommitted");
  }

  @Test
  void newSubmoduleLandsOnlyIfItsCommitIsPushed() throws Exception {
    project.start(
        "mkdir \"$TMP/lib\"; (cd \"$TMP/lib\"; init); init",
        "git submodule -q add \"$TMP/lib\" lib; cd lib; edit a 1 agent; commit; cd ..; commit");
    assertThatThrownBy(project::plan).hasMessageContaining("only the workspace has the commit");
    project.agent("git -C lib push -q origin HEAD:agent");
    project.mergeCleanly();
    assertThat(project.sh("git submodule -q update --init; head -1 lib/a")).isEqualTo("agent");
  }

  @Test
  void repositoriesBelowAPlainDirectoryAreMergedByGit() throws Exception {
    project.sh("seq 9 >plain; mkdir repo; cd repo; init");
    new Workspaces(client).create(project.source, project.workspace, Optional.empty());
    project.agent("edit plain 1 agent; cd repo; edit a 1 agent; commit agent");
    project.sh("edit plain 9 owner; cd repo; edit a 20 owner; commit");
    project.merge(project.plan());
    assertThat(project.sh("grep -c '[a-z]' plain repo/a; git -C repo status --porcelain").lines())
        .containsExactly("plain:2", "repo/a:2");
  }

  @Test
  void updateLeavesConflictsAndUncommittedWorkToTheAgent() throws Exception {
    project.start("init", "edit a 1 agent");
    project.sh("edit a 1 owner; mkdir d; git mv b d/b; ln -s a link; commit");
    assertThat(project.service.update(project.workspace).obstacles()).containsOnlyKeys("a");
    assertThat(
            project
                .agent("git status --porcelain; commit; git rev-list --count HEAD..source/main")
                .lines())
        .containsExactly(" M a", "1");
    assertThat(project.service.update(project.workspace).obstacles().get("a")).contains("CONFLICT");
    project.agent("git reset -q --hard HEAD~");
    assertThat(project.service.update(project.workspace).commits()).isEqualTo(1);
    assertThat(project.agent("git status --porcelain; git rev-parse HEAD"))
        .isEqualTo(project.sh("git rev-parse HEAD"));
  }

  @Test
  void workspaceStartsAtAnyCommit() throws Exception {
    project.sh(
        "init; echo 1 | tee c >d; commit; git tag v1; rm b; mkdir b; edit a 1 later; touch b/file; commit; echo 2 >>c; rm d");
    WorkspaceLifecycle lifecycle = project.service.lifecycle();
    Optional<String> source = Optional.of(project.source);
    assertThatThrownBy(() -> lifecycle.open("old", source, Optional.of("v2"), NO_LIMITS))
        .hasMessageContaining("has no commit v2");
    assertThat(lifecycle.namesWithUser()).isEmpty();
    var workspace = lifecycle.open("old", source, Optional.of("v1"), NO_LIMITS);
    assertThat(
            project
                .sh(
                    """
                git config --global safe.directory '*'; cd "$SRC/../../workspaces/old"
                find . ! -uid %d; git status --porcelain; git branch --show-current; git describe --tags
                """
                        .formatted(workspace.uid()))
                .lines())
        .containsExactly("workspace/old", "v1");
    project.service.discard(workspace.path(), 0, Undo.Mode.NO_SNAPSHOT);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "git -C $TMP/main worktree add -q $SRC",
        "git clone -q --shared $TMP/main .",
        "init; git config core.worktree $TMP/main"
      })
  void sourceThatLeadsOutsideIsRefused(String setUp) throws Exception {
    project.sh("mkdir $TMP/main; (cd $TMP/main; init); " + setUp);
    assertThatThrownBy(
            () ->
                project
                    .service
                    .lifecycle()
                    .open("outside", Optional.of(project.source), Optional.empty(), NO_LIMITS))
        .hasMessageContaining("git clone");
    assertThat(project.service.lifecycle().namesWithUser()).isEmpty();
  }

  @Test
  void virtualEnvironmentLeadsIntoTheWorkspaceAndNeverLands() throws Exception {
    project.start(
        """
        init; mkdir pkg; echo 'where = "source"' >pkg/app.py; commit
        /usr/bin/python3 -m venv --without-pip .venv
        echo "$SRC/pkg" >"$(echo .venv/lib/*/site-packages)/app.pth"
        printf '#!%s/.venv/bin/python -B\\nimport app, sys; print(app.where, sys.prefix)\\n' "$SRC" >.venv/bin/tool; chmod +x .venv/bin/tool
        """,
        "sed -i s/source/workspace/ pkg/app.py");
    String root = project.mounted.resolve("fix").toString();
    Map<String, String> variables =
        new HashMap<>(
            Map.of("PATH", project.mounted + "/src/.venv/bin:" + project.mounted + "/src2"));
    new VirtualEnvironments(client, project.workspace)
        .moveTo(client, "/elsewhere", new HashMap<>());
    new VirtualEnvironments(client, project.workspace).moveTo(client, root, variables);
    assertThat(variables).containsEntry("PATH", root + "/.venv/bin:" + project.mounted + "/src2");
    assertThat(project.agent(". .venv/bin/activate; tool"))
        .isEqualTo("workspace " + root + "/.venv");

    project.merge(
        project.service.plan(project.workspace, MergeOptions.DEFAULT.withLandIgnored(true)));
    assertThat(project.sh("git ls-files .venv; .venv/bin/tool"))
        .isEqualTo("workspace " + project.mounted + "/src/.venv");
  }

  @Test
  void virtualEnvironmentOfUnknownOriginIsRefused() throws Exception {
    project.start(
        "mkdir -p env/lib/python3/site-packages; touch env/pyvenv.cfg; echo /home/ann/repo/src >env/lib/python3/site-packages/app.pth",
        "");
    assertThatThrownBy(
            () ->
                new VirtualEnvironments(client, project.workspace)
                    .moveTo(client, "/mnt", new HashMap<>()))
        .hasMessageContaining("sandstore rm -r " + project.workspace + "/env");
  }
}
