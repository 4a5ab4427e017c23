package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Progress;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.internal.origin.BucketClient;
import io.sandstore.s3.internal.origin.OriginCache;
import io.sandstore.s3.internal.origin.OriginDirectory;
import io.sandstore.s3.internal.origin.OriginReader;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;

/** Imports and attached buckets. The bucket "full" has a quota that admits no copy. */
@Tag("long")
@Tag("integration")
class RemoteBucketsTest {

  private static final String SECRET = "0123456789abcdefghijklmnopqrstuv";
  private static final String OPAQUE = '"' + "5e".repeat(16) + '"';
  private static final String ENCRYPTION = "x-amz-server-side-encryption";
  private static final byte[] SMALL = "sample".getBytes(UTF_8);
  private static final byte[] LARGE = TestCluster.content(1, 3 << 19);

  private static MockOrigin origin;
  private static TestCluster cluster;
  private static SandstoreClient client;
  private static Gateway gateway;
  private static HttpClient http;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    origin = new MockOrigin();
    origin.put("small", SMALL, Map.of());
    origin.put("large", LARGE, Map.of());
    origin.put("empty", new byte[0], Map.of());
    cluster = new TestCluster(directory, Map.of());
    client = cluster.client();
    gateway =
        Gateway.start(
            client,
            AccessKeys.parse(List.of("testkey " + SECRET), "test"),
            new Gateway.Options("127.0.0.1:0", "/", "", 64, Duration.ofDays(1)),
            Optional.empty(),
            0755,
            Stream.of("cached", "full", "immutable")
                .map(
                    name ->
                        new Attachment(
                            name,
                            name.equals("immutable")
                                ? origin.bucket("data").asImmutable()
                                : origin.bucket("data"),
                            Optional.empty()))
                .toList());
    new Quotas(client).setForDirectory("/full", 1, Quotas.UNLIMITED);
    http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  }

  @AfterAll
  static void stop() throws Exception {
    http.shutdownNow();
    gateway.close();
    client.close();
    cluster.close();
    origin.close();
  }

  @Test
  void objectsArriveAsTheOriginStoresThem() throws Exception {
    byte[] packed = MockOrigin.gzip(LARGE);
    origin.put(
        "google",
        packed,
        Map.of("Content-Encoding", "gzip", "x-goog-stored-content-encoding", "gzip"));
    origin.put("unmarked", packed, Map.of("Content-Encoding", "gzip"));
    origin.put("chunked", LARGE, Map.of());
    origin.put("chunked-small", SMALL, Map.of());
    Map<String, byte[]> expected =
        Map.of(
            "google",
            packed,
            "unmarked",
            packed,
            "chunked",
            LARGE,
            "chunked-small",
            SMALL,
            "small",
            SMALL);
    for (var object : expected.entrySet()) {
      String key = object.getKey();
      assertThat(copy(key).copied()).isOne();
      assertThat(copy(key).current()).isOne();
      assertThat(get("/imported/" + key).body()).as(key).isEqualTo(object.getValue());
      assertThat(header(send("HEAD", "/cached/" + key, ""), "Content-Length"))
          .isEqualTo(Integer.toString(object.getValue().length));
    }
    assertThat(header(get("/imported/google"), "Content-Encoding")).isEqualTo("gzip");
    assertThat(get("/full/google", "Range", "bytes=5-9").body())
        .isEqualTo(Arrays.copyOfRange(packed, 5, 10));
  }

  @Test
  void importCommandCopiesASingleObjectOnce() throws Exception {
    origin.put("models/one.bin", LARGE, Map.of());
    origin.put("models/one.bin.old", SMALL, Map.of());
    assertThat(runImport(0, "s3://data/models/one.bin", "/single")).contains("copied 1 object");
    assertThat(runImport(0, "s3://unlistable/models/one.bin", "/single/one.bin"))
        .contains("copied 0 objects", "1 already current");
    assertThat(client.readdir("/single")).hasSize(1);
    assertThat(TestCluster.read(client, "/single/one.bin")).isEqualTo(LARGE);
  }

  @Test
  void importCommandPrefersAPrefixToAnObjectOfTheSameName() throws Exception {
    origin.put("both", LARGE, Map.of());
    origin.put("both/inside", SMALL, Map.of());
    runImport(0, "s3://data/both", "/both");
    assertThat(client.readdir("/both")).hasSize(1);
    assertThat(TestCluster.read(client, "/both/inside")).isEqualTo(SMALL);
    assertThat(runImport(66, "s3://data/neither", "/neither")).contains("no key starts with");
  }

  /** Uses a process, because only the environment selects the origin. Returns all its output. */
  private static String runImport(int exitCode, String url, String target) throws Exception {
    List<String> command =
        JvmOptions.command(
            List.of("-XX:TieredStopAtLevel=1"), System.getProperty("java.class.path"));
    command.addAll(List.of("import", url, target, "--target", cluster.nodes.seeds()));
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().keySet().removeIf(name -> name.matches("(AWS|SANDSTORE)_.*"));
    builder.environment().putAll(origin.environment());
    builder.environment().put("AWS_EC2_METADATA_DISABLED", "true");
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isEqualTo(exitCode);
    return output;
  }

  @Test
  void importReplacesAnEtagThatOnlyLooksLikeAnMd5() throws Exception {
    for (var mark :
        Map.of(
                ENCRYPTION,
                "aws:kms:dsse",
                "x-goog-encryption-kms-key-name",
                "key",
                "x-goog-hash",
                "crc32c=AAAAAA==",
                "x-amz-storage-class",
                "EXPRESS_ONEZONE")
            .entrySet()) {
      String key = mark.getKey();
      origin.put(key, SMALL, Map.of("ETag", OPAQUE, key, mark.getValue()));
      assertThat(copy(key).copied()).isOne();
      assertThat(copy(key).current()).isOne();
      assertThat(header(get("/imported/" + key), "ETag")).isEqualTo(MockOrigin.etag(SMALL));
    }
  }

  @Test
  void objectHasTheOriginsEtagAndTimeOnlyInItsAttachedBucket() throws Exception {
    origin.put("kms", SMALL, Map.of("ETag", OPAQUE, ENCRYPTION, "aws:kms"));
    for (String path : List.of("/cached/kms", "/full/kms")) {
      for (String method : List.of("HEAD", "GET", "HEAD")) {
        HttpResponse<byte[]> response = send(method, path, "", "If-Match", OPAQUE);
        assertThat(response.statusCode()).isEqualTo(200);
        assertThat(header(response, "Last-Modified")).isEqualTo(MockOrigin.MODIFIED);
        assertThat(header(response, ENCRYPTION)).isEqualTo("aws:kms");
      }
      assertThat(get(path, "If-Modified-Since", MockOrigin.MODIFIED).statusCode()).isEqualTo(304);
      assertThat(get(path, "If-Unmodified-Since", MockOrigin.MODIFIED).body()).isEqualTo(SMALL);
      assertThat(get(path, "If-Match", "other").statusCode()).isEqualTo(412);
    }
    client.mkdirs("/copies");
    send("PUT", "/copies/kms", "", "x-amz-copy-source", "cached/kms");
    assertThat(header(get("/copies/kms"), "Last-Modified")).isNotEqualTo(MockOrigin.MODIFIED);
    assertThat(header(get("/copies/kms"), "ETag")).isEqualTo(MockOrigin.etag(SMALL));
  }

  @Test
  void readsAgreeWithTheListingAfterTheOriginHasChanged() throws Exception {
    List<String> keys = List.of("get", "batch", "copy", "deleted", "failing");
    for (String key : keys) {
      origin.put("changing/" + key, SMALL, Map.of());
      assertThat(get("/cached/changing/" + key).body()).isEqualTo(SMALL);
      assertThat(get("/immutable/changing/" + key).body()).isEqualTo(SMALL);
      origin.put("changing/" + key, LARGE, Map.of());
    }
    origin.delete("changing/deleted");
    origin.put("changing/failing", LARGE, Map.of(MockOrigin.BROKEN, ""));
    get("/cached?prefix=changing/");

    assertThat(get("/cached/changing/get").body()).hasSameSizeAs(LARGE);
    String batch = "{\"strm\": true, \"in\": [{\"objname\": \"changing/batch\"}]}";
    assertThat(send("POST", "/v1/ml/moss/cached", batch).body()).hasSizeGreaterThan(LARGE.length);
    client.mkdirs("/copies");
    send("PUT", "/copies/changed", "", "x-amz-copy-source", "cached/changing/copy");
    assertThat(client.stat("/copies/changed").size()).isEqualTo(LARGE.length);
    assertThat(get("/cached/changing/deleted").statusCode()).isEqualTo(404);
    assertThat(new ObjectStore(client, "/").find("cached", "changing/deleted")).isEmpty();
    assertThat(get("/cached/changing/failing").statusCode()).isEqualTo(503);
    get("/immutable?prefix=changing/");
    assertThat(get("/immutable/changing/failing").body()).isEqualTo(SMALL);
  }

  @Test
  void copiesHaveTheOriginsTags() throws Exception {
    origin.put("tagged", SMALL, Map.of("x-amz-tagging-count", "1"));
    assertThat(copy("tagged").copied()).isOne();
    for (String path : List.of("/imported/tagged", "/cached/tagged")) {
      assertThat(get(path + "?tagging").body()).asString(UTF_8).contains("class", "cat");
    }
  }

  @Test
  void importContinuesAfterManyCorruptObjectsInARow() throws Exception {
    List<String> keys = new ArrayList<>();
    for (int i = 0; i < 25; i++) {
      keys.add("bad/" + i);
      origin.put(keys.getLast(), SMALL, Map.of("ETag", OPAQUE));
    }
    keys.add("small");
    assertThat(importer("data", "/after-bad").copyKeys(keys))
        .isEqualTo(new BucketImport.Report(1, SMALL.length, 0, 25));
  }

  @Test
  void regionIsFollowedOnceOrNamed() throws Exception {
    for (String bucket : List.of("header-region", "body-region")) {
      origin.misdirected.set(0);
      assertThat(importer(bucket, "/" + bucket).copyKeys(List.of("small", "empty")).copied())
          .isEqualTo(2);
      assertThat(origin.misdirected).hasValue(1);
      BucketClient backups =
          BackupBucket.Access.of(origin.environment()).connect(bucket, TestCluster.LIMIT, "");
      assertThat(backups.get("small", 0, 6).orElseThrow()).isEqualTo(SMALL);
    }
    assertThatThrownBy(() -> origin.bucket("elsewhere").remote.head("small"))
        .hasMessageContaining("region eu-west-1");
  }

  @Test
  void endpointCanBeCorrectedUntilSomethingIsCached() throws Exception {
    ObjectStore store = new ObjectStore(client, "/");
    try (MockOrigin other = new MockOrigin()) {
      OriginDirectory wrong = new OriginDirectory(other.bucket("data").remote, store, "moved");
      OriginDirectory right = new OriginDirectory(origin.bucket("data").remote, store, "moved");
      wrong.prepare(0755, Optional.empty());
      right.prepare(0755, Optional.empty());
      assertThat(new OriginCache(right, false).load("small")).isPresent();
      assertThatThrownBy(() -> new OriginCache(wrong, false).load("large"))
          .hasMessageContaining("caches the store at");
      assertThatThrownBy(() -> wrong.prepare(0755, Optional.empty()))
          .hasMessageContaining("caches the store at");
    }
  }

  @Test
  void fullCacheServesObjectsAndRangesFromTheOrigin() throws Exception {
    for (String key : List.of("large", "no-ranges", "interrupted")) {
      origin.put(key, LARGE, Map.of());
      String path = "/full/" + key;
      assertThat(get(path).body()).isEqualTo(LARGE);
      assertThat(get(path, "Range", "bytes=700000-1399999").body())
          .isEqualTo(Arrays.copyOfRange(LARGE, 700_000, 1_400_000));
      assertThat(get(path, "Range", "bytes=-1").body()).containsExactly(LARGE[LARGE.length - 1]);
      assertThat(get(path, "Range", "bytes=5-9", "If-Range", "other").body()).isEqualTo(LARGE);
      assertThat(get(path, "Range", "bytes=9999999-").statusCode()).isEqualTo(416);
      assertThat(new ObjectStore(client, "/").find("full", key)).isEmpty();
    }
    assertThat(get("/full/empty").statusCode()).isEqualTo(200);
    assertThat(get("/full/missing").statusCode()).isEqualTo(404);
  }

  @Test
  void corruptObjectIsNeverDeliveredCompletely() throws Exception {
    origin.put("corrupt", LARGE, Map.of("ETag", OPAQUE));
    try (OriginReader reader = new OriginReader(origin.bucket("data").remote, "corrupt", "")) {
      assertThat(reader.next(LARGE.length - 1).remaining()).isEqualTo(LARGE.length - 1);
      assertThatThrownBy(() -> reader.next(1)).hasMessageContaining("does not match the MD5");
    }
  }

  @Test
  void fullCacheServesBatchesAndShardMembersFromTheOrigin() throws Exception {
    origin.put("shard", shard(), Map.of());
    String request =
        """
        {"strm": true, "coer": true, "in": [
          {"objname": "large"}, {"objname": "missing"},
          {"objname": "small", "start": 1, "length": 3}, {"objname": "small", "start": 9, "length": 1},
          {"objname": "shard", "archpath": "second"}, {"objname": "shard", "archpath": "first"},
          {"objname": "shard", "archpath": "missing"}]}
        """;
    byte[] archive = send("POST", "/v1/ml/moss/full", request).body();
    List<byte[]> members = new ArrayList<>();
    try (TarArchiveInputStream tar = new TarArchiveInputStream(new ByteArrayInputStream(archive))) {
      while (tar.getNextEntry() != null) {
        members.add(tar.readAllBytes());
      }
    }
    byte[] failed = new byte[0];
    assertThat(members)
        .containsExactly(LARGE, failed, "amp".getBytes(UTF_8), failed, SMALL, LARGE, failed);
    assertThat(get("/v1/ml/members/full/shard").body()).asString(UTF_8).contains("first", "second");

    var samples = get("/v1/ml/samples/full/shard");
    assertThat(samples.body()).as("no member has an extension").isEqualTo(new byte[12]);
    String pinned =
        """
        {"strm": true, "in": [{"objname": "shard", "length": 5, "etag": %s}]}
        """
            .formatted(samples.headers().firstValue("ETag").orElseThrow());
    assertThat(send("POST", "/v1/ml/moss/full", pinned).statusCode()).isEqualTo(200);
    origin.put("shard", LARGE, Map.of());
    assertThat(send("POST", "/v1/ml/moss/full", pinned).statusCode()).isEqualTo(412);
  }

  private static byte[] shard() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
      for (var member : List.of(Map.entry("first", LARGE), Map.entry("second", SMALL))) {
        TarArchiveEntry entry = new TarArchiveEntry(member.getKey());
        entry.setSize(member.getValue().length);
        tar.putArchiveEntry(entry);
        tar.write(member.getValue());
        tar.closeArchiveEntry();
      }
    }
    return bytes.toByteArray();
  }

  private static BucketImport importer(String bucket, String directory) {
    return new BucketImport(
        client, origin.bucket(bucket), directory, 1, Progress.NONE, System.err::println);
  }

  private static BucketImport.Report copy(String key) throws Exception {
    return importer("data", "/imported").copyKeys(List.of(key));
  }

  private static String header(HttpResponse<byte[]> response, String name) {
    return response.headers().firstValue(name).orElse("");
  }

  private static HttpResponse<byte[]> get(String path, String... headers) throws Exception {
    return send("GET", path, "", headers);
  }

  private static HttpResponse<byte[]> send(
      String method, String path, String body, String... headers) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + gateway.port() + path);
    SdkHttpRequest.Builder plain =
        SdkHttpRequest.builder().uri(uri).method(SdkHttpMethod.fromValue(method));
    for (int i = 0; i < headers.length; i += 2) {
      plain.putHeader(headers[i], headers[i + 1]);
    }
    SdkHttpRequest signed =
        AwsV4HttpSigner.create()
            .sign(
                signing ->
                    signing
                        .identity(AwsBasicCredentials.create("testkey", SECRET))
                        .request(plain.build())
                        .payload(ContentStreamProvider.fromUtf8String(body))
                        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                        .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1"))
            .request();
    HttpRequest.Builder request =
        HttpRequest.newBuilder(uri)
            .timeout(TestCluster.LIMIT)
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    signed.toBuilder()
        .removeHeader("Host")
        .forEachHeader((name, values) -> request.header(name, values.getFirst()));
    return http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
  }
}
