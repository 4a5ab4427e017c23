package io.sandstore.integration.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.ChangeFeed;
import io.sandstore.client.FileChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.integration.TestCluster;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The front ends list and change a tree with few requests, and write without temporary names. */
@Tag("slow")
class TreeFrontEndsTest {
  private static final int DIRECTORIES = 300;
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  private static TestCluster cluster;
  private static SandstoreClient client;
  private static ConsoleApi console;
  private static McpService mcp;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    cluster = new TestCluster(directory, Map.of(), true);
    client = cluster.client();
    TestCluster.await(
        () ->
            client.status().getNodesList().stream()
                .allMatch(node -> node.getStatus().getFeatureLevel() >= ClusterLevel.FLOOR));
    TestCluster.await(() -> client.parts().level().includesNow(ClusterLevel.FLOOR));
    console = new ConsoleApi(ConsoleCluster.serve(client));
    Duration hour = Duration.ofHours(1);
    mcp =
        new McpService(
            new McpService.Options("1", "/", true, hour, hour), cluster::client, () -> {});
  }

  @AfterAll
  static void stop() throws Exception {
    try (var _ = cluster;
        var _ = client;
        var _ = mcp) {
      console.server().close();
    }
  }

  /** Creates NNN/file and NNN/hollow/empty/ for each number, and returns the files. */
  private static List<String> createTree(String top) throws IOException {
    client.mkdirs(top);
    StepBatch directories = new StepBatch(client.parts());
    StepBatch.Target root = StepBatch.existing(client.stat(top).inode());
    BatchWriter files = new BatchWriter(client);
    List<String> paths = new ArrayList<>();
    for (int i = 100; i < 100 + DIRECTORIES; i++) {
      StepBatch.Target parent = root;
      for (String name : List.of("" + i, "hollow", "empty")) {
        parent = directories.mkdir(parent, name, 0755, StepBatch.orFail(name));
      }
      paths.add(top + "/" + i + "/file");
      files.add(NewFile.of(paths.getLast(), ("line " + i + "\nline end\n").getBytes(UTF_8)));
    }
    directories.flush();
    files.commit();
    return paths;
  }

  private static long requests() throws Exception {
    long count = 0;
    for (String node : cluster.nodes.names()) {
      URI metrics = URI.create(cluster.nodes.dashboard(node)).resolve("/metrics");
      count +=
          HTTP.send(HttpRequest.newBuilder(metrics).build(), HttpResponse.BodyHandlers.ofLines())
              .body()
              .filter(
                  line ->
                      line.startsWith("sandstore_request_duration_seconds_count")
                          && line.contains("origin=\"client\""))
              .mapToLong(line -> Long.parseLong(line.substring(line.lastIndexOf(' ') + 1)))
              .sum();
    }
    return count;
  }

  /** The limit leaves room for sessions and redirects; a request per directory would be 900. */
  private static <T> T withFewRequests(Callable<T> call) throws Exception {
    long before = requests();
    T result = call.call();
    assertThat(requests() - before).isBetween(1L, 20L);
    return result;
  }

  private static List<String> run(String command) throws Exception {
    TestCluster.Run run = withFewRequests(() -> cluster.run(command.split(" ")));
    assertThat(run.code()).as(run.err()).isZero();
    return run.lines();
  }

  private static JsonNode call(String tool, Map<String, Object> arguments) throws IOException {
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
    StdioTransport.serve(mcp, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), output);
    JsonNode response = JSON.readTree(output.toByteArray());
    assertThat(response.at("/result/isError").asBoolean(true)).as("%s", response).isFalse();
    return JSON.readTree(response.at("/result/content/0/text").asText());
  }

  @Test
  void listingsTakeFewRequests() throws Exception {
    List<String> files = createTree("/list");
    assertThat(run("find /list -type f")).isEqualTo(files);
    assertThat(run("find /list -empty -maxdepth 3"))
        .hasSize(DIRECTORIES)
        .allMatch(path -> path.endsWith("/empty"));
    assertThat(run("find /list -empty -maxdepth 2")).isEmpty();
    assertThat(run("du -s /list")).containsExactly("5400       /list");
    assertThat(withFewRequests(() -> console.get("space/usage?path=/list")).get("bytes").asLong())
        .isEqualTo(5400);
    assertThat(
            withFewRequests(() -> console.get("files/search?path=/list&text=399"))
                .findValuesAsText("path"))
        .containsExactly("/list/399");
    assertThat(cluster.run("ls", "/list/*/f*").lines()).isEqualTo(files);
  }

  @Test
  void firstBackupTakesNoRequestPerDirectory(@TempDir Path repository) throws Exception {
    createTree("/saved");
    long before = requests();
    TestCluster.Run run = cluster.run("backup", "/saved", repository.toString());
    assertThat(run.code()).as(run.err()).isZero();
    assertThat(requests() - before).isLessThan(50);
  }

  private static String runOn(Path place, boolean succeeds, String line) {
    List<String> words = new ArrayList<>(List.of(line.split(" ", -1)));
    words.replaceAll(word -> word.equals("PLACE") ? place.toString() : word);
    TestCluster.Run run = cluster.run(words.toArray(String[]::new));
    assertThat(run.code() == 0).as("%s: %s", line, run).isEqualTo(succeeds);
    return succeeds ? run.out() : run.err();
  }

  @Test
  void backupsArePrunedListedAndRestoredByPath(@TempDir Path place) throws Exception {
    client.mkdirs("/nightly");
    runOn(place, true, "backup /nightly PLACE");
    runOn(place, true, "backup /nightly PLACE");
    Map.of(
            "backup --keep-last=1 /nightly PLACE", "need --prune",
            "backup --prune --keep-last=-1 PLACE", "negative",
            "backup --prune --keep-within=6m PLACE", "hours or days",
            "backup --prune --keep-last=1 --forget=2 PLACE", "full name",
            "backup --prune --dry-run /nightly PLACE", "one argument",
            "backup --ls --prune PLACE", "exclude each other",
            "backup --ls --path=missing PLACE", "not in this backup",
            "restore --path=../nightly PLACE /one", "not in this backup",
            "restore --path=/ PLACE /one", "names no entry",
            "restore --path=a --accounts PLACE /one", "exclude each other")
        .forEach((line, error) -> assertThat(runOn(place, false, line)).contains(error));
    assertThat(runOn(place, true, "backup --prune --keep-last=1 --dry-run PLACE"))
        .contains("would remove 1 of 2 backups");
    assertThat(runOn(place, true, "backup --list PLACE")).hasLineCount(2);

    // Like a full repository, this one cannot store a pack.
    Path broken = Files.createSymbolicLink(place.resolve("packs"), place.resolve("missing"));
    TestCluster.write(client, "/nightly/a", new byte[] {7});
    String nightly = "backup --prune --keep-last=1 /nightly PLACE";
    runOn(place, false, nightly);
    assertThat(runOn(place, true, "backup --list PLACE")).hasLineCount(1);
    Files.delete(broken);
    assertThat(runOn(place, true, nightly)).contains("removed 1 of 2 backups");
    assertThat(runOn(place, true, "backup --ls PLACE")).endsWith(" /a\n");
    runOn(place, true, "restore --path=a PLACE /one");
    assertThat(client.readAll("/one/a")).containsExactly(7);
  }

  @Test
  void textSearchReadsInBatchesAndItsPagesHaveEachLineOnce() throws Exception {
    List<String> files = createTree("/text");
    TestCluster.write(client, "/text/200/binary", new byte[1]);
    TestCluster.write(client, "/text/200/big", "x".repeat((4 << 20) + 1).getBytes(UTF_8));
    Map<String, Object> arguments = new HashMap<>(Map.of("path", "/text", "text", "399"));
    assertThat(withFewRequests(() -> call("search", arguments)).findValuesAsText("path"))
        .containsExactly("399/file");

    arguments.putAll(Map.of("text", "line", "limit", 99));
    List<String> hits = new ArrayList<>();
    int skipped = 0;
    JsonNode page;
    do {
      page = call("search", arguments);
      page.get("entries")
          .forEach(hit -> hits.add("/text/" + hit.get("path").asText() + hit.get("line")));
      skipped += page.get("skipped").asInt();
      arguments.put("cursor", page.path("next_cursor"));
    } while (page.has("next_cursor"));
    assertThat(hits)
        .isEqualTo(files.stream().flatMap(file -> Stream.of(file + 1, file + 2)).toList());
    assertThat(skipped).isEqualTo(2);
  }

  @Test
  void changesTakeFewRequests() throws Exception {
    List<String> files = createTree("/change");
    run("chown -R 7:8 /change");
    run("chmod --as 7:8 -R a-rx /change");
    assertThat(client.stat(files.getLast()))
        .extracting(FileStat::uid, FileStat::gid, FileStat::mode)
        .containsExactly(7, 8, 0200);
    run("find /change -empty -delete");
    assertThat(run("find /change -mindepth 2")).isEqualTo(files);
    run("find /change -delete");
    assertThat(run("find / -maxdepth 1")).doesNotContain("/change");
  }

  @Test
  void chmodFailsInADirectoryThatCannotBeSearched() throws Exception {
    client.mkdirs("/closed");
    TestCluster.write(client, "/closed/file", new byte[1]);
    run("chown -R 7:8 /closed");
    run("chmod -R 644 /closed");
    assertThat(cluster.run("chmod", "--as", "7:8", "-R", "g+w", "/closed").err())
        .contains("EACCES", "/closed/file");
    assertThat(client.stat("/closed/file").mode()).isEqualTo(0644);
  }

  @Test
  void undeleteReportsConcurrentCopiesInOrder() throws Exception {
    List<String> files = createTree("/undo").subList(0, 40);
    run("snapshot create /undo before");
    for (String file : files) {
      client.unlink(file);
    }
    assertThat(cluster.run("undelete", "/undo").out()).containsSubsequence(files);
    assertThat(run("du -s /undo")).containsExactly("5400       /undo");
  }

  @Test
  void writersAddOnlyTheFinalName() throws Exception {
    client.mkdirs("/write");
    ChangeFeed changes = client.watch("/write", false);
    withFewRequests(
        () -> console.send("POST", "files/upload?path=/write/console", new byte[200_000]));
    withFewRequests(
        () -> call("write", Map.of("path", "/write/mcp", "content", "x".repeat(200_000))));
    try (FileSystem nio =
        FileSystems.newFileSystem(URI.create("sand://" + cluster.nodes.seeds() + "/"), Map.of())) {
      withFewRequests(
          () ->
              Files.copy(
                  nio.getPath("/write/mcp"),
                  nio.getPath("/write/nio"),
                  StandardCopyOption.COPY_ATTRIBUTES));
    }
    assertThat(changes.next(Duration.ZERO))
        .filteredOn(change -> change.kind() == FileChange.Kind.ADDED)
        .extracting(FileChange::path)
        .containsExactly("console", "mcp", "nio");
  }
}
