package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.integration.TestCluster;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;

/**
 * A repository in a cluster with its workspaces, and a shell in which real git works on them
 * through a mount. Scripts start in the source, and have {@code $SRC}, {@code $WS} and the local
 * {@code $TMP}.
 */
final class GitProject {

  private static final AtomicInteger NUMBERS = new AtomicInteger();

  private static final String FUNCTIONS =
      """
      commit() { git add -A && git commit -q --allow-empty -m "${1:-work}"; }
      init() { git init -q -b main "$@" && seq 20 >a && seq 101 120 >b && commit start; }
      edit() { sed -i "$2s/.*/$3/" "$1"; }
      """;

  final String top = "/git" + NUMBERS.incrementAndGet();
  final String source = top + "/src";
  final String workspace = top + "/fix";
  final SandstoreClient client;
  final WorkspaceService service;
  final Path local;
  final Path mounted;

  GitProject(SandstoreClient client, Path mount, Path scratch) throws IOException {
    this.client = client;
    this.service = new WorkspaceService(client);
    this.local = Files.createDirectories(scratch.resolve(top.substring(1)));
    this.mounted = mount.resolve(top.substring(1));
    Files.createDirectories(mounted.resolve("src"));
    Files.writeString(
        local.resolve("gitconfig"),
        """
        [user]
        name = Ann
        email = ann@example.invalid
        [init]
        templateDir =
        [protocol "file"]
        allow = always
        [maintenance]
        auto = false
        """);
  }

  /** Runs a script that must succeed, and returns its output. */
  String sh(String script) throws Exception {
    return shIn(mounted, script);
  }

  /** Likewise, with {@code src} and {@code fix} in another directory. */
  String shIn(Path directory, String script) throws Exception {
    Path output = Files.createTempFile(local, "out", "");
    Path errors = Files.createTempFile(local, "err", "");
    ProcessBuilder builder =
        new ProcessBuilder("bash", "-ec", FUNCTIONS + "cd \"$SRC\"\n" + script);
    Map<String, String> variables = builder.environment();
    variables.keySet().removeIf(name -> name.startsWith("GIT_"));
    variables.putAll(
        Map.of(
            "SRC",
            "" + directory.resolve("src"),
            "WS",
            "" + directory.resolve("fix"),
            "TMP",
            "" + local,
            "GIT_CONFIG_GLOBAL",
            "" + local.resolve("gitconfig"),
            "GIT_CONFIG_NOSYSTEM",
            "1",
            "GIT_AUTHOR_DATE",
            "@1700000000 +0000",
            "GIT_COMMITTER_DATE",
            "@1700000000 +0000",
            "LC_ALL",
            "C.UTF-8"));
    Process process =
        builder.redirectOutput(output.toFile()).redirectError(errors.toFile()).start();
    try {
      assertThat(process.waitFor(TestCluster.LIMIT)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    assertThat(process.exitValue())
        .as("%s%n%s%s", script, Files.readString(output), Files.readString(errors))
        .isZero();
    return Files.readString(output).stripTrailing();
  }

  /** Sets up the source, clones it, and lets an agent work in the clone. */
  void start(String owner, String agent) throws Exception {
    sh(owner);
    service.clone(source, workspace, Optional.empty());
    agent(agent);
  }

  String agent(String script) throws Exception {
    return sh("cd \"$WS\"\n" + script);
  }

  MergePlan plan() throws IOException {
    return service.plan(workspace, MergeOptions.DEFAULT);
  }

  Landed merge(MergePlan plan) throws IOException {
    return service.merge(plan, 0, Undo.Mode.SNAPSHOT);
  }

  /** Merges, and checks that git finds the source clean and whole. */
  Landed mergeCleanly() throws Exception {
    Landed landed = merge(plan());
    assertThat(sh("git fsck --strict --no-dangling >&2; git status --porcelain")).isEmpty();
    return landed;
  }

  static Map<String, String> conflicts(MergePlan plan) {
    return plan.conflicts().stream()
        .collect(Collectors.toMap(MergePlan.Change::path, each -> each.conflict().orElseThrow()));
  }
}
