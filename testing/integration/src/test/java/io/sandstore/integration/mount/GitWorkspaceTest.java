package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.Undo;
import io.sandstore.workspaces.QuotaLimits;
import io.sandstore.workspaces.WorkspaceLifecycle;
import io.sandstore.workspaces.git.VirtualEnvironments;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Starting and updating a workspace, and its virtual environments. */
@Tag("workspaces")
class GitWorkspaceTest extends GitOnMount {

  private static final QuotaLimits NO_LIMITS =
      new QuotaLimits(OptionalLong.empty(), OptionalLong.empty());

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

  @Test
  void sourceWithAWorktreeElsewhereIsCloned() throws Exception {
    project.start("init; git worktree add -q $TMP/other", "edit a 1 one; commit");
    project.mergeCleanly();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "git -C $TMP/main worktree add -q $SRC",
        "git clone -q --shared $TMP/main .",
        "init; git config core.worktree $TMP/main",
        "init; git worktree add -q .trees/inner",
        "git -C $TMP/main worktree add -q $SRC/feature"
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
