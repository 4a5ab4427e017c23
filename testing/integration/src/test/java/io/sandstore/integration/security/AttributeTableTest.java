package io.sandstore.integration.security;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.s3.S3Door;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.s3.Gateway;
import io.sandstore.wire.Account;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/**
 * Runs each row of the manual's attribute tables through its client, on both metadata engines. An
 * operation takes {@code src/x} to {@code dst/x}, which differ in every attribute.
 */
@Tag("long")
@Tag("integration")
class AttributeTableTest {
  private static final Path PAGE = Path.of("../../docs/reference/attributes.md");
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String MARK = "user.sandstore.cache";
  private static final String TAGS = "user.s3.tags";

  /** The number serves as uid, gid, time in days, quota and lifetime in the cache. */
  private record Side(String name, int number, int mode, String pin, int links) {
    long mtimeMs() {
      return Duration.ofDays(number).toMillis();
    }

    String ttl() {
      return "ttl=" + number + "000000000";
    }
  }

  private static final Side SOURCE = new Side("source", 11, 0755, "off", 2);
  private static final Side OLD = new Side("old", 22, 0705, "pin", 3);

  @TempDir Path local;
  private TestCluster cluster;
  private SandstoreClient client;
  private S3Client s3;
  private McpService mcp;

  private int runs;
  private String bucket;
  private String src;
  private String dst;
  private boolean directories;
  private boolean pinned;

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void everyClientDoesWhatTheManualSays(String profile) throws Exception {
    Duration hour = Duration.ofHours(1);
    try (var _ =
            cluster =
                new TestCluster(local.resolve("cluster"), Map.of("SANDSTORE_PROFILE", profile));
        var _ = client = cluster.client();
        Gateway gateway =
            Gateway.start(
                client,
                S3Door.keys(),
                new Gateway.Options("127.0.0.1:0", "/", S3Door.DOMAIN, 512, hour));
        var _ = s3 = S3Door.sdk(gateway, S3Door.KEY, S3Door.SECRET);
        var _ =
            mcp =
                new McpService(
                    new McpService.Options("1", "/", true, hour, hour),
                    cluster::client,
                    () -> {})) {
      TestCluster.await(
          () ->
              client.status().getNodesList().stream()
                  .allMatch(
                      node ->
                          node.getStatus().getFeatureLevel() == FeatureLevel.newest().number()));
      SoftAssertions cells = new SoftAssertions();
      checkTable("Files", cells);
      checkTable("Directories", cells);
      cells.assertAll();
      checkWidening();
      checkReview();
    }
  }

  private void checkTable(String heading, SoftAssertions cells) throws Exception {
    List<List<String>> rows =
        Files.readAllLines(PAGE).stream()
            .dropWhile(line -> !line.equals("## " + heading))
            .skip(2)
            .takeWhile(line -> line.startsWith("|"))
            .map(
                line ->
                    List.of(line.substring(2, line.length() - 2).replace("`", "").split(" \\| ")))
            .toList();
    assertThat(rows).hasSizeGreaterThan(10);
    directories = heading.equals("Directories");
    for (List<String> row : rows.subList(2, rows.size())) {
      for (String skipped : List.of("Pin", "Eviction mark")) { // A file has one or the other.
        pinned = !skipped.equals("Pin");
        prepare();
        perform(row.getFirst());
        for (int i = 1; i < row.size(); i++) {
          String column = rows.getFirst().get(i);
          if (!column.equals(skipped)) {
            String found = has(column, SOURCE) ? "source" : has(column, OLD) ? "old" : "new";
            if (row.get(i).equals("both")
                && (client.stat(dst + "/x").mode() & ~(SOURCE.mode & OLD.mode)) == 0) {
              found = "both";
            }
            cells
                .assertThat(found)
                .as("%s, %s: %s", heading, row.getFirst(), column)
                .isEqualTo(row.get(i));
          }
        }
      }
    }
  }

