package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.devcluster.LocalServer;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.s3.S3Door;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A merge of a repository that meets a failure lands as a whole, or can be repeated. */
@Tag("long")
@Tag("workspaces")
class WorkspaceFailureTest {

  /** The last git of a merge, which runs after the plan and before the upload. */
  private static final String PACKING = "*--delta-base-offset*";

  @TempDir static Path directory;
  private static TestCluster cluster;

  private AgentMachine machine;
  private String source;
  private String merge;

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.locked(directory.resolve("cluster"));
  }

  @AfterAll
  static void stop() throws Exception {
    cluster.close();
  }

  @BeforeEach
  void reviewAClone() throws Exception {
    machine = new AgentMachine(Files.createTempDirectory(directory, "home"), cluster);
    source = "/" + machine.home.getFileName();
    merge = "sandstore workspace merge " + source + "-fix";
    machine.run(
        """
        git init -q repo; cd repo; echo old >a; git add .; git commit -qm start
        sandstore put . %s; sandstore clone %<s %<s-fix
        echo new | sandstore put - %<s-fix/a; sandstore workspace review %<s-fix
        """
            .formatted(source));
  }

  private void assertSourceIsCleanWith(String contents) throws Exception {
    assertThat(
            machine.run(
                """
                rm -rf copy; sandstore get -q %s copy; cd copy; git status --porcelain; cat a
                git fsck --strict --unreachable
                """
                    .formatted(source)))
        .isEqualTo(contents);
  }

  private static long pid(String node) throws Exception {
    return cluster.nodes.process(node).orElseThrow().pid();
  }

  @Test
  void mergeOutlivesItsPrimary() throws Exception {
    String primary = cluster.awaitAll();
    machine.beforeGit(PACKING, "kill -KILL " + pid(primary));
    machine.run(merge);
    assertThat(cluster.nodes.process(primary)).isEmpty();
    cluster.nodes.start(primary);
    cluster.awaitAll();
    assertSourceIsCleanWith("new");
  }

  @Test
  void mergeChangesNothingInAnOutageAndCanBeRepeated() throws Exception {
    StringBuilder kill = new StringBuilder("kill -KILL");
    for (String node : cluster.nodes.names()) {
      kill.append(' ').append(pid(node));
    }
    machine.beforeGit(PACKING, kill.toString());
    assertThat(machine.start(merge + " --timeout 10").await().code()).isNotZero();
    Files.delete(machine.home.resolve("bin/git"));
    cluster.nodes.startAll();
    cluster.awaitAll();
    assertSourceIsCleanWith("old");
    machine.run(merge);
    assertSourceIsCleanWith("new");
  }

  @Test
  void gatewayWithoutGitRefusesTheMergeAndNamesTheCommand() throws Exception {
    Path keys = Files.writeString(machine.home.resolve("keys"), S3Door.KEY + " " + S3Door.SECRET);
    machine.run("chmod 600 keys");
    LocalServer gateway =
        LocalServer.gateway(
            machine.home,
            arguments -> {
              ProcessBuilder command = cluster.nodes.clientCommand(arguments);
              command.environment().put("PATH", machine.home + "/bin");
              return command;
            });
    var _ = gateway.start(List.of("--listen", "127.0.0.1:0", "--keys", keys.toString()));
    try (var python = new PythonProcess(Path.of("../../clients/python/src"), directory)) {
      gateway.awaitReady(TestCluster.LIMIT);
      String port = Files.readString(gateway.log()).replaceAll("(?s).* on port (\\d+).*", "$1");
      python.run(
          "sys.dont_write_bytecode = True; sys.path.insert(0, A); import sandstore",
          "c = sandstore.Client('http://127.0.0.1:%s', access_key='%s', secret_key='%s')"
              .formatted(port, S3Door.KEY, S3Door.SECRET));
      assertThat(python.outcome("c.workspaces.promote('%s-fix'[1:], merge=True)".formatted(source)))
          .contains("git is not installed", "sandstore workspace");
      assertSourceIsCleanWith("old");
    } finally {
      gateway.stop();
    }
    machine.run(merge);
    assertSourceIsCleanWith("new");
  }
}
