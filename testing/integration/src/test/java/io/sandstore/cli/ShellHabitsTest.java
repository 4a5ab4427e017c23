package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.ShortTempDir;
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
  void putChangesNothingIfItsOperandsAreAmbiguous() throws Exception {
    create("a", "b", "other/a");
    client.mkdirs("/untouched");
    fail("put ./b ./a ./other/a /untouched", ExitCode.NOT_CREATED, "have the same name");
    fail("put ./a - /untouched", ExitCode.USAGE, "must be the only source");
    fail("put ./a ./b /untouched/new", ExitCode.NOT_CREATED, "needs a target directory");
    fail("put ./a", ExitCode.USAGE, "missing operand: expected SOURCE... TARGET");
    assertThat(names("/untouched")).isEmpty();
  }

  private static void store(String path, int mode) throws Exception {
    TestCluster.write(client, path, path.getBytes(UTF_8));
    client.setattr(path, AttributeChange.NONE.withMode(mode));
  }

  private static void directory(String path, int mode) throws IOException {
    client.mkdirs(path);
    client.setattr(path, AttributeChange.NONE.withMode(mode));
  }

  private static String mode(String path) throws IOException {
    return Integer.toOctalString(client.stat(path).mode());
  }

  private String localMode(String path) throws IOException {
    return Integer.toOctalString(
        (int) Files.getAttribute(local.resolve(path), "unix:mode") & 07777);
  }

  private int shell(String script) throws Exception {
    return new ProcessBuilder("bash", "-ec", script).directory(local.toFile()).start().waitFor();
  }

  @Test
  void missingOperandsAreNamedAndTheOthersAreHandled() throws Exception {
    create("a");
    client.mkdirs("/several/to");
    store("/several/f", 0644);
    store("/several/g", 0644);
    String operands = " /several/no1 /several/no2* /several/f";
    for (String line :
        List.of(
            "ls" + operands,
            "stat" + operands,
            "cat" + operands,
            "head" + operands,
            "du" + operands,
            "find" + operands,
            "chmod 600" + operands,
            "chown 7" + operands,
            "get -q" + operands + " ./",
            "cp -q" + operands + " /several/to",
            "put -q ./no1 ./no2 ./a /several/to",
            "mkdir /several/no1/d /several/no2/d /several/to/d",
            "touch /several/no1/t /several/no2/t /several/to/t",
            "mv /several/no1 /several/no2 /several/g /several/to",
            "rm /several/no1 /several/no2")) {
      Run run = run(line);
      assertThat(run.err()).as(line).contains("/no1", "/no2", "2 paths failed");
      assertThat(run.code()).as(line).isEqualTo(ExitCode.NOT_FOUND.number());
      if (line.matches("(ls|stat|cat|head|du|find) .*")) {
        assertThat(run.out()).as(line).contains("/several/f");
      }
    }
    assertThat(names("/several/to")).containsExactly("a", "d", "f", "g", "t");
    assertThat(mode("/several/f") + " " + owner("/several/f")).startsWith("600 7:");
    assertThat(local.resolve("f")).exists();
  }

  @Test
  void unreadableEntriesAreNamedAndKeepTheirCopies() throws Exception {
    directory("/partly", 0755);
    directory("/partly/blind", 0744);
    directory("/partly/closed", 0700);
    directory("/partly/open", 0755);
    for (String name : List.of("blind/f", "closed/f", "open/f", "secret")) {
      store("/partly/" + name, name.equals("secret") ? 0600 : 0644);
    }
    succeed("chown -R 1000 /partly/open");
    create("copy/blind/f", "copy/closed/f", "copy/closed/g", "copy/obsolete", "copy/secret");
    Run sync = run("sync -q --as 1000:1000 --delete sand:/partly ./copy");
    assertThat(sync.err())
        .contains("/partly/blind/f", "/partly/closed", "/partly/secret", "3 paths failed");
    assertThat(sync.code()).isEqualTo(ExitCode.NOT_PERMITTED.number());
    for (String kept : List.of("blind/f", "closed/f", "closed/g", "secret")) {
      assertThat(local.resolve("copy/" + kept)).hasContent("copy/" + kept);
    }
    assertThat(local.resolve("copy/obsolete")).doesNotExist();
    assertThat(localMode("copy/open")).isEqualTo("755");

    for (String command : List.of("find -mtime 0", "du", "chmod -R o-r", "find -name f -delete")) {
      Run run = run(command + " /partly --as 1000:1000");
      assertThat(run.err()).as(command).contains("/partly/blind", "/partly/closed");
      assertThat(run.code()).as(command).isEqualTo(ExitCode.NOT_PERMITTED.number());
      assertThat(run.out().contains("/partly/open"))
          .as(command)
          .isEqualTo(command.matches("du|.*mtime.*"));
    }
    assertThat(mode("/partly/open")).isEqualTo("751");
    assertThat(names("/partly/open")).isEmpty();
  }

  @Test
  void undecodableNamesAndTypeConflictsDoNotStopTheRest() throws Exception {
    create("tree/conflict/f", "tree/z");
    assumeTrue(shell("touch tree/$'caf\\xe9' tree/$'caf\\xe8'") == 0, "needs Latin-1 names");
    client.mkdirs("/latin");
    store("/latin/conflict", 0644);
    Run run = run("sync -q ./tree sand:/latin");
    assertThat(shell("rm tree/caf*")).isZero();
    assertThat(run.err()).contains("tree/caf", "rename", "conflict", "3 paths failed");
    assertThat(run.code()).isEqualTo(ExitCode.DATA.number());
    assertThat(names("/latin")).containsExactly("conflict", "z");
  }

  @Test
  void existingPathsAreWidenedOnlyWithP() throws Exception {
    create("tree/f", "tree/sub/g", "back/f");
    assertThat(shell("chmod -R u=rwX,go=rX tree; chmod -R go= back")).isZero();
    directory("/narrow/tree", 0700);
    store("/narrow/tree/f", 0600);
    for (String line : List.of("put -q ./tree /narrow", "sync -q ./tree sand:/narrow/tree")) {
      succeed(line);
      assertThat(mode("/narrow/tree") + " " + mode("/narrow/tree/f")).isEqualTo("700 600");
      assertThat(mode("/narrow/tree/sub")).isEqualTo("755");
    }
    succeed("sync -q -p ./tree sand:/narrow/tree");
    assertThat(mode("/narrow/tree") + " " + mode("/narrow/tree/f")).isEqualTo("755 644");
    for (String line :
        List.of(
            "sync -q sand:/narrow/tree ./back",
            "get -q /narrow/tree/f ./back",
            "get -q --in-place /narrow/tree/f ./back")) {
      succeed(line);
      assertThat(localMode("back") + " " + localMode("back/f")).as(line).isEqualTo("700 600");
    }
  }

  @Test
  void uploadOfATreeThatEveryoneCanReadStaysReadable(
      @TempDir(factory = ShortTempDir.class) Path open) throws Exception {
    assertThat(shell("chmod 755 " + open)).isZero();
    succeed("put -q " + open + " /open-tree");
    assertThat(mode("/open-tree")).isEqualTo("755");
  }

  @Test
  void newEntriesOfTheRootArePrivateAndASharedDirectoryStaysShared() throws Exception {
    create("top/f", "top/sub/g");
    assertThat(shell("chmod -R u=rwX,go=rX top")).isZero();
    succeed("put -q ./top /top");
    succeed("put -q ./top/f /top-file");
    succeed("cp -q /top-file /top-copy");
    assertThat(List.of(mode("/top"), mode("/top/sub"), mode("/top-file"), mode("/top-copy")))
        .containsExactly("700", "755", "600", "600");
    fail("mv -n /top/f /top-file", ExitCode.NOT_CREATED, "EEXIST");
    assertThat(mode("/top/f")).isEqualTo("644");
    succeed("mv /top/f /top-moved");
    assertThat(mode("/top-moved")).isEqualTo("600");
    succeed("chmod 2770 /top");
    succeed("sync -q ./top sand:/top");
    assertThat(mode("/top")).isEqualTo("2770");
  }

  @Test
  void cpKeepsHiddenWhatTheSourceOrItsDirectoriesHid() throws Exception {
    directory("/hide", 0755);
    directory("/hide/private", 0700);
    directory("/hide/private/sub", 0755);
    directory("/hide/public", 0755);
    directory("/hide/public/private", 0755);
    directory("/hide/links", 0755);
    store("/hide/private/sub/f", 0644);
    store("/hide/public/old", 0644);
    store("/hide/group", 0640);
    succeed("chown :77 /hide/group");
    client.symlink("../private/sub/f", "/hide/links/f");
    for (String operands :
        List.of(
            "/hide/private/sub/f /hide/public",
            "/hide/private/sub/f /hide/public/old",
            "/hide/links/f /hide/public/linked",
            "-L /hide/links /hide/public",
            "/hide/group /hide/public",
            "/hide/private /hide/public",
            "/hide/private/sub/f /hide/private/beside")) {
      succeed("cp -q -r " + operands);
    }
    for (String file : List.of("f", "old", "linked", "links/f", "group")) {
      assertThat(mode("/hide/public/" + file)).as(file).isEqualTo("600");
    }
    assertThat(mode("/hide/public/private/sub")).isEqualTo("700");
    assertThat(mode("/hide/private/beside")).isEqualTo("644");
  }

  @Test
  void copyOfAFileWithAnAclGrantsNoMoreThanItsEntries() throws Exception {
    create("acl/shared", "acl/denied");
    String script =
        "cd acl; chmod 600 shared; chmod 644 denied; setfacl -m u:7:rw shared; setfacl -m u:7:- denied";
    assumeTrue(shell(script) == 0, "needs setfacl");
    succeed("put -q -p ./acl /acl");
    assertThat(mode("/acl/shared") + " " + mode("/acl/denied")).isEqualTo("600 600");
  }

  @Test
  void commandsThatChangeFilesTakeBracketsLiterally() throws Exception {
    client.mkdirs("/app/s");
    store("/app/s/page", 0644);
    succeed("rm -rf /app/[slug] /app/[slug]/*");
    fail("rm -rf /app/[slug]*", ExitCode.REFUSED, "find");
    for (String line : List.of("mv %s /moved", "chmod 0 %s", "chown 7 %s", "find %s -delete")) {
      fail(line.formatted("/app/[slug]"), ExitCode.NOT_FOUND, "[slug]");
    }
    assertThat(succeed("ls /app/[slug]").lines()).containsExactly("page");
    client.mkdirs("/app/[slug]");
    store("/app/[slug]/own", 0644);
    assertThat(succeed("ls /app/[slug]/*").lines()).containsExactly("own");
    succeed("rm /app/[slug]/*");
    assertThat(names("/app/[slug]")).isEmpty();
    assertThat(names("/app/s")).containsExactly("page");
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
