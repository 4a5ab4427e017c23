package io.sandstore.integration.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.Workspaces;
import io.sandstore.integration.TestCluster;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The MCP tools on real nodes. The suite {@code mcp} adds the official client and a confined user.
 */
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
                .allMatch(node -> node.getStatus().getFeatureLevel() >= 11));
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
    StdioTransport.serve(
        service, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), output);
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
    assertThat(warned).isTrue();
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
    client.mkdirs("/work");
    client.mkdirs("/elsewhere");
    new WholeFiles(client)
        .publish("/elsewhere/f", "old".getBytes(UTF_8), 0700, Map.of(), WholeFiles.NOTHING);
    client.symlink("../elsewhere/f", "/work/link");
    assertThat(text(apply("write", "path", "link", "content", "new") + "/f")).isEqualTo("old");
    apply("delete", "path", "link");
    assertThat(text("/elsewhere/f")).isEqualTo("new");
    assertThat(client.stat("/elsewhere/f").mode()).isEqualTo(0700);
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