  private void checkWidening() throws Exception {
    directories = false;
    prepare();
    client.setattr(dst + "/x", AttributeChange.NONE.withMode(0664));
    run("cp", "-q", "--as", "33:33", src + "/x", dst + "/x");
    assertThat(client.stat(dst + "/x"))
        .extracting(FileStat::gid, FileStat::mode)
        .containsExactly(33, 0644);
  }

  private void checkReview() throws IOException {
    String clone = dst + "-clone";
    run("clone", dst, clone);
    client.xattrs(clone + "/x").set(MARK, new byte[0]);
    assertThat(run("diff", "-v", clone)).isEqualTo("P x\n    xattr:" + MARK + "\n");
    assertThat(run("diff", "--json", clone)).contains(MARK);
    assertThat(call("promote", Map.of("path", clone)).toString()).contains(MARK);
    run("promote", "--force", clone);
    assertThat(run("snapshot", "list", dst)).contains("before-promote-");
  }

  private void prepare() throws IOException {
    bucket = "run-" + ++runs;
    src = "/" + bucket + "/src";
    dst = "/" + bucket + "/dst";
    for (String directory : List.of("/" + bucket, src, dst)) {
      client.mkdir(directory, 0777);
    }
    fill(src, SOURCE);
    fill(dst, OLD);
    if (directories) {
      bind(src + "/x", SOURCE);
      bind(dst + "/x", OLD);
    }
  }

  private void fill(String parent, Side side) throws IOException {
    String path = parent + "/x";
    if (directories) {
      client.mkdirs(path);
    } else {
      for (var entry : client.readdir(parent)) {
        client.unlink(parent + "/" + entry.name());
      }
      new WholeFiles(client)
          .publish(path, side.name.getBytes(UTF_8), 0600, Map.of(), WholeFiles.NOTHING);
      for (int i = 1; i < side.links; i++) {
        client.link(path, path + i);
      }
    }
    client.setattr(
        path,
        AttributeChange.NONE
            .withOwner(side.number, side.number)
            .withMode(side.mode)
            .withMtime(side.mtimeMs()));
    for (String name : List.of("user.a", "trusted.a", TAGS)) {
      client.xattrs(path).set(name, ("side: " + side.name).getBytes(UTF_8));
    }
    client.xattrs(path).set(MARK, (pinned ? side.pin : side.ttl()).getBytes(UTF_8));
  }

  private void bind(String path, Side side) throws IOException {
    new Quotas(client).setForDirectory(path, side.number, 0);
    new AccountBook(client)
        .addUser(
            side.name,
            Account.User.newBuilder()
                .setRole("user")
                .addTrees(
                    Account.Grant.newBuilder()
                        .setPath(path)
                        .setDirectory(client.stat(path).inode())));
  }

  private boolean has(String column, Side side) throws IOException {
    FileStat stat = client.stat(dst + "/x");
    return switch (column) {
      case "Owner, group" -> stat.uid() == side.number && stat.gid() == side.number;
      case "Mode" -> stat.mode() == side.mode;
      case "mtime" -> stat.mtimeMs() == side.mtimeMs();
      case "Hard links" -> stat.links() == side.links;
      case "user.*", "trusted.*" -> xattr(column.replace('*', 'a')).contains(side.name);
      case "S3 tags" -> xattr(TAGS).contains(side.name);
      case "Pin" -> xattr(MARK).equals(side.pin);
      case "Eviction mark" -> xattr(MARK).equals(side.ttl());
      case "Quota" ->
          new Quotas(client)
              .at(dst + "/x").stream().anyMatch(quota -> quota.bytesMax() == side.number);
      case "Grants" ->
          new AccountBook(client)
                  .find(Account.KindCase.USER, side.name)
                  .orElseThrow()
                  .getUser()
                  .getTrees(0)
                  .getDirectory()
              == stat.inode();
      default -> throw new AssertionError("no check for column " + column);
    };
  }

