package io.sandstore.integration.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.AccountBook;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.integration.GitMirror;
import io.sandstore.integration.TestCluster;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import io.sandstore.wire.Account;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The MCP tools on real nodes. The suite {@code mcp} adds the official client and TLS. */
@Tag("slow")
class McpToolsTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final AtomicBoolean warned = new AtomicBoolean();
  private static TestCluster cluster;
  private static SandstoreClient client;
  private static McpService service;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    cluster = new TestCluster(directory, Map.of());
    client = cluster.client();
    TestCluster.await(
        () ->
            client.status().getNodesList().stream()
                .allMatch(node -> node.getStatus().getFeatureLevel() >= 12));
    Duration hour = Duration.ofHours(1);
    service =
        new McpService(
            new McpService.Options("1", "/work", true, hour, hour),
            cluster::client,
            () -> warned.set(true));
  }

  @AfterAll
  static void stop() throws Exception {
    try (var _ = cluster;
        var _ = client) {
      service.close();
    }
  }

  /** Takes names and values in turn. */
  private static ObjectNode arguments(String... pairs) {
    ObjectNode arguments = JSON.createObjectNode();
    for (int i = 0; i < pairs.length; i += 2) {
      arguments.put(pairs[i], pairs[i + 1]);
    }
    return arguments;
  }

  private static JsonNode call(String tool, ObjectNode arguments) throws IOException {
    return call(service, tool, arguments);
  }

  private static JsonNode call(McpService server, String tool, ObjectNode arguments)
      throws IOException {
    var request =
        Map.of(
            "jsonrpc",
            "2.0",
            "id",
            1,
            "method",
            "tools/call",
            "params",
            Map.of("name", tool, "arguments", arguments));
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    StdioTransport.serve(server, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), output);
    assertThat(output.size()).isLessThan(10_000);
    JsonNode response = JSON.readTree(output.toByteArray());
    if (response.at("/result/isError").asBoolean(true)) {
      throw new IOException(response.toString());
    }
    return JSON.readTree(response.at("/result/content/0/text").asText());
  }

  private static ObjectNode plan(String tool, ObjectNode arguments) throws IOException {
    return arguments.set("token", call(tool, arguments).required("token"));
  }

  /** Returns the path of the automatic snapshot. */
  private static String apply(String tool, String... pairs) throws IOException {
    JsonNode snapshot = call(tool, plan(tool, arguments(pairs))).required("snapshot");
    return Snapshots.path(snapshot.path("path").asText(), snapshot.path("name").asText());
  }

  private static void create(String path, String content) throws IOException {
    call("write", arguments("path", path, "content", content));
  }

  private static String text(String path) throws IOException {
    return new String(client.readAll(path), UTF_8);
  }

  @Test
  void adminsServerReachesNothingOutsideItsRoot() throws IOException {
    client.mkdirs("/work-other/d");
    new AtomicFile(client, "/work-other/pay").write(new byte[1]);
    create("jail/f", "mine");
    client.symlink("/work-other", "/work/jail/out");
    new Workspaces(client).create("/work-other/d", "/work/jail/clone", Optional.empty());
    for (String line :
        List.of(
            "read path ../work-other/pay",
            "read path jail/out/pay",
            "read path /work-other/d/../../work/jail/f",
            "list path ..",
            "search path /",
            "snapshots path /",
            "diff path jail base /work-other",
            "write path jail/out/new content x",
            "move source /work-other/pay target pay",
            "move source jail/f target /f",
            "clone source /work-other target stolen",
            "promote path jail/clone",
            "snapshot action create path / name all")) {
      String[] words = line.split(" ", -1);
      ObjectNode given = arguments(Arrays.copyOfRange(words, 1, words.length));
      assertThatThrownBy(() -> call(words[0], given), line).hasMessageContaining("out of the root");
    }
    assertThatThrownBy(() -> call("delete", arguments("path", "/work").put("recursive", true)))
        .hasMessageContaining("cannot move or delete");
    assertThat(call("read", arguments("path", "/work/jail/f")).toString()).contains("mine");
    apply("delete", "path", "jail/out");
  }

  @Test
  void editsRotateSnapshotsAtTheTopOfTheCloneAndCanBePromoted() throws IOException {
    create("repo/src/f", "v0");
    call("clone", arguments("source", "repo", "target", "copy"));
    for (int i = 0; i < 6; i++) {
      String snapshot =
          apply("edit", "path", "copy/src/f", "old_text", "v" + i, "new_text", "v" + (i + 1));
      assertThat(text(snapshot + "/src/f")).isEqualTo("v" + i);
    }
    assertThat(new Snapshots(client).list("/work/copy")).hasSize(4);
    assertThat(text(apply("promote", "path", "copy") + "/src/f")).isEqualTo("v0");
    assertThat(text("/work/repo/src/f")).isEqualTo("v6");
    assertThat(warned).isFalse();
  }

  private static List<String> search(String path, String name) throws IOException {
    return call("search", arguments("path", path, "name", name)).findValuesAsText("path");
  }

  @Test
  void searchAcceptsAlternativesAndPathPatterns() throws IOException {
    for (String file : List.of("a.py", "b.txt", "src/C.java", "src/deep/d.py")) {
      create("glob/" + file, "");
    }
    assertThat(search("glob", "*.{py,java}"))
        .containsExactly("a.py", "src/C.java", "src/deep/d.py");
    assertThat(search("glob", "**/*.py")).containsExactly("a.py", "src/deep/d.py");
    assertThat(search("glob", "src/*.{py,java}")).containsExactly("src/C.java");
    assertThat(search("glob/a.py", "**/*.py")).containsExactly("");
  }

  @Test
  void editWithLfTextKeepsTheLineEndingsOfACrlfFile() throws IOException {
    create("crlf/f", "one\r\ntwo\r\nthree\r\n");
    apply("edit", "path", "crlf/f", "old_text", "one\ntwo", "new_text", "1\n2");
    apply("edit", "path", "crlf/f", "old_text", "three", "new_text", "3\n4");
    assertThat(text("/work/crlf/f")).isEqualTo("1\r\n2\r\n3\r\n4\r\n");
    apply("edit", "path", "crlf/f", "old_text", "2\r\n", "new_text", "2\n");
    assertThat(text("/work/crlf/f")).isEqualTo("1\r\n2\n3\r\n4\r\n");
  }

  @Test
  void editThatDiffersOnlyInLineEndingsNamesTheCause() throws IOException {
    create("mixed/f", "one\r\ntwo\nthree\n");
    for (String old : List.of("one\ntwo", "two\r\nthree")) {
      assertThatThrownBy(
              () -> call("edit", arguments("path", "mixed/f", "old_text", old, "new_text", "")))
          .hasMessageContaining("only with other line endings")
          .hasMessageContaining("1 CRLF and 2 LF");
    }
  }

  @Test
  void secondCloneIsPromotedWithMergeUnlessItConflicts() throws IOException {
    create("shared/f", "v0");
    for (String agent : List.of("one", "two", "three")) {
      call("clone", arguments("source", "shared", "target", agent));
    }
    apply("edit", "path", "one/f", "old_text", "v0", "new_text", "v1");
    create("two/g", "g");
    apply("edit", "path", "three/f", "old_text", "v0", "new_text", "v3");
    ObjectNode second = plan("promote", arguments("path", "two").put("merge", true));
    apply("promote", "path", "one");
    assertThatThrownBy(() -> plan("promote", arguments("path", "two")))
        .hasMessageContaining("set merge");
    call("promote", second);
    ObjectNode third = plan("promote", arguments("path", "three").put("merge", true));
    assertThatThrownBy(() -> call("promote", third)).hasMessageContaining("ESTALE");
    assertThat(text("/work/shared/f") + text("/work/shared/g")).isEqualTo("v1g");
  }

  @Test
  void diffAndMergeShowOnlyTheClonesChangesAndCombineEditsOfOneFile() throws IOException {
    create("lines/f", "1\n2\n3\n4\n5\n");
    call("clone", arguments("source", "lines", "target", "edited"));
    apply("edit", "path", "edited/f", "old_text", "1", "new_text", "one");
    apply("edit", "path", "lines/f", "old_text", "5", "new_text", "five");
    create("lines/theirs", "");
    JsonNode diff = call("diff", arguments("path", "edited"));
    assertThat(diff.findValuesAsText("path")).containsExactly("f");
    ObjectNode merge = arguments("path", "edited").put("merge", true);
    assertThat(call("promote", merge).get("changes")).isEqualTo(diff);

    ObjectNode stale = plan("promote", merge.deepCopy());
    create("edited/unreviewed", "");
    assertThatThrownBy(() -> call("promote", stale)).hasMessageContaining("ESTALE");
    call("promote", plan("promote", merge));
    assertThat(text("/work/lines/f")).isEqualTo("one\n2\n3\n4\nfive\n");
  }

  @Test
  void everyToolWorksWithItsDefaultsForAnAgentThatReachesOnlyItsWorkspace(@TempDir Path scratch)
      throws Exception {
    GitMirror git = new GitMirror(client, scratch);
    git.sh("project", "git init -q; commit src/a.py one; commit .gitignore build");
    git.upload("project");
    client.mkdir("/agents", 0755);
    new Workspaces(client)
        .create("/project", "/agents/task", Optional.of(new Workspaces.Owner(2001, 2001)));
    new Quotas(client).setForDirectory("/agents/task", 1 << 20, 1000);
    AccountBook accounts = new AccountBook(cluster.client());
    Account.User.Builder user = Account.User.newBuilder().setRole("user").setUid(2001).setGid(2001);
    accounts.addUser("agent", user.addTrees(accounts.tree("/agents/task", true)));
    Duration hour = Duration.ofHours(1);
    var options = new McpService.Options("1", "/agents/task", true, hour, hour);
    Map<String, JsonNode> results = new TreeMap<>();
    try (McpService agent = new McpService(options, () -> accounts.as("agent", 0), () -> {})) {
      for (String line :
          List.of(
              "write path build/out content one",
              "write path .git/index.lock content one",
              "mkdir path docs",
              "edit path src/a.py old_text one new_text one,two",
              "clone source src target copy",
              "move source copy/a.py target copy/b.py",
              "promote path copy",
              "clone source src target copy",
              "discard path copy",
              "snapshot action create name mine",
              "delete path docs",
              "snapshot action restore name mine",
              "list",
              "stat path .",
              "read path src/b.py",
              "search text one",
              "snapshots",
              "status",
              "diff")) {
        String[] words = line.split(" ", -1);
        ObjectNode given = arguments(Arrays.copyOfRange(words, 1, words.length));
        JsonNode result = call(agent, words[0], given);
        results.put(
            words[0],
            result.has("token")
                ? call(agent, words[0], given.set("token", result.get("token")))
                : result);
      }
      assertThatThrownBy(() -> call(agent, "list", arguments("path", "/project")))
          .hasMessageContaining("EACCES");
      assertThatThrownBy(() -> call(agent, "promote", arguments("path", ".")))
          .hasMessageContaining("ask its owner");

      ByteArrayOutputStream tools = new ByteArrayOutputStream();
      var request = Map.of("jsonrpc", "2.0", "id", 1, "method", "tools/list");
      StdioTransport.serve(agent, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), tools);
      assertThat(JSON.readTree(tools.toByteArray()).at("/result/tools"))
          .map(tool -> tool.get("name").asText())
          .containsExactlyInAnyOrderElementsOf(results.keySet());
    }
    assertThat(results.get("diff").findValuesAsText("path"))
        .containsExactly("docs", "src/a.py", "src/b.py");
    assertThat(results.get("search").findValuesAsText("path")).containsExactly("src/b.py");
    assertThat(results.get("read").get("content").asText()).isEqualTo("one,two\n");
    assertThat(results.get("status").get("problems")).isEmpty();
  }

  @Test
  void searchSkipsIgnoredFilesAndDotGitUnlessAsked(@TempDir Path scratch) throws Exception {
    GitMirror git = new GitMirror(client, scratch);
    git.sh(
        "work/git",
        "git init -q; commit .gitignore '*.log\nmodules/'; commit src/.gitignore '!kept.log'");
    git.upload("work/git");
    for (String file : List.of(".git/x.log", "src/a.log", "src/kept.log", "src/modules/m/b.log")) {
      create("git/" + file, "");
    }
    assertThat(search("git", "*.log")).containsExactly("src/kept.log");
    assertThat(search("git/src", "*.log")).containsExactly("kept.log");
    assertThat(search("git/src/modules", "*.log")).containsExactly("m/b.log");
    assertThat(search("git/src/a.log", "*.log")).containsExactly("");
    ObjectNode all = arguments("path", "git", "name", "*.log").put("include_ignored", true);
    assertThat(call("search", all).get("entries")).hasSize(4);
  }

  private static JsonNode readLines(String path, int line, int lines) throws IOException {
    return call("read", arguments("path", path).put("line", line).put("lines", lines));
  }

  @Test
  void readReturnsTheLinesThatSearchNumbers() throws IOException {
    create("numbered", "a\r\nb\rc\n" + "é".repeat(9000) + "\nlast");
    JsonNode hit = call("search", arguments("path", "numbered", "text", "c"));
    JsonNode third = readLines("numbered", hit.at("/entries/0/line").asInt(), 1);
    assertThat(third.get("content").asText() + third.get("next_line")).isEqualTo("c\n4");
    assertThat(readLines("numbered", 1, 2).get("content").asText()).isEqualTo("a\r\nb\r");
    assertThat(readLines("numbered", 5, 9).get("content").asText()).isEqualTo("last");
    assertThatThrownBy(() -> readLines("numbered", 6, 1)).hasMessageContaining("the file has 5");

    StringBuilder fourth = new StringBuilder();
    ObjectNode next = arguments("path", "numbered", "cursor", "").put("line", 4).put("lines", 1);
    do {
      JsonNode part = call("read", next);
      fourth.append(part.get("content").asText());
      next.put("cursor", part.path("next_cursor").asText());
    } while (!next.get("cursor").asText().isEmpty());
    assertThat(fourth.toString()).isEqualTo("é".repeat(9000) + "\n");
  }

  @Test
  void linesAreCountedOnlyInTheFirst64MiB() throws IOException {
    create("sparse", "");
    client.truncate("/work/sparse", 64 << 20);
    assertThatThrownBy(() -> readLines("sparse", 2, 1)).hasMessageContaining("the file has 1");
    client.truncate("/work/sparse", (64 << 20) + 1);
    assertThatThrownBy(() -> readLines("sparse", 2, 1)).hasMessageContaining("use offset");
  }

  @Tag("long")
  @Tag("integration")
  @Test
  void workspaceTooLargeForAVersionIsReviewedPromotedRestoredAndDiscarded() throws IOException {
    for (int i = 0; i < 100; i++) {
      create("large/modules/" + i, "");
    }
    for (int i = 0; i < 10; i++) {
      call("clone", arguments("source", "large/modules", "target", "twin"));
      call("move", arguments("source", "twin", "target", "large/modules/more" + i));
    }
    assertThatThrownBy(() -> new Workspaces(client).version("/work/large"))
        .hasMessageContaining("100000");
    call("snapshot", arguments("action", "create", "path", "large", "name", "start"));
    call("clone", arguments("source", "large", "target", "task"));
    create("task/new", "new");
    assertThat(cluster.run("diff", "/work/task").lines()).containsExactly("A new");
    apply("promote", "path", "task");
    assertThat(text("/work/large/new")).isEqualTo("new");

    ObjectNode restore = arguments("action", "restore", "path", "large", "name", "start");
    ObjectNode stale = plan("snapshot", restore.deepCopy());
    client.truncate("/work/large/modules/more9/0", 1);
    assertThatThrownBy(() -> call("snapshot", stale)).hasMessageContaining("ESTALE");
    call("snapshot", plan("snapshot", restore));
    assertThat(client.readdir("/work/large")).hasSize(1);

    call("clone", arguments("source", "large", "target", "task"));
    apply("discard", "path", "task");
    assertThat(new WholeFiles(client).find("/work/task")).isEmpty();
  }

  @Test
  void longListingIsPagedWithinTheLimitOfHosts() throws IOException {
    for (int i = 0; i < 60; i++) {
      client.mkdirs("/work/wide/" + "n".repeat(250) + i);
    }
    for (String tool : List.of("list", "search")) {
      int entries = 0;
      String cursor = "";
      do {
        JsonNode page = call(tool, arguments("path", "wide", "cursor", cursor).put("limit", 1000));
        entries += page.path("entries").size();
        cursor = page.path("next_cursor").asText();
      } while (!cursor.isEmpty());
      assertThat(entries).as(tool).isEqualTo(60);
    }
  }

  @Test
  void writeInPlaceByAnotherClientMakesAPlanStale() throws IOException {
    create("stale", "old");
    ObjectNode plan = plan("delete", arguments("path", "stale"));
    TestCluster.write(client, "/work/stale", "new".getBytes(UTF_8));
    assertThatThrownBy(() -> call("delete", plan)).hasMessageContaining("ESTALE");
    assertThat(text("/work/stale")).isEqualTo("new");
  }

  @Test
  void writeThroughALinkSnapshotsTheTargetAndKeepsItsMode() throws IOException {
    client.mkdirs("/work/elsewhere");
    new WholeFiles(client)
        .publish("/work/elsewhere/f", "old".getBytes(UTF_8), 0700, Map.of(), WholeFiles.NOTHING);
    client.symlink("../work/elsewhere/f", "/work/link");
    assertThat(text(apply("write", "path", "link", "content", "new") + "/elsewhere/f"))
        .isEqualTo("old");
    apply("delete", "path", "link");
    assertThat(text("/work/elsewhere/f")).isEqualTo("new");
    assertThat(client.stat("/work/elsewhere/f").mode()).isEqualTo(0700);
    client.symlink("link", "/work/link");
    assertThatThrownBy(() -> call("read", arguments("path", "link"))).hasMessageContaining("ELOOP");
  }

  @Test
  void editInAFullQuotaKeepsExtendedAttributes() throws IOException {
    create("full/f", "old");
    client.xattrs("/work/full/f").set("user.note", "kept".getBytes(UTF_8));
    new Quotas(client).setForDirectory("/work/full", 3, Quotas.UNLIMITED);
    apply("edit", "path", "full/f", "old_text", "old", "new_text", "new");
    assertThat(text("/work/full/f")).isEqualTo("new");
    assertThat(client.xattrs("/work/full/f").get("user.note")).isEqualTo("kept".getBytes(UTF_8));
  }

  @Test
  void textThatGrowsWhenEscapedIsReadInBoundedParts() throws IOException {
    String content = "\1\"😀".repeat(12_000);
    create("escaped", content);
    StringBuilder all = new StringBuilder();
    String cursor = "";
    do {
      JsonNode part = call("read", arguments("path", "escaped", "cursor", cursor));
      all.append(part.path("content").asText());
      cursor = part.path("next_cursor").asText();
    } while (!cursor.isEmpty());
    assertThat(all.toString()).isEqualTo(content);
  }
}
