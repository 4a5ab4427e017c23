package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.Snapshots;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Gateway;
import io.sandstore.wire.Account;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Writer;
import java.net.URI;
import java.net.URLConnection;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Events, MinIO's other extensions, and the headers of downloads. */
@Timeout(120)
class MinioProtocolTest {

  private static final String ALL = "events=s3:ObjectRemoved:*&events=s3:ObjectCreated:*";

  @TempDir static Path directory;

  private static S3Door door;

  @BeforeAll
  static void start() throws Exception {
    door = new S3Door(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    if (door != null) {
      door.close();
    }
  }

  private static S3Raw ask(String method, String target) {
    return new S3Raw(door.gateway.port(), method, target);
  }

  private static void put(String path) throws Exception {
    assertThat(ask("PUT", path).body("abc").send()).isEqualTo("200");
  }

  private static void write(String path) throws IOException {
    try (SandFile file =
        door.client.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(10));
    }
  }

  /** An open event stream. */
  private record Listener(BufferedReader lines) implements AutoCloseable {

    static Listener open(Gateway gateway, String key, String secret, String bucket, String query)
        throws Exception {
      String date =
          DateTimeFormatter.RFC_1123_DATE_TIME.format(Instant.now().atOffset(ZoneOffset.UTC));
      String signature = Visitor.sign(secret, "GET\n\n\n" + date + "\n/" + bucket);
      URI uri = URI.create("http://127.0.0.1:%d/%s?%s".formatted(gateway.port(), bucket, query));
      URLConnection http = uri.toURL().openConnection();
      http.setRequestProperty("Date", date);
      http.setRequestProperty("Authorization", "AWS " + key + ":" + signature);
      return new Listener(new BufferedReader(new InputStreamReader(http.getInputStream(), UTF_8)));
    }

    static Listener open(String bucket, String query) throws Exception {
      return open(door.gateway, S3Door.KEY, S3Door.SECRET, bucket, query);
    }

    /** Returns the next event as "Put key size", or the reason for which the stream ends. */
    String next() throws IOException {
      while (true) {
        JsonNode line = new ObjectMapper().readTree(lines.readLine());
        JsonNode event = line.path("Records").path(0);
        if (line.has("Error")) {
          return line.get("Error").asText();
        }
        if (!event.isMissingNode()) {
          JsonNode object = event.at("/s3/object");
          String name = event.get("eventName").asText().replaceFirst(".*:", "");
          return (name + " " + object.get("key").asText() + " " + object.path("size").asText())
              .strip();
        }
      }
    }

    /** Skips the repetitions of an event. They lack the size once the object is gone. */
    String nextOther(String repeatable) throws IOException {
      String event = next();
      boolean repeats = event.equals(repeatable) || repeatable.startsWith(event + " ");
      return repeats ? nextOther(repeatable) : event;
    }

    void assertAborted() {
      assertThatThrownBy(() -> lines.transferTo(Writer.nullWriter()))
          .isInstanceOf(IOException.class);
    }

    @Override
    public void close() throws IOException {
      lines.close();
    }
  }

  @Test
  void listenerSeesObjectsFilesAndMovedTrees() throws Exception {
    door.client.mkdirs("/events/staged");
    write("/events/staged/moved");
    try (Listener listener = Listener.open("events", ALL + "&prefix=in/")) {
      put("/events/other");
      for (int i = 0; i < 2; i++) {
        put("/events/in/a/b");
        assertThat(listener.next()).isEqualTo("Put in/a/b 3");
      }
      new Snapshots(door.client).create("/events", "s");
      ask("DELETE", "/events/in/a/b").send();
      assertThat(listener.next()).isEqualTo("Delete in/a/b");
      ask("PUT", "/events/in/").body("").send();
      assertThat(listener.next()).isEqualTo("Put in/ 0");
      ask("DELETE", "/events/in/").send();
      assertThat(listener.nextOther("Put in/ 0")).isEqualTo("Delete in/");
      door.client.rename("/events/staged", "/events/in");
      assertThat(listener.next()).isEqualTo("Put in/moved 10");
      write("/events/in/file");
      assertThat(listener.next()).isEqualTo("Put in/file 10");
      door.client.rename("/events/in", "/events/out");
      assertThat(listener.next()).contains("directory in/ was moved or deleted");
      listener.assertAborted();
    }
  }

  @Test
  void objectThatMakesWayForADirectoryIsNotReportedAsRemoved() throws Exception {
    door.client.mkdirs("/aside");
    put("/aside/a");
    try (Listener listener = Listener.open("aside", "events=s3:ObjectRemoved:*")) {
      put("/aside/a/b");
      ask("DELETE", "/aside/a/b").send();
      assertThat(listener.next()).isEqualTo("Delete a/b");
      ask("DELETE", "/aside/a").send();
      assertThat(listener.next()).isEqualTo("Delete a");
    }
  }