  private String xattr(String name) throws IOException {
    ExtendedAttributes xattrs = client.xattrs(dst + "/x");
    return xattrs.list().contains(name) ? new String(xattrs.get(name), UTF_8) : "";
  }

  private void perform(String operation) throws IOException {
    String caller = operation.endsWith("by a user") ? "33:33" : "0:0";
    String from = src + "/x";
    String to = dst + "/x";
    switch (operation.replace(" by a user", "")) {
      case "Write in place" -> TestCluster.write(client, to, new byte[9]);
      case "mv" -> run("mv", from, dst);
      case "MCP move" -> apply("move", Map.of("source", from, "target", to));
      case "MCP write" -> apply("write", Map.of("path", to, "content", "new"));
      case "MCP edit" -> apply("edit", Map.of("path", to, "old_text", "old", "new_text", "new"));
      case "S3 PutObject" ->
          s3.putObject(put -> put.bucket(bucket).key("dst/x"), RequestBody.fromString("new"));
      case "S3 CopyObject" ->
          s3.copyObject(
              copy ->
                  copy.sourceBucket(bucket)
                      .sourceKey("src/x")
                      .destinationBucket(bucket)
                      .destinationKey("dst/x"));
      case "S3 multipart upload" -> uploadInParts();
      case "put" -> run("put", "-q", download() + "/x", dst);
      case "put --resume" -> run("put", "-q", "--resume", download() + "/x", dst);
      case "sync" -> run("sync", "-q", download(), "sand:" + dst);
      case "cp" -> run("cp", "-qr", from, dst);
      case "cp -p" -> run("cp", "-qrp", from, dst);
      case "Backup restore --overwrite" -> {
        run("backup", src, local.resolve(bucket).toString());
        run("restore", "--overwrite", local.resolve(bucket).toString(), dst);
      }
      case "clone" -> {
        client.rename(dst, dst + "-before");
        run("clone", "--as", caller, src, dst);
      }
      case "snapshot restore", "snapshot restore after a rename" -> {
        fill(dst, SOURCE);
        run("snapshot", "create", dst, "s");
        fill(dst, OLD);
        if (operation.endsWith("rename")) {
          client.rename(to, to + "-renamed");
        }
        run("snapshot", "restore", "--as", caller, dst, "s");
      }
      case "promote", "promote of a user's clone" -> {
        run("clone", "--as", operation.contains("user") ? "33:33" : "0:0", dst, dst + "-clone");
        fill(dst + "-clone", SOURCE);
        run("promote", "--as", caller, dst + "-clone");
      }
      default -> throw new AssertionError("no test for row " + operation);
    }
  }

  private String download() {
    String path = local.resolve(bucket).toString();
    run("get", "-q", src, path);
    return path;
  }

  private void uploadInParts() {
    String id = s3.createMultipartUpload(start -> start.bucket(bucket).key("dst/x")).uploadId();
    String tag =
        s3.uploadPart(
                part -> part.bucket(bucket).key("dst/x").uploadId(id).partNumber(1),
                RequestBody.fromString("new"))
            .eTag();
    CompletedPart part = CompletedPart.builder().partNumber(1).eTag(tag).build();
    s3.completeMultipartUpload(
        end ->
            end.bucket(bucket).key("dst/x").uploadId(id).multipartUpload(all -> all.parts(part)));
  }

  private String run(String... arguments) {
    TestCluster.Run run = cluster.run(arguments);
    assertThat(run.code()).as("%s: %s", List.of(arguments), run.err()).isZero();
    return run.out();
  }

  private void apply(String tool, Map<String, String> arguments) throws IOException {
    Map<String, String> confirmed = new HashMap<>(arguments);
    confirmed.put("token", call(tool, arguments).required("token").asText());
    call(tool, confirmed);
  }

  private JsonNode call(String tool, Map<String, String> arguments) throws IOException {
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
}
