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
import java.util.List;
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
      assertThat(new AccountBook(client).list(KindCase.TOKEN))
          .noneMatch(token -> token.getOwner().equals("workspace.fix"));
      assertThat(new Quotas(client).list()).isEmpty();
      assertThat(new String(client.readAll("/repo/app"), UTF_8)).isEqualTo("1\n");
    }
  }

  @Test
  void reviewersOwnGitFilesDoNotChangeTheReview() throws Exception {
    AgentMachine machine = new AgentMachine(directory.resolve("reviewers"), cluster);
    machine.run("git init -q repo; cd repo; seq 9 >a; git add .; git commit -qm start");
    succeed("put", machine.home + "/repo", "/reviewed");
    succeed("clone", "/reviewed", "/reviewed-fix");
    try (SandstoreClient client = cluster.client()) {
      for (String name : List.of("a", "new.log", "new.txt")) {
        TestCluster.write(client, "/reviewed-fix/" + name, "1\r\n".getBytes(UTF_8));
      }
    }
    String review = "sandstore workspace review /reviewed-fix";
    String plain = machine.run(review);
    assertThat(plain).contains("A new.log");
    for (String setUp :
        List.of(
            "mkdir -p .config/git; echo '*.log' >.config/git/ignore",
            "echo '*.txt text' >.config/git/attributes",
            "echo '*.txt' >excludes; git config --global core.excludesFile ~/excludes;"
                + " git config --global core.autocrlf input; git config --global merge.ff false")) {
      assertThat(machine.run(setUp + "; " + review)).as(setUp).isEqualTo(plain);
    }
  }

  @Test
  void userMergesItsOwnCloneByItsVersionAndPlansOnce() throws Exception {
    AgentMachine machine = new AgentMachine(directory.resolve("user"), cluster);
    machine.run("git init -q repo; cd repo; echo old >a; git add .; git commit -qm start");
    succeed("mkdir", "/ann");
    succeed("put", machine.home + "/repo", "/ann/repo");
    succeed("user", "add", "ann");
    succeed("chown", "-R", "ann", "/ann");
    machine.run("sandstore certs create \"$SANDSTORE_CERTS/..\" --client ann-guest --role guest");
    machine.environment.put(
        "SANDSTORE_CERTS", "" + Path.of(cluster.certificates).resolveSibling("ann-guest"));
    machine.environment.put("SANDSTORE_TOKEN", succeed("token", "add", "ann").strip());
    machine.run("sandstore clone /ann/repo /ann/fix; echo new | sandstore put - /ann/fix/a");
    String next = machine.run(0, "sandstore workspace review /ann/fix").err().strip();

    assertThat(machine.run(1, "sandstore workspace merge /ann/fix").err()).contains("--if-version");
    assertThat(machine.run(77, "sandstore workspace create /ann/repo").err())
        .contains("needs an admin", "sandstore clone");
    machine.beforeGit("index-pack*", "echo planned >>~/plans");
    machine.run(next.substring("next: ".length()));
    assertThat(machine.home.resolve("plans")).hasContent("planned");
    assertThat(succeed("cat", "/ann/repo/a")).isEqualTo("new\n");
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
