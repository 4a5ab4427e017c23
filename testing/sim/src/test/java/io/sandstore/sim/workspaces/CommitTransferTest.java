package io.sandstore.sim.workspaces;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Merges workspaces in which real git has worked, and lets it check the source. */
@Tag("slow")
class CommitTransferTest {
  private static final String START = "git init -q; commit start";

  @TempDir Path root;
  private final BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private GitMirror git;
  private Workspaces workspaces;

  /** Runs a script that creates the source, and then the test. */
  private void run(String source, BatchCluster.Action action) throws Exception {
    cluster.run(
        () -> {
          git = new GitMirror(cluster.client, root);
          workspaces = new Workspaces(cluster.client);
          inSource(source);
          action.run();
        });
  }

  private String inSource(String script) throws Exception {
    String output = git.sh("repo", script);
    git.upload("repo");
    return output;
  }

  /** Creates a workspace, and runs a script in it. */
  private String work(String name, String script) throws Exception {
    workspaces.create("/repo", "/" + name, Optional.empty());
    String output =
        git.sh("", "rm -rf %1$s; cp -a repo %1$s; cd %1$s\n%2$s".formatted(name, script));
    git.upload(name);
    return output;
  }

  private MergePlan plan(String name) throws Exception {
    return workspaces.plan("/" + name, MergeOptions.DEFAULT);
  }

  /** Returns the name and the number of commits of each new branch. */
  private List<String> merge(String name) throws Exception {
    List<MergePlan.Branch> branches = workspaces.merge(plan(name)).branches();
    git.download("repo");
    assertThat(git.sh("repo", "git fsck --strict --no-dangling 2>&1 | sed /^notice/d")).isEmpty();
    for (MergePlan.Branch branch : branches) {
      assertThat(git.sh("repo/" + branch.repository(), "git rev-parse " + branch.name()))
          .isEqualTo(branch.commit());
    }
    return branches.stream().map(branch -> branch.name() + ":" + branch.commits()).toList();
  }

  private void assertRefused(String name, String reason) throws Exception {
    String before = workspaces.version("/repo");
    MergePlan plan = plan(name);
    assertThatThrownBy(() -> workspaces.merge(plan)).hasMessageContaining(reason);
    assertThat(workspaces.version("/repo")).isEqualTo(before);
    assertThat(workspaces.origin("/" + name)).isPresent();
  }