  @Test
  void userSeesOnlyWhatItMayListUntilItsKeyIsRevoked() throws Exception {
    door.client.mkdirs("/shared");
    door.client.mkdirs("/foreign");
    door.client.setattr("/shared", AttributeChange.NONE.withMode(0755));
    door.client.mkdir("/shared/private", 0700);
    AccountBook accounts = new AccountBook(door.client);
    accounts.addUser(
        "ann",
        Account.User.newBuilder()
            .setUid(1001)
            .setGid(1001)
            .setRole("user")
            .addTrees(accounts.tree("/shared", false)));
    AccessKeys keys = AccessKeys.parse(List.of("gateway a-secret-that-is-long-enough"), "test");
    AccessKeys.Key key = keys.issue(accounts, "ann");
    Gateway.Options oneRequest = new Gateway.Options("127.0.0.1:0", "/", "", 1, Duration.ofDays(1));
    try (Gateway gateway = Gateway.start(door.client, keys, oneRequest);
        Listener listener = Listener.open(gateway, key.name(), key.secret(), "shared", ALL)) {
      assertThatThrownBy(() -> Listener.open(gateway, key.name(), key.secret(), "foreign", ALL))
          .hasMessageContaining("code: 403");
      put("/shared/private/secret");
      put("/shared/a/b/c");
      assertThat(listener.next()).isEqualTo("Put a/b/c 3");
      ask("DELETE", "/shared/a/b/c").send();
      assertThat(listener.next()).isEqualTo("Delete a/b/c");
      accounts.revoke(Account.KindCase.KEY, key.name());
      listener.assertAborted();
    }
  }

  @Test
  void drainingGatewayAbortsItsListeners() throws Exception {
    door.client.mkdirs("/drain");
    Gateway.Options options = new Gateway.Options("127.0.0.1:0", "/", "", 8, Duration.ofDays(1));
    try (Gateway gateway = Gateway.start(door.client, S3Door.keys(), options);
        Listener listener = Listener.open(gateway, S3Door.KEY, S3Door.SECRET, "drain", ALL)) {
      gateway.drain(Duration.ZERO, Duration.ofMinutes(5));
      assertThat(listener.next()).contains("shutting down");
      listener.assertAborted();
    }
  }

  @Test
  void unsupportedRequestsGetTheErrorOfTheirApi() throws Exception {
    door.client.mkdirs("/plain");
    for (String query :
        List.of("events=s3:ObjectAccessed:*", "events=s3:ObjectCreated:Copy", "future")) {
      assertThat(ask("GET", "/plain?" + query).send()).isEqualTo("501 NotImplemented");
    }
    assertThat(ask("GET", "/missing?" + ALL).send()).isEqualTo("404 NoSuchBucket");
    try (Visitor visitor = new Visitor(door.gateway.port())) {
      assertThat(visitor.status("/plain?" + ALL)).isEqualTo(403);
      long expires = Instant.now().getEpochSecond() + 600;
      String signature = URLEncoder.encode(Visitor.sign("GET\n\n\n" + expires + "\n/plain"), UTF_8);
      String listing =
          "/plain?AWSAccessKeyId=%s&Expires=%d&Signature=%s&"
              .formatted(S3Door.KEY, expires, signature);
      assertThat(visitor.status(listing)).isEqualTo(403);
      assertThat(visitor.status(listing + ALL)).isEqualTo(403);
      assertThat(visitor.status(listing + "metadata=true")).isEqualTo(403);
      assertThat(visitor.send("POST", "/", "Action=AssumeRole").body())
          .contains("<ErrorResponse ", "<Code>NotImplemented<");
      assertThat(visitor.get("/minio/admin/v3/info").body())
          .startsWith("{\"Code\":\"NotImplemented\"");
      door.client.mkdirs("/minio");
      for (String key : List.of("admin/v3/info", "health/live", "health/cluster")) {
        put("/minio/" + key);
        assertThat(ask("GET", "/minio/" + key).answer()).endsWith("abc");
      }
      assertThat(visitor.get("/minio/health/live").body()).isEqualTo("ok\n");
      assertThat(visitor.get("/minio/health/cluster").body()).isEqualTo("ok\n");
    }
  }

  @Test
  void listingWithMetadataHasTagsAndHeaders() throws Exception {
    door.client.mkdirs("/tagged");
    ask("PUT", "/tagged/a")
        .body("abc")
        .with("x-amz-tagging", "k=a%20b&l=c")
        .with("x-amz-meta-my-color", "<red>")
        .send();
    assertThat(ask("GET", "/tagged?list-type=2&metadata=true").answer())
        .contains("<UserTags>k=a%20b&amp;l=c<", "<X-Amz-Meta-My-Color>&lt;red&gt;<");
    assertThat(ask("GET", "/tagged?list-type=2").answer()).doesNotContain("User");
  }

  @Test
  void filesGetATypeByExtensionAndPagesASandbox() throws Exception {
    door.client.mkdirs("/types");
    for (String name : List.of("a.PNG", "a.html", "a.svg", "png")) {
      write("/types/" + name);
    }
    put("/types/uploaded.html");
    ask("PUT", "/types/copy.png").body("").with("x-amz-copy-source", "/types/a.PNG").send();
    String sandbox = "Content-Security-Policy: sandbox";
    for (String name : List.of("a.PNG", "copy.png")) {
      assertThat(ask("HEAD", "/types/" + name).answer()).contains("image/png", "nosniff");
    }
    assertThat(ask("GET", "/types/a.html").answer()).contains("text/html", sandbox);
    assertThat(ask("GET", "/types/a.svg").answer()).contains("image/svg+xml", sandbox);
    for (String name : List.of("png", "uploaded.html")) {
      assertThat(ask("GET", "/types/" + name).answer()).contains("binary/octet-stream");
    }
  }

  @Test
  void downloadNameOutsideAsciiSurvives() throws Exception {
    door.client.mkdirs("/names");
    String value = "attachment;filename=\"é日本…\"";
    ask("PUT", "/names/stored").body("abc").with("content-disposition", value).send();
    assertThat(ask("GET", "/names/stored").answer()).contains(value);
    put("/names/bare");
    String query = "response-content-disposition=" + URLEncoder.encode(value + "\r\nA:b", UTF_8);
    assertThat(ask("GET", "/names/bare?" + query).answer()).contains(value).doesNotContain("\nA:b");
  }
}
