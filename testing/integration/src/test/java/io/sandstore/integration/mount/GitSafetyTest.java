package io.sandstore.integration.mount;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Workspaces;
import io.sandstore.workspaces.ReviewPrinter;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Nothing that an agent wrote runs, or lands unseen. */
@Tag("workspaces")
class GitSafetyTest extends GitOnMount {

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
        ".git/config | git config core.fsmonitor program",
        ".git/hooks/pre-push | echo program >.git/hooks/pre-push",
        ".git/hooks/off | chmod +x .git/hooks/off",
        ".git/hooks/x | mkdir d; echo program >d/x; rm -r .git/hooks; mv d .git/hooks",
        ".git/hooks | rm -r .git/hooks; ln -s ../scripts .git/hooks",
        ".git/refs/x | ln -s .. .git/refs/x",
        ".git/commondir | echo ../elsewhere >.git/commondir",
        ".git/objects/info/alternates | echo /elsewhere >.git/objects/info/alternates",
        ".git/modules/a/refs/config | mkdir -p .git/modules/a/refs; echo 1 >.git/modules/a/refs/config",
        ".git | mv .git other; echo 'gitdir: other' >.git",
        "new/.git/config | git init -q new"
      })
  void promotionIsRefusedIfItChangesWhatGitRuns(String path, String agent) throws Exception {
    project.start("init; mkdir .git/hooks; echo program >.git/hooks/off", agent);
    Workspaces clones = new Workspaces(client);
    String before = clones.version(project.source);
    String listed = project.service.ownChanges(project.workspace, project.source).version();
    for (Optional<String> version :
        List.of(
            Optional.<String>empty(),
            Optional.of(listed),
            Optional.of(clones.version(project.workspace)))) {
      for (boolean force : List.of(false, true)) {
        assertThatThrownBy(() -> clones.promote(project.workspace, project.source, force, version))
            .hasMessageContaining(": " + path + ";");
      }
    }
    assertThat(clones.version(project.source)).isEqualTo(before);
  }

  @Test
  void promotionLandsEverydayWorkWithGit() throws Exception {
    project.start(
        "mkdir \"$TMP/lib\"; (cd \"$TMP/lib\"; init); init; git submodule -q add \"$TMP/lib\" lib; commit",
        """
        git config a.b c; cp "$SRC/.git/config" .git/config
        git checkout -qb hooks/config; edit a 1 one; commit; git tag v1; git checkout -q main
        (cd lib; edit a 1 inner; commit; git gc -q); commit
        git merge -q --no-edit hooks/config; git rebase -q v1; git fetch -q "$SRC"
        edit b 1 draft; git stash -q; git gc -q
        """);
    String state = "git status --porcelain; git for-each-ref; git -C lib rev-parse HEAD";
    String expected = project.agent(state);
    new Workspaces(client).promote(project.workspace);
    assertThat(project.sh(state)).isEqualTo(expected);
  }
}
