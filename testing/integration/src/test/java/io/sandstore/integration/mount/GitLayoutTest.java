package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Workspaces;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Object and reference formats, incomplete clones, LFS and submodules. */
@Tag("workspaces")
class GitLayoutTest extends GitOnMount {

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "sha256 | init --object-format=sha256",
        "crlf | init; echo '* text eol=crlf' >.gitattributes; commit; rm a b; git checkout -q .",
        "sparse | origin; git clone -q --filter=blob:none --sparse file://$TMP/origin ."
      })
  void layoutMergesAndUpdates(String layout, String setUp) throws Exception {
    mergeAndUpdate(layout, setUp);
  }

  @Tag("long")
  @Tag("workspaces")
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "reftable | init --ref-format=reftable",
        "packed | init; git gc -q",
        "split index | init; git config core.splitIndex true; git update-index --split-index --index-version 4",
        "detached | init; git checkout -q --detach",
        "shallow | origin; git clone -q --depth 1 file://$TMP/origin .",
        "partial | origin; git clone -q --filter=blob:none file://$TMP/origin ."
      })
  void otherLayoutMergesAndUpdates(String layout, String setUp) throws Exception {
    mergeAndUpdate(layout, setUp);
  }

  private void mergeAndUpdate(String layout, String setUp) throws Exception {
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
  void removedSubmoduleKeepsTheOwnersWork() throws Exception {
    project.start(
        "mkdir \"$TMP/lib\"; (cd \"$TMP/lib\"; init); init; git submodule -q add \"$TMP/lib\" lib; commit; echo mine >lib/a",
        "git rm -qf lib; commit");
    project.merge(project.plan());
    assertThat(project.sh("git status --porcelain; cat lib/a").lines())
        .containsExactly("?? lib/", "mine");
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
}
