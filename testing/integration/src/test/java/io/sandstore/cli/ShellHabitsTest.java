package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.TestCluster.Run;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Command lines that users type from habit, against one cluster. */
@Tag("slow")
class ShellHabitsTest {

  private static TestCluster cluster;
  private static SandstoreClient client;

  @TempDir Path local;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    cluster = TestCluster.locked(directory);
    client = cluster.client();
  }

  @AfterAll
  static void stop() throws Exception {
    client.close();
    cluster.close();
  }

  /** Splits a command line at spaces. A word that starts with ./ is in the local directory. */
  private Run run(String line) {
    return cluster.run(line.replace(" ./", " " + local + "/").split(" "));
  }

  private Run succeed(String line) {
    Run run = run(line);
    assertThat(run.code()).as(run.err()).isZero();
    return run;
  }

  private void fail(String line, ExitCode code, String message) {
    Run run = run(line);
    assertThat(run.err()).contains(message);
    assertThat(run.code()).as(run.err()).isEqualTo(code.number());
  }

  /** Creates local files whose contents are their paths. */
  private void create(String... paths) throws IOException {
    for (String path : paths) {
      Files.createDirectories(local.resolve(path).getParent());
      Files.writeString(local.resolve(path), path);
    }
  }

  private static String read(String path) throws Exception {
    return new String(TestCluster.read(client, path), UTF_8);
  }

  private static List<String> names(String directory) throws IOException {
    return client.readdir(directory).stream().map(DirectoryPage.Entry::name).toList();
  }

  private static String owner(String path) throws IOException {
    FileStat stat = client.stat(path);
    return stat.uid() + ":" + stat.gid();
  }

  @Test
  void putCopiesSeveralSourcesIntoADirectory() throws Exception {
    create("a", "b", "tree/c", "other/tree/d");
    Files.createSymbolicLink(local.resolve("link"), Path.of("a"));
    client.mkdirs("/many");
    Run run = succeed("put -q --json ./a ./b ./link ./tree ./other/tree ./a /many");
    assertThat(names("/many")).containsExactly("a", "b", "link", "tree");
    assertThat(names("/many/tree")).containsExactly("c", "d");
    assertThat(read("/many/b")).isEqualTo("b");
    assertThat(read("/many/link")).isEqualTo("a");
    assertThat(run.lines()).hasSize(1);
    assertThat(new ObjectMapper().readTree(run.out()).path("files").asInt()).isEqualTo(5);
  }

  @Test
  void putStillAcceptsAnOptionBetweenItsOperands() throws Exception {
    create("a");
    succeed("put ./a -q /renamed");
    assertThat(read("/renamed")).isEqualTo("a");
  }

  @Test
  void putChangesNothingIfOneOfSeveralSourcesIsWrong() throws Exception {
    create("a", "b", "other/a");
    client.mkdirs("/untouched");
    fail("put ./a ./missing /untouched", ExitCode.NOT_FOUND, "missing");
    fail("put ./b ./a ./other/a /untouched", ExitCode.NOT_CREATED, "have the same name");
    fail("put ./a - /untouched", ExitCode.USAGE, "must be the only source");
    fail("put ./a ./b /untouched/new", ExitCode.NOT_CREATED, "needs a target directory");
    fail("put ./a", ExitCode.USAGE, "missing operand: expected SOURCE... TARGET");
    assertThat(names("/untouched")).isEmpty();
  }

  @Test
  void lsPrintsReadableSizesOnlyWithH() throws Exception {
    client.mkdirs("/listed");
    TestCluster.write(client, "/listed/.hidden", new byte[1536]);
    for (String options : List.of("-lah", "-lh", "-hl", "-l -h")) {
      assertThat(succeed("ls " + options + " /listed").out()).contains(" 1.5 KiB ", " .hidden");
    }
    assertThat(succeed("ls -la /listed").out())
        .contains(" 1536 ")
        .isEqualTo(succeed("ls -l /listed").out());
    assertThat(succeed("ls -ah /listed").lines()).containsExactly(".hidden");
  }

  @Test
  void chownResolvesTheNamesOfTheClustersAccounts() throws Exception {
    succeed("group add lab --gid 50");
    succeed("user add ann --uid 1001 --gid 1002");
    client.mkdirs("/owned");
    succeed("chown 7:8 /owned");
    succeed("chown ann /owned");
    assertThat(owner("/owned")).isEqualTo("1001:8");
    succeed("chown ann: /owned");
    assertThat(owner("/owned")).isEqualTo("1001:1002");
    succeed("chown 7:lab /owned");
    assertThat(owner("/owned")).isEqualTo("7:50");
    fail("chown bob /owned", ExitCode.USAGE, "no such user: bob");
    fail("chown ann:staff /owned", ExitCode.USAGE, "no such group: staff");
    for (String invalid : List.of(":", "7:", "a:b:c")) {
      fail("chown " + invalid + " /owned", ExitCode.USAGE, "expected USER, USER:GROUP");
    }
    assertThat(owner("/owned")).isEqualTo("7:50");
  }

  @Test
  void runningNodesReportTheirSettings() throws Exception {
    String name = cluster.nodes.names().getLast();
    assertThat(succeed("node settings " + name).lines())
        .startsWith("# " + name)
        .contains("SANDSTORE_NAME=" + name, "SANDSTORE_COLLECT_S=5", "SANDSTORE_SQUASH=none")
        .anyMatch(line -> line.matches("SANDSTORE_HEAP=\\d+MiB"));
    List<String> changed = succeed("node settings --changed").lines();
    assertThat(changed).filteredOn("SANDSTORE_COLLECT_S=5"::equals).hasSize(3);
    assertThat(changed).doesNotContain("SANDSTORE_SQUASH=none");
    JsonNode first = new ObjectMapper().readTree(succeed("node settings --json " + name).out());
    assertThat(first.path("node").asText()).isEqualTo(name);
    assertThat(first.path("name").asText()).isEqualTo("SANDSTORE_NAME");
    fail("node settings nobody", ExitCode.NOT_FOUND, "no such node: nobody");
    assertThat(client.status().toString()).doesNotContain("SANDSTORE_SQUASH");
  }

  @Test
  void settingsOfAFileArePrintedWithoutStartingTheNode() throws Exception {
    Path file =
        Files.writeString(
            local.resolve("node.env"),
            """
            SANDSTORE_NAME=a
            SANDSTORE_MEMBERS=a=127.0.0.1:1
            SANDSTORE_DATA_DIR=data
            """);
    String[] words = {"node", "--config", file.toString(), "--settings"};
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream before = System.out;
    System.setOut(new PrintStream(out, true, UTF_8));
    try {
      assertThat(InProcess.commandLine(words).execute(words)).isZero();
    } finally {
      System.setOut(before);
    }
    assertThat(out.toString(UTF_8).lines())
        .contains("SANDSTORE_DATA_DIR=" + local.resolve("data"), "SANDSTORE_PROFILE=raft");
    assertThat(local.resolve("data")).doesNotExist();
  }
}