  @Test
  void commitsArriveAsBranchesWithTheSourcesOwnerAndNothingElseLands() throws Exception {
    run(
        START + "; git branch old; git gc -q",
        () -> {
          work(
              "fix",
              """
              git checkout -qb try/cache; commit side; git checkout -q --detach main
              commit src/a; commit src/b; git tag v1; git config core.pager evil
              mkdir .git/hooks; echo evil >.git/hooks/pre-commit
              """);
          String state = "cat .git/HEAD .git/config; cksum .git/index; git rev-parse main; ls .git";
          String before = git.sh("repo", state);
          cluster.client.setattr("/repo/.git", AttributeChange.NONE.withOwner(7, 8));
          MergePlan plan = plan("fix");
          assertThat(plan.branches().getFirst().subjects()).containsExactly("src/b", "src/a");
          assertThat(plan.notes())
              .map(note -> note.split(" ", -1)[0])
              .containsExactly(".git/config", ".git/hooks", ".git/refs/tags");

          assertThat(merge("fix")).containsExactly("workspace/fix:2", "workspace-fix/try-cache:1");
          assertThat(git.sh("repo", state)).isEqualTo(before);
          assertThat(git.sh("repo", "git status --short")).isEqualTo("?? src/");
          int owned = 0;
          TreeWalk walk = TreeWalk.of(cluster.client.parts(), "/repo/.git");
          for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
            owned += entry.stat().uid() == 7 && entry.stat().gid() == 8 ? 1 : 0;
          }
          assertThat(owned).as(".git, a pack, its index, two refs, their directories").isEqualTo(7);
        });
  }

  @Test
  void documentedCommandsTakeSeveralAgentsIntoTheHistory() throws Exception {
    String page = Files.readString(Path.of("../../docs/reference/repositories.md"));
    String commands = page.split("```sh\n", -1)[1].split("```", -1)[0];
    run(
        "git init -q; commit shared \"$(seq 40)\"",
        () -> {
          for (int i = 1; i <= 4; i++) {
            work(
                "a" + i,
                "commit shared \"$(sed %1$d5s/$/x/ shared)\"; commit own%1$d".formatted(i - 1));
          }
          for (List<String> round : List.of(List.of("a1"), List.of("a2", "a3", "a4"))) {
            for (String agent : round) {
              assertThat(merge(agent)).containsExactly("workspace/" + agent + ":2");
            }
            inSource(commands);
            assertThat(git.sh("repo", "git status --short; git branch")).isEqualTo("* main");
          }
          assertThat(git.sh("repo", "git grep -h x HEAD shared; git rev-list --count HEAD").lines())
              .containsExactly("5x", "15x", "25x", "35x", "11");
        });
  }

  @Test
  void objectsThatTheSourceHasPrunedArriveEvenAfterThePlan() throws Exception {
    run(
        START + "; git checkout -qb spike; commit draft; git checkout -q main; git gc -q",
        () -> {
          work("idle", "git gc -q");
          work("fix", "git checkout -qb feature spike; commit work");
          MergePlan plan = plan("fix");
          inSource("git branch -qD spike; rm -r .git/logs; git gc -q --prune=now");
          assertThat(plan("fix").branches().getFirst().commits()).isEqualTo(2);
          assertThat(merge("idle")).as("a branch that only the source has deleted").isEmpty();
          workspaces.merge(plan);
          git.download("repo");
          assertThat(git.sh("repo", "git fsck --strict; git show workspace/fix:draft"))
              .isEqualTo("draft");
        });
  }

  @Tag("long")
  @Tag("integration")
  @Test
  void packedDeltasRevertsMergesAndLargeFilesArrive() throws Exception {
    run(
        "git init -q; commit text \"$(seq 3000)\"",
        () -> {
          String script =
              """
              for i in 2 3 4; do commit text "$(seq $i 3000)"; done
              mkdir d; echo common >d/common; git add d; commit d/x 1; commit d/x 2; commit d/x 1
              git checkout -qb side HEAD~3; ln -s text link; git add link; git commit -qm link
              head -c 600000 /dev/urandom >big; git add big; git commit -qm big
              git checkout -q main; git merge -q --no-edit side; git branch -qd side
              git pack-refs --all; git -c repack.useDeltaBaseOffset=%s repack -adfq
              """;
          work("ofs", script.formatted(true));
          work("ref", "commit other\n" + script.formatted(false).replace("big", "large"));
          assertThat(merge("ofs")).containsExactly("workspace/ofs:9");
          assertThat(merge("ref")).containsExactly("workspace/ref:10");
        });
  }

  @Test
  void existingBranchesAreNeverOverwritten() throws Exception {
    run(
        START + "; git branch workspace/fix; git branch workspace/fix-2/x; git pack-refs --all",
        () -> {
          work("fix", "commit a");
          MergePlan plan = plan("fix");
          inSource("git branch workspace/fix-3; git pack-refs --all");
          assertThatThrownBy(() -> workspaces.merge(plan)).hasMessageContaining("review it again");
          assertThat(merge("fix")).containsExactly("workspace/fix-4:1");
          inSource("git branch -qD $(git branch --list 'workspace/*'); git branch workspace");
          work(".a..b~.lock", "commit b");
          assertThat(merge(".a..b~.lock")).containsExactly("workspace-2/-a-.b--lock:1");
        });
  }

  @Tag("long")
  @Tag("integration")
  @Test
  void historyUnderATagIsNotNewAndABrokenBranchIsSkipped() throws Exception {
    run(
        """
        git init -q; commit start; git checkout -q --detach; commit a; commit b; git tag v1
        git checkout -qb broken main; commit c; git checkout -q main
        f=$(git rev-parse broken | sed 's,..,.git/objects/&/,'); rm $f; echo junk >$f
        """,
        () -> {
          work("fix", "git checkout -q v1; commit d");
          assertThat(workspaces.merge(plan("fix")).branches())
              .flatMap(MergePlan.Branch::subjects)
              .containsExactly("d");
        });
  }

  @Test
  void repositoryWithoutCommitsGetsItsFirstOnes() throws Exception {
    run(
        "git init -q",
        () -> {
          work("fix", "git commit -qm empty --allow-empty; commit first");
          assertThat(merge("fix")).containsExactly("workspace/fix:2");
          assertThat(git.sh("repo", "git reset -q workspace/fix; git status --short")).isEmpty();
        });
  }

  @Tag("long")
  @Tag("integration")
  @Test
  void shallowSourceTakesCommitsUnlessItLacksTheirHistory() throws Exception {
    run(
        """
        git init -q ../origin; cd ../origin; commit a; commit b
        git checkout -qb other HEAD~; commit c; commit d; git checkout -q main
        git clone -q --depth 1 "file://$PWD" ../repo
        """,
        () -> {
          work("cut", "git fetch -q --depth 1 origin other; git checkout -q FETCH_HEAD; commit e");
          assertRefused("cut", "is missing");
          work("fix", "commit f");
          assertThat(merge("fix")).containsExactly("workspace/fix:1");
        });
  }

  @Tag("long")
  @Tag("integration")
  @Test
  void submodulesAndNestedRepositoriesGetTheirOwnBranches() throws Exception {
    run(
        """
        git init -q ../lib; (cd ../lib; commit one); git init -q; commit .gitignore nested
        git submodule -q add ../lib tools/hooks; git commit -qm lib
        git init -q nested; cd nested; commit two
        """,
        () -> {
          work("fix", "(cd tools/hooks; commit a); (cd nested; commit b); git commit -qam up");
          assertThat(plan("fix").branches())
              .map(MergePlan.Branch::repository)
              .containsExactly("", "tools/hooks", "nested");
          assertThat(merge("fix")).hasSize(3);
          assertThat(git.sh("repo", "git -C nested fsck; git -C tools/hooks fsck")).isEmpty();
          work("more", "git submodule -q add ../lib second; cd second; commit c");
          assertRefused("more", "/repo/.git/modules/second is not a git directory");
        });
  }

  @Tag("long")
  @Tag("integration")
  @Test
  void sha256CommitsBlockTheMergeUntilGitHasFetchedThem() throws Exception {
    run(
        "git init -q --object-format=sha256; commit start",
        () -> {
          work("idle", "echo edit >start; git status");
          assertThat(merge("idle")).isEmpty();
          work("fix", "commit a");
          assertThat(plan("fix").notes()).singleElement().asString().contains("SHA-256");
          assertRefused("fix", "SHA-256");
          inSource(
              "git -C ../fix bundle create -q ../bundle --all;"
                  + " git fetch -q ../bundle HEAD:refs/heads/workspace/fix; rm -rf ../fix/.git");
          git.upload("fix");
          assertThat(merge("fix")).isEmpty();
          assertThat(git.sh("repo", "cat a; git show workspace/fix:a")).isEqualTo("a\na");
        });
  }

  @Test
  void damagedObjectsNeverReachTheSource() throws Exception {
    String tools =
        """
        file() { git rev-parse "$1" | sed 's,..,.git/objects/&/,'; }
        tree() { git update-ref HEAD $(git commit-tree -m m -p HEAD $(printf "$@" | git mktree --missing)); }
        blob() { printf "$1" | git hash-object -w --stdin; }
        """;
    List<List<String>> cases =
        List.of(
            List.of("commit a; cp -f $(file HEAD:start) $(file HEAD:a)", "does not match its hash"),
            List.of("commit a; f=$(file HEAD:a); rm $f; echo junk >$f", "is corrupt"),
            List.of("commit a; rm $(file HEAD:a)", "is missing"),
            List.of("blob x >.git/refs/heads/main", "is not a commit"),
            List.of("tree '100644 blob %s\\t.Git' $(blob x)", "is malformed"),
            List.of("tree '100644 blob %s\\t.g\\342\\200\\214it' $(blob x)", "git rejects"),
            List.of("tree '120000 blob %s\\t.gitmodules' $(blob x)", "git rejects"),
            List.of(
                "tree '100644 blob %s\\t.gitmodules' $(blob '[submodule \"a\"]\\nurl=-x\\n')",
                "git rejects"),
            List.of(
                "git cat-file commit HEAD | sed 's/> />/' |"
                    + " git hash-object -t commit -w --literally --stdin >.git/refs/heads/main",
                "is malformed"),
            List.of(
                "commit a; git gc -q; f=$(ls .git/objects/pack/*.pack); head -c 99 $f >p; mv -f p $f",
                "cannot merge the commits"),
            List.of(
                "commit a; mv .git/objects ../store; mkdir -p .git/objects/info;"
                    + " echo ../../../store >.git/objects/info/alternates",
                "is missing"));
    run(
        START,
        () -> {
          for (int i = 0; i < cases.size(); i++) {
            work("bad" + i, tools + cases.get(i).getFirst());
            assertRefused("bad" + i, cases.get(i).getLast());
          }
          work("fix", "commit a; commit b; git replace --graft HEAD");
          assertThat(merge("fix")).containsExactly("workspace/fix:2");
        });
  }

  @Test
  void statusAddsNoRequestsAndManyCommitsAddFew() throws Exception {
    run(
        START,
        () -> {
          work("idle", "");
          work("status", "touch -t 200101010000 start; git status");
          work(
              "busy", "for i in $(seq 20); do commit d$i/f; done; git rm -rq d*; git commit -m rm");
          assertThat(requests(() -> plan("status"))).isEqualTo(requests(() -> plan("idle")));
          assertThat(requests(() -> workspaces.merge(plan("busy")))).isLessThanOrEqualTo(60);
        });
  }

  private int requests(BatchCluster.Action action) throws Exception {
    cluster.requests.clear();
    action.run();
    return cluster.requests.size();
  }
}
