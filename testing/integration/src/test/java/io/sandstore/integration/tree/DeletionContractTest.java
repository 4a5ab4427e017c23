package io.sandstore.integration.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.cli.internal.console.UiCommand;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.console.ConsoleServer;
import io.sandstore.console.GatewayKeys;
import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.csi.CsiPlugin;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import io.sandstore.s3.AccessKeys;
import io.sandstore.wire.csi.Reference;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Every front end deletes a tree by the same rules. Each tree is at the path of a CSI volume. */
@Tag("slow")
@EnabledOnOs(OS.LINUX)
class DeletionContractTest {
  private static final String PARENT = "/.csi/volumes";
  private static final String TRASH = "/.csi/trash";
  private static final Duration DAY = Duration.ofDays(1);
  private static final ObjectMapper JSON = new ObjectMapper();

  enum FrontEnd {
    CLI,
    CONSOLE,
    MCP,
    CSI
  }

  @TempDir(factory = ShortTempDir.class)
  static Path directory;

  private static TestCluster cluster;
  private static SandstoreClient client;
  private static Snapshots snapshots;
  private static ConsoleServer console;
  private static McpService mcp;
  private static CsiPlugin csi;
  private static int trees;

  private final String name = "tree" + trees++;
  private final String tree = PARENT + "/" + name;

  @BeforeAll
  static void start() throws Exception {
    cluster = new TestCluster(directory.resolve("cluster"), Map.of());
    client = cluster.client();
    snapshots = new Snapshots(client);
    GatewayKeys keys =
        () -> AccessKeys.parse(List.of("gateway 4fJq9ZrT2mWx7KdB8vLp3NcY6hGs"), "the test");
    console = UiCommand.serve(client, new ConsoleServer.Options("lab", "/buckets", keys, 0));
    mcp =
        new McpService(new McpService.Options("1", "/", true, DAY, DAY), cluster::client, () -> {});
    csi = new CsiPlugin(cluster, directory);
  }

  @AfterAll
  static void stop() throws Exception {
    try (var _ = cluster;
        var _ = csi;
        var _ = mcp;
        var _ = client) {
      console.close();
    }
  }

  @BeforeEach
  void createTree() throws IOException {
    client.mkdirs(tree + "/z");
    write("/a");
    write("/z/b");
  }

  @AfterEach
  void deleteSnapshotsOfParent() throws IOException {
    new Schedules(client).purge(client.openDirectory(PARENT));
    for (Snapshots.Snapshot snapshot : snapshots.list(PARENT)) {
      snapshots.delete(PARENT, snapshot.name());
    }
  }

  @ParameterizedTest
  @EnumSource
  void treeIsSavedAloneAndWhatItLinksToStays(FrontEnd front) throws Exception {
    client.mkdirs("/" + name);
    client.link(tree + "/a", "/" + name + "/a");
    client.symlink("/" + name, tree + "/link");
    delete(front);
    assertThat(client.stat("/" + name + "/a").links()).isOne();
    assertSaved("/z/b", front);
  }

  @ParameterizedTest
  @EnumSource
  void namedSnapshotRejectsTheDeleteBeforeAnythingGoes(FrontEnd front) throws Exception {
    snapshots.create(tree + "/z", "monday");
    Throwable failure = catchThrowable(() -> delete(front));
    assertThat(client.readdir(tree)).hasSize(2);
    assertThat(client.readdir(tree + "/z")).hasSize(1);
    assertThat(failure).hasMessageContaining("snapshots");
  }

  @ParameterizedTest
  @EnumSource
  void automaticSnapshotsDoNotPreventTheDelete(FrontEnd front) throws Exception {
    Workspaces workspaces = new Workspaces(client);
    workspaces.clone(tree + "/z", "/" + name);
    assertThat(workspaces.forcePromote("/" + name, tree + "/z", Optional.empty())).isPresent();
    delete(front);
  }

  @ParameterizedTest
  @EnumSource
  void scheduleAboveSavesTheLatestState(FrontEnd front) throws Exception {
    assertSavedWithScheduleAt(PARENT, front);
  }

  @ParameterizedTest
  @EnumSource
  void scheduleInsideEndsAndTheLatestStateIsSaved(FrontEnd front) throws Exception {
    assertSavedWithScheduleAt(tree + "/z", front);
    assertThat(new Schedules(client).list()).noneMatch(each -> each.path().equals(tree + "/z"));
  }

  private void assertSavedWithScheduleAt(String scheduled, FrontEnd front) throws Exception {
    new Schedules(client).set(scheduled, DAY, DAY.multipliedBy(3));
    write("/z/late");
    delete(front);
    assertSaved("/z/late", front);
  }

  /** The CSI driver first moves a volume out of the way. */
  private void assertSaved(String file, FrontEnd front) throws Exception {
    String holder = front == FrontEnd.CSI ? TRASH : PARENT;
    Snapshots.Details saved = snapshots.details(holder).getLast();
    assertThat(saved.removedPath()).isNotEmpty();
    assertThat(client.readAll(Snapshots.path(holder, saved.name()) + file)).hasSize(3);
    assertThat(saved.expires()).contains(saved.created().plus(DAY.multipliedBy(7)));
  }

  private void write(String path) throws IOException {
    TestCluster.write(client, tree + path, new byte[3]);
  }

  private void delete(FrontEnd front) throws Exception {
    switch (front) {
      case CLI -> {
        TestCluster.Run run = cluster.run("rm", "-r", tree);
        require(run.code() == 0, run.err());
      }
      case CONSOLE -> deleteInConsole();
      case MCP -> {
        ObjectNode arguments = JSON.createObjectNode().put("path", tree).put("recursive", true);
        callDeleteTool(arguments.set("token", callDeleteTool(arguments).required("token")));
      }
      case CSI ->
          csi.call("Controller/DeleteVolume", Reference.newBuilder().setId(name), CsiPlugin.EMPTY);
    }
    assertThat(client.readdir(PARENT)).noneMatch(entry -> entry.name().equals(name));
  }

  private void deleteInConsole() throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create(console.origin() + "/api/files/delete?recursive=true&path=" + tree))
            .header("Authorization", "Bearer " + console.token())
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    try (HttpClient http = HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).build()) {
      HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
      require(response.statusCode() == 200, response.body());
    }
  }

  private static JsonNode callDeleteTool(ObjectNode arguments) throws IOException {
    ObjectNode request =
        JSON.createObjectNode().put("jsonrpc", "2.0").put("id", 1).put("method", "tools/call");
    request.putObject("params").put("name", "delete").set("arguments", arguments);
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    StdioTransport.serve(mcp, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), output);
    JsonNode result = JSON.readTree(output.toByteArray()).path("result");
    require(!result.path("isError").asBoolean(true), result.toString());
    return JSON.readTree(result.at("/content/0/text").asText());
  }

  private static void require(boolean succeeded, String message) throws IOException {
    if (!succeeded) {
      throw new IOException(message);
    }
  }
}
