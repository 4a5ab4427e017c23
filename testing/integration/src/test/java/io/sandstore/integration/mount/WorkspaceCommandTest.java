package io.sandstore.integration.mount;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AccountBook;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.TestCluster.Run;
import io.sandstore.wire.Account.KindCase;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code sandstore workspace} with real nodes, TLS and git. */
@Tag("slow")
class WorkspaceCommandTest {

  @TempDir static Path directory;
  private static TestCluster cluster;

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.locked(directory.resolve("cluster"));
  }

  @AfterAll
  static void stop() throws Exception {
    cluster.close();
  }

  @Test
  void agentCommitsInItsMountAndOnlyTheReviewedVersionLands() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    AgentMachine machine = new AgentMachine(directory.resolve("home"), cluster);
    machine.run(
        "git init -q repo; cd repo; echo old >app; echo deps >.gitignore; mkdir deps; echo 1 >deps/a;"
            + " git add .; git commit -qm start");
    succeed("put", machine.home + "/repo", "/repo");

    Run agent =
        machine.run(
            77,
            """
            AWS_SECRET_ACCESS_KEY=admin-secret SANDSTORE_TOKEN=admin-secret \\
            sandstore workspace run /repo --name fix -- sh -ec '
              cat deps/a >app; echo 2 >deps/b; git commit -qam fix
              env; sandstore cat /repo/app'
            """);
    assertThat(agent.out()).doesNotContain("admin-secret", cluster.certificates);
    assertThat(agent.err()).contains("next: sandstore workspace review fix");
    assertThat(machine.mounts()).isEmpty();
    assertThat(cluster.run("workspace", "merge", "fix").err()).contains("has not been reviewed");
    assertThat(succeed("workspace", "review", "fix")).contains("-old\n+1\n", "workspace/fix");

    succeed("touch", "/workspaces/fix/late");
    assertThat(cluster.run("workspace", "merge", "fix").err()).contains("has changed since");
    assertThat(succeed("workspace", "review", "fix")).contains("A late");
    assertThat(machine.run("sandstore workspace merge fix")).contains("snapshot restore /repo");

    succeed("get", "/repo", machine.home + "/merged");
    assertThat(
            machine.run(
                "cd merged; git fsck --strict; git status --short; git diff workspace/fix;"
                    + " git log --format=%s; cat app late; ls deps"))
        .isEqualTo("Uncommitted work of workspace fix\nfix\nstart\n1\na");
    assertThat(machine.stateFiles()).isEmpty();
    try (SandstoreClient client = cluster.client()) {
      assertThat(new AccountBook(client).find(KindCase.USER, "workspace.fix")).isEmpty();
      assertThat(new AccountBook(client).list(KindCase.TOKEN)).isEmpty();
      assertThat(new Quotas(client).list()).isEmpty();
      assertThat(new String(client.readAll("/repo/app"), UTF_8)).isEqualTo("1\n");
    }
  }

  @Test
  void userListShowsAGrantAsEndedAfterARemovalButNotAfterARename() {
    succeed("mkdir", "/source");
    succeed("clone", "/source", "/first");
    succeed("user", "add", "agent", "--tree", "/first=user");
    succeed("mv", "/first", "/second");
    assertThat(succeed("user", "list")).doesNotContain("ended_trees");
    succeed("promote", "/second");
    succeed("clone", "/source", "/first");
    assertThat(succeed("user", "list")).contains("ended_trees [/first]");
  }

  private static String succeed(String... words) {
    Run run = cluster.run(words);
    assertThat(run.code()).as(run.err()).isZero();
    return run.out();
  }
}
