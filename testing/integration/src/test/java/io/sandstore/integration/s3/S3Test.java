package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Backups;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Prune;
import io.sandstore.backup.Restore;
import io.sandstore.backup.Retention;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.Workspaces;
import io.sandstore.host.Subject;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.CaBundle;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.BackupBucket;
import io.sandstore.s3.Gateway;
import io.sandstore.wire.Account;
import java.net.Socket;
import java.net.URLEncoder;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.ResponseBytes;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.GetObjectAclResponse;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.Part;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/** Objects by AWS's client of today, which sends trailers, against real nodes; a bucket a test. */
@Tag("slow")
class S3Test {

  private static final Comparator<String> BYTES =
      (one, other) -> Arrays.compareUnsigned(one.getBytes(UTF_8), other.getBytes(UTF_8));

  @TempDir private static Path directory;
  private static S3Door door;
  private static S3Client s3;
  private static Visitor visitor;

  @BeforeAll
  static void start() throws Exception {
    door = new S3Door(directory);
    s3 = door.s3;
    visitor = new Visitor(door.gateway.port());
  }

  @AfterAll
  static void stop() throws Exception {
    if (door != null) {
      visitor.close();
      door.close();
    }
  }

  private static void put(String bucket, String key, byte[] bytes) {
    s3.putObject(b -> b.bucket(bucket).key(key), RequestBody.fromBytes(bytes));
  }

  private static byte[] get(String bucket, String key) {
    return s3.getObjectAsBytes(b -> b.bucket(bucket).key(key)).asByteArray();
  }

  private static int refusal(Runnable request) {
    try {
      request.run();
    } catch (S3Exception e) {
      return e.statusCode();
    }
    throw new AssertionError("it was taken");
  }

  /** What signs here is what the gateway checks by, as AWS's client does. */
  private static BackupBucket backupsAt(String url, Path authorities) {
    Map<String, String> environment =
        Map.of(
            "AWS_ENDPOINT_URL",
            url,
            "AWS_CA_BUNDLE",
            authorities.toString(),
            "AWS_ACCESS_KEY_ID",
            S3Door.KEY,
            "AWS_SECRET_ACCESS_KEY",
            S3Door.SECRET);
    return BackupBucket.of(environment, "over-https");
  }

  /** Uses a new connection, and does not check the host name, like a Kubernetes probe. */
  private static Certificate probe(Gateway gateway, Path authorities) throws Exception {
    SSLContext trust = SSLContext.getInstance("TLS");
    trust.init(null, CaBundle.trustManagers(authorities), null);
    try (SSLSocket socket =
        (SSLSocket) trust.getSocketFactory().createSocket("127.0.0.1", gateway.port())) {
      socket
          .getOutputStream()
          .write("GET /-/healthz HTTP/1.0\r\nHost: pod\r\n\r\n".getBytes(UTF_8));
      assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
          .endsWith("\r\n\r\nok\n");
      return socket.getSession().getPeerCertificates()[0];
    }
  }

  @Test
  void objectOfSeveralBlocksTakesOneCommit() throws Exception {
    s3.createBucket(request -> request.bucket("one-commit"));
    byte[] content = TestCluster.content(3, (4 << 20) + 1);
    put("one-commit", "new/prefix", content);
    String primary = door.nodes.awaitAll();
    int puts = 10;

    long before = TestCluster.status(door.client, primary).getLastIndex();
    for (int i = 0; i < puts; i++) {
      put("one-commit", "new/prefix", content);
    }

    long commits = TestCluster.status(door.client, primary).getLastIndex() - before;
    assertThat(commits).as("with the nodes' own").isLessThan(2L * puts);
    assertThat(get("one-commit", "new/prefix")).isEqualTo(content);
  }

  @Test
  void httpsGatewayServesClientsOfItsCaAndReloadsItsCertificate() throws Exception {
    s3.createBucket(request -> request.bucket("over-https"));
    try (Gateway https = door.startHttps();
        S3Client plain = S3Door.sdk(https, S3Door.KEY, S3Door.SECRET)) {
      Path own = door.httpsCertificate();
      Path ca = own.resolve("ca.pem");
      BackupBucket bucket = backupsAt("https://127.0.0.1:" + https.port(), ca);
      byte[] content = TestCluster.content(7, 300_000);
      bucket.put("packs/1", content, content.length);
      assertThat(bucket.read("packs/1", 0, content.length)).isEqualTo(content);
      assertThatThrownBy(plain::listBuckets).hasMessageContaining("use an https:// endpoint");

      Certificate first = probe(https, ca);
      Authority.in(own.getParent()).naming(List.of("127.0.0.1")).issue(Subject.Role.GUEST, "https");
      Certificate renewed = Certificates.read(own.resolve("cert.pem")).getFirst();
      assertThat(renewed).isNotEqualTo(first);
      TestCluster.await(() -> probe(https, ca).equals(renewed));
    }
  }

  @Test
  void aBackupGoesIntoABucketAndComesBack() throws Exception {
    s3.createBucket(b -> b.bucket("backups"));
    door.client.mkdirs("/kept/inside");
    Map<String, byte[]> files = new TreeMap<>();
    for (int size : new int[] {0, 1, 100, 40_000, 5 << 20}) {
      files.put("/inside/a b+" + size, TestCluster.content(size, size));
    }
    for (Map.Entry<String, byte[]> file : files.entrySet()) {
      TestCluster.write(door.client, "/kept" + file.getKey(), file.getValue());
    }
    BackupBucket.Access access =
        BackupBucket.Access.of(
            Map.of(
                "AWS_ENDPOINT_URL", door.address(),
                "AWS_ACCESS_KEY_ID", S3Door.KEY,
                "AWS_SECRET_ACCESS_KEY", S3Door.SECRET));
    BackupBucket place = new BackupBucket(access, "backups/of/laptop");
    Backup.Settings settings =
        new Backup.Settings(4, 1 << 20, false, false, InstantSource.system(), new Random(1));
    assertThat(new Backup(door.client, place, settings).run("/kept", Progress.NONE).bytes())
        .isPositive();
    assertThat(new Backup(door.client, place, settings).run("/kept", Progress.NONE).bytes())
        .isZero();
    assertThat(Backups.check(place, Progress.NONE)).isEmpty();
    new Restore(door.client, place, 4).run("", "/kept-back", false, Progress.NONE);
    for (Map.Entry<String, byte[]> file : files.entrySet()) {
      assertThat(TestCluster.read(door.client, "/kept-back" + file.getKey()))
          .isEqualTo(file.getValue());
    }
    door.client.unlink("/kept/inside/a b+" + (5 << 20));
    new Backup(door.client, place, settings).run("/kept", Progress.NONE);
    Prune.Report pruned =
        new Prune(place, InstantSource.system(), new Random(2))
            .run(new Retention(1, 0, 0, 0, 0, 0, Duration.ZERO), Set.of(), Set.of());
    assertThat(pruned.freedBytes()).isGreaterThan(4 << 20);
    assertThat(Backups.list(place)).hasSize(1);
    assertThat(place.list("locks")).isEmpty();
    assertThat(place.list("pruned-packs")).isNotEmpty();
    assertThat(Backups.check(place, Progress.NONE)).isEmpty();
    new Restore(door.client, place, 4).run("", "/kept-pruned", false, Progress.NONE);
    assertThat(TestCluster.read(door.client, "/kept-pruned/inside/a b+40000"))
        .isEqualTo(files.get("/inside/a b+40000"));

    TestCluster.write(door.client, "/kept/new", new byte[] {1});
    new Backup(door.client, place, settings).run("/kept", Progress.NONE);
    String pack = place.list("packs").lastKey();
    s3.deleteObject(b -> b.bucket("backups").key("of/laptop/" + pack));
    assertThat(Backups.check(place, Progress.NONE).toString()).contains(pack + ": is missing");
  }

  @Test
  void anObjectIsAFileAndAFileIsAnObject() throws Exception {
    s3.createBucket(b -> b.bucket("files"));
    for (int size : new int[] {0, 1, 32 << 10, (32 << 10) + 1, 9 << 20}) {
      byte[] bytes = TestCluster.content(size, size);
      s3.putObject(
          b ->
              b.bucket("files")
                  .key("a/" + size)
                  .contentType("text/x-test")
                  .metadata(Map.of("colour", "sand")),
          RequestBody.fromBytes(bytes));
      ResponseBytes<GetObjectResponse> got =
          s3.getObjectAsBytes(
              b -> b.bucket("files").key("a/" + size).checksumMode(ChecksumMode.ENABLED));
      assertThat(got.asByteArray()).isEqualTo(bytes);
      assertThat(got.response().contentType()).isEqualTo("text/x-test");
      assertThat(got.response().metadata()).containsEntry("colour", "sand");
      assertThat(got.response().checksumCRC32()).as("sum of %d bytes", size).isNotEmpty();
      assertThat(TestCluster.read(door.client, "/files/a/" + size)).isEqualTo(bytes);
    }
    byte[] bytes = TestCluster.content(7, 100_000);
    TestCluster.write(door.client, "/files/made-here", bytes);
    assertThat(get("files", "made-here")).isEqualTo(bytes);
    assertThat(
            s3.getObjectAsBytes(b -> b.bucket("files").key("made-here").range("bytes=70000-80000"))
                .asByteArray())
        .isEqualTo(Arrays.copyOfRange(bytes, 70_000, 80_001));
    HeadObjectResponse before = s3.headObject(b -> b.bucket("files").key("a/1"));
    TestCluster.write(door.client, "/files/a/1", new byte[] {1, 2});
    HeadObjectResponse after = s3.headObject(b -> b.bucket("files").key("a/1"));
    assertThat(after.eTag()).isNotEqualTo(before.eTag());
    assertThat(after.contentLength()).isEqualTo(2);
    assertThatThrownBy(() -> get("files", "missing")).isInstanceOf(NoSuchKeyException.class);
  }

  private static final List<String> ODD =
      List.of(
          "a",
          "a/",
          "a/b",
          "a/b/",
          "a/b/c",
          "a-b",
          "a.b",
          "a b",
          "a+b",
          "a%b",
          "a%2Fb",
          "a//b",
          "a//",
          "//",
          "/",
          "/x",
          ".",
          "..",
          "../up",
          "./here",
          "x/../y",
          "x/./y",
          "a/.",
          "a/..",
          "\u00fc",
          "\ue000",
          "\uffee",
          "\ud83d\ude00",
          "\ud83d\ude00/\ud83d\ude01",
          ".s3o-a",
          ".s3d-",
          ".s3c-/x",
          "k".repeat(1024),
          "k".repeat(255),
          "k".repeat(250) + "/x",
          "k".repeat(256),
          "\u4e2d".repeat(341),
          "p/" + "q".repeat(600) + "/r",
          "<&>\"'",
          "~",
          "=?#");

  @Test
  void everyKeyIsKeptAndListsAreInTheOrderOfWholeKeys() {
    s3.createBucket(b -> b.bucket("odd"));
    List<String> keys = new ArrayList<>(ODD);
    java.util.Collections.shuffle(keys, new java.util.Random(3));
    keys.forEach(key -> put("odd", key, key.getBytes(UTF_8)));
    for (String key : keys) {
      assertThat(new String(get("odd", key), UTF_8)).as("content of " + key).isEqualTo(key);
    }
    for (String delimiter : new String[] {"", "/", "b", "-"}) {
      for (String prefix : new String[] {"", "a", "a/", "a//", "k", "x/.", "\ud83d\ude00"}) {
        for (int page : new int[] {prefix.isEmpty() ? 5 : 2, 1000}) {
          assertThat(list("odd", prefix, delimiter, page))
              .as("prefix '%s', delimiter '%s', %d a page", prefix, delimiter, page)
              .isEqualTo(wanted(keys, prefix, delimiter));
        }
      }
    }
    for (String after : keys.subList(0, 12)) {
      List<String> rest = keys.stream().filter(k -> BYTES.compare(k, after) > 0).toList();
      assertThat(
              s3.listObjectsV2(b -> b.bucket("odd").startAfter(after)).contents().stream()
                  .map(S3Object::key))
          .as("after " + after)
          .containsExactlyElementsOf(rest.stream().sorted(BYTES).toList());
    }
    keys.forEach(key -> s3.deleteObject(b -> b.bucket("odd").key(key)));
    s3.deleteBucket(b -> b.bucket("odd"));
  }

  private static List<String> list(String bucket, String prefix, String delimiter, int page) {
    List<String> found = new ArrayList<>();
    s3.listObjectsV2Paginator(
            b ->
                b.bucket(bucket)
                    .prefix(prefix)
                    .delimiter(delimiter.isEmpty() ? null : delimiter)
                    .maxKeys(page))
        .forEach(
            (ListObjectsV2Response answer) -> {
              List<String> both = new ArrayList<>();
              answer.contents().stream().map(S3Object::key).forEach(both::add);
              answer.commonPrefixes().stream().map(CommonPrefix::prefix).forEach(both::add);
              both.sort(BYTES);
              found.addAll(both);
            });
    return found;
  }

  private static List<String> wanted(List<String> keys, String prefix, String delimiter) {
    TreeSet<String> wanted = new TreeSet<>(BYTES);
    for (String key : keys) {
      if (key.startsWith(prefix)) {
        int at = delimiter.isEmpty() ? -1 : key.indexOf(delimiter, prefix.length());
        wanted.add(at < 0 ? key : key.substring(0, at + delimiter.length()));
      }
    }
    return List.copyOf(wanted);
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void tenThousandKeysAreListedInPages() throws Exception {
    s3.createBucket(b -> b.bucket("many"));
    door.client.mkdir("/many/d", 0755);
    WholeFiles files = new WholeFiles(door.client);
    TreeSet<String> keys = new TreeSet<>(BYTES);
    List<Future<?>> made = new ArrayList<>();
    try (ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < 10_000; i++) {
        String key = (i % 2 == 0 ? "d/" : "e-") + Integer.toString(i * 7919 % 10_007, 36);
        keys.add(key);
        made.add(
            pool.submit(
                () ->
                    files.publish(
                        "/many/" + key, new byte[0], 0644, Map.of(), WholeFiles.NOTHING)));
      }
    }
    for (Future<?> file : made) {
      file.get();
    }
    assertThat(list("many", "", "", 1000)).containsExactlyElementsOf(keys);
    assertThat(list("many", "", "/", 900)).hasSize(5001).contains("d/");
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void ofManyWritersOnConditionNoneIsLost() throws Exception {
    s3.createBucket(b -> b.bucket("races"));
    AtomicInteger first = new AtomicInteger();
    AtomicInteger changed = new AtomicInteger();
    try (ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor()) {
      List<Future<?>> writers = new ArrayList<>();
      for (int i = 0; i < 8; i++) {
        writers.add(
            pool.submit(
                () -> {
                  try {
                    s3.putObject(
                        b -> b.bucket("races").key("n").ifNoneMatch("*"),
                        RequestBody.fromString("0"));
                    first.incrementAndGet();
                  } catch (S3Exception e) {
                    assertThat(e.statusCode()).isEqualTo(412);
                  }
                  for (int done = 0; done < 5; ) {
                    ResponseBytes<GetObjectResponse> now =
                        s3.getObjectAsBytes(b -> b.bucket("races").key("n"));
                    int next = Integer.parseInt(now.asUtf8String()) + 1;
                    try {
                      s3.putObject(
                          b -> b.bucket("races").key("n").ifMatch(now.response().eTag()),
                          RequestBody.fromString(Integer.toString(next)));
                      changed.incrementAndGet();
                      done++;
                    } catch (S3Exception e) {
                      assertThat(e.statusCode()).isEqualTo(412);
                    }
                  }
                }));
      }
      for (Future<?> writer : writers) {
        writer.get();
      }
    }
    assertThat(first).hasValue(1);
    assertThat(get("races", "n")).asString().isEqualTo(Integer.toString(changed.get()));
  }

  /** Each of these may have the name of the other's directory, again and again. */
  @Test
  void anObjectIsThereAllTheTimeWhileItsNameBecomesADirectory() throws Exception {
    s3.createBucket(b -> b.bucket("beside"));
    for (int round = 0; round < 20; round++) {
      String key = "k" + round;
      put("beside", key, key.getBytes(UTF_8));
      try (ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor()) {
        List<Future<?>> both = new ArrayList<>();
        both.add(pool.submit(() -> put("beside", key + "/below/x", new byte[5])));
        for (int i = 0; i < 3; i++) {
          both.add(pool.submit(() -> assertThat(get("beside", key)).asString().isEqualTo(key)));
        }
        for (Future<?> each : both) {
          each.get();
        }
      }
      put("beside", key, "again".getBytes(UTF_8));
      assertThat(get("beside", key)).asString().isEqualTo("again");
      assertThat(get("beside", key + "/below/x")).hasSize(5);
    }
    assertThat(list("beside", "k1", "", 2)).hasSize(22);
  }

  @Test
  void anUploadThatWasCutOffGoesOnAndItsPartsBecomeOneObject() {
    s3.createBucket(b -> b.bucket("parts"));
    String id =
        s3.createMultipartUpload(b -> b.bucket("parts").key("whole").metadata(Map.of("a", "b")))
            .uploadId();
    Map<Integer, byte[]> parts = new TreeMap<>();
    for (int number : new int[] {1, 3, 10_000}) {
      byte[] bytes = TestCluster.content(number, number == 10_000 ? 77 : 5 << 20);
      parts.put(number, bytes);
      if (number != 3) { // the one that was cut off
        s3.uploadPart(
            b -> b.bucket("parts").key("whole").uploadId(id).partNumber(number),
            RequestBody.fromBytes(bytes));
      }
    }
    Map<Integer, String> tags = new HashMap<>();
    for (Part part : s3.listParts(b -> b.bucket("parts").key("whole").uploadId(id)).parts()) {
      tags.put(part.partNumber(), part.eTag());
    }
    assertThat(tags).containsOnlyKeys(1, 10_000);
    tags.put(
        3,
        s3.uploadPart(
                b -> b.bucket("parts").key("whole").uploadId(id).partNumber(3),
                RequestBody.fromBytes(parts.get(3)))
            .eTag());
    List<CompletedPart> completed =
        parts.keySet().stream()
            .map(n -> CompletedPart.builder().partNumber(n).eTag(tags.get(n)).build())
            .toList();
    Runnable complete =
        () ->
            s3.completeMultipartUpload(
                b ->
                    b.bucket("parts")
                        .key("whole")
                        .uploadId(id)
                        .multipartUpload(u -> u.parts(completed)));
    complete.run();
    complete.run(); // the answer was lost
    byte[] whole = get("parts", "whole");
    assertThat(whole).hasSize((10 << 20) + 77).startsWith(parts.get(1)).endsWith(parts.get(10_000));
    assertThat(s3.headObject(b -> b.bucket("parts").key("whole")).metadata())
        .containsEntry("a", "b");
    assertThat(s3.listMultipartUploads(b -> b.bucket("parts")).uploads()).isEmpty();
    String other = s3.createMultipartUpload(b -> b.bucket("parts").key("x")).uploadId();
    assertThat(s3.listMultipartUploads(b -> b.bucket("parts")).uploads()).hasSize(1);
    s3.abortMultipartUpload(b -> b.bucket("parts").key("x").uploadId(other));
    assertThat(
            refusal(
                () ->
                    s3.uploadPart(
                        b -> b.bucket("parts").key("x").uploadId(other).partNumber(1),
                        RequestBody.empty())))
        .isEqualTo(404);
  }

  private static String presigned(String method, String amzHeaders, String path) throws Exception {
    long expires = Instant.now().getEpochSecond() + 600;
    String signature = Visitor.sign(method + "\n\n\n" + expires + "\n" + amzHeaders + path);
    return "%s?AWSAccessKeyId=%s&Expires=%d&Signature=%s"
        .formatted(path, S3Door.KEY, expires, URLEncoder.encode(signature, UTF_8));
  }

  @Test
  void urlsPresignedWithVersion2UploadAndDownload() throws Exception {
    s3.createBucket(b -> b.bucket("links"));
    String upload =
        presigned("PUT", "x-amz-meta-by:a b\n", "/links/a%20b") + "&x-amz-meta-by=a%20b";
    assertThat(visitor.send("PUT", upload + "c", "text").statusCode()).isEqualTo(403);
    assertThat(visitor.send("PUT", upload, "text").statusCode()).isEqualTo(200);
    HttpResponse<String> got = visitor.get(presigned("GET", "", "/links/a%20b"));
    assertThat(got.body()).isEqualTo("text");
    assertThat(got.headers().firstValue("x-amz-meta-by")).hasValue("a b");
  }

  /** Returns a policy that lets everyone read and list the keys with a prefix. */
  private static String publicPrefix(String bucket, String prefix) {
    return """
    {"Version":"2012-10-17","Statement":[
     {"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%1$s/%2$s*"},
     {"Effect":"Allow","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::%1$s",
      "Condition":{"StringLike":{"s3:prefix":"%2$s*"}}}]}
    """
        .formatted(bucket, prefix);
  }

  @Test
  void policyOpensItsPrefixForReadingAndNothingElse() throws Exception {
    s3.createBucket(b -> b.bucket("site"));
    put("site", "pub/page", "page".getBytes(UTF_8));
    put("site", "secret", "secret".getBytes(UTF_8));
    door.client.symlink("../secret", "/site/pub/file-link");
    door.client.symlink("..", "/site/pub/up");
    assertThat(visitor.status("/site/pub/page")).isEqualTo(403);
    assertThat(refusal(() -> s3.getBucketPolicy(b -> b.bucket("site")))).isEqualTo(404);

    String policy = publicPrefix("site", "pub/");
    s3.putBucketPolicy(b -> b.bucket("site").policy(policy));
    assertThat(s3.getBucketPolicy(b -> b.bucket("site")).policy()).isEqualTo(policy);
    assertThat(s3.getBucketPolicyStatus(b -> b.bucket("site")).policyStatus().isPublic()).isTrue();
    assertThat(visitor.get("/site/pub/page").body()).isEqualTo("page");
    assertThat(visitor.get("/site?prefix=pub/").body())
        .contains("pub/page")
        .doesNotContain("link", "secret");
    assertThat(visitor.get("/site?prefix=pub/up/").body()).doesNotContain("secret");
    for (String key : List.of("missing", "file-link", "up/secret", "%2E%2E/secret")) {
      assertThat(visitor.status("/site/pub/" + key)).as(key).isEqualTo(404);
      assertThat(visitor.send("HEAD", "/site/pub/" + key, "").statusCode()).as(key).isEqualTo(404);
    }
    for (String target :
        List.of("/", "/site", "/site/secret", "/site?policy", "/site/pub/page?tagging")) {
      assertThat(visitor.status(target)).as(target).isEqualTo(403);
    }
    assertThat(visitor.status("/site/pub/page?response-content-type=text/html")).isEqualTo(400);
    assertThat(visitor.send("PUT", "/site/pub/page", "new").statusCode()).isEqualTo(403);
    assertThat(visitor.send("DELETE", "/site/pub/page", "").statusCode()).isEqualTo(403);

    String deny = policy.replace("Allow", "Deny");
    assertThat(refusal(() -> s3.putBucketPolicy(b -> b.bucket("site").policy(deny))))
        .isEqualTo(501);
    s3.putPublicAccessBlock(
        b ->
            b.bucket("site")
                .publicAccessBlockConfiguration(
                    c -> c.blockPublicPolicy(true).restrictPublicBuckets(true)));
    assertThat(visitor.status("/site/pub/page")).isEqualTo(403);
    assertThat(refusal(() -> s3.putBucketPolicy(b -> b.bucket("site").policy(policy))))
        .isEqualTo(403);
    s3.deletePublicAccessBlock(b -> b.bucket("site"));
    assertThat(visitor.status("/site/pub/page")).isEqualTo(200);
    door.client.rename("/site", "/site-renamed");
    assertThat(visitor.status("/site-renamed/pub/page")).isEqualTo(403);
    door.client.rename("/site-renamed", "/site");
    s3.deleteBucketPolicy(b -> b.bucket("site"));
    assertThat(visitor.status("/site/pub/page")).isEqualTo(403);
  }

  @Test
  void publicReadsHaveThePermissionsOfThePolicysAuthor() throws Exception {
    s3.createBucket(b -> b.bucket("anns"));
    put("anns", "open", "open".getBytes(UTF_8));
    put("anns", "roots", new byte[1]);
    door.client.setattr("/anns", AttributeChange.NONE.withOwner(501, 501).withMode(0700));
    door.client.setattr("/anns/roots", AttributeChange.NONE.withMode(0600));
    AccountBook book = new AccountBook(door.client);
    book.addUser("ann", Account.User.newBuilder().setRole("user").setUid(501).setGid(501));
    book.addUser("bob", Account.User.newBuilder().setRole("user").setUid(502).setGid(502));
    AccessKeys keys = AccessKeys.parse(List.of("own a-secret-that-is-long-enough"), "test");
    AccessKeys.Key annKey = keys.issue(book, "ann");
    AccessKeys.Key bobKey = keys.issue(book, "bob");
    Gateway.Options options = new Gateway.Options("127.0.0.1:0", "/", "", 8, Duration.ofDays(7));
    String policy = publicPrefix("anns", "");
    try (Gateway gateway = Gateway.start(door.client, keys, options);
        Visitor anyone = new Visitor(gateway.port());
        S3Client ann = S3Door.sdk(gateway, annKey.name(), annKey.secret());
        S3Client bob = S3Door.sdk(gateway, bobKey.name(), bobKey.secret())) {
      assertThat(refusal(() -> bob.putBucketPolicy(b -> b.bucket("anns").policy(policy))))
          .isEqualTo(403);
      assertThat(refusal(() -> bob.getObjectAsBytes(b -> b.bucket("anns").key("open"))))
          .isEqualTo(403);
      ann.putBucketPolicy(b -> b.bucket("anns").policy(policy));
      assertThat(anyone.get("/anns/open").body()).isEqualTo("open");
      assertThat(anyone.status("/anns/roots")).isEqualTo(403);
      assertThat(bob.getObjectAsBytes(b -> b.bucket("anns").key("open")).asUtf8String())
          .isEqualTo("open");
      book.revoke(Account.KindCase.USER, "ann");
      assertThat(anyone.status("/anns/open")).isEqualTo(403);
    }
  }

  @Test
  void publicReadAclCountsOnlyInAPublicReadBucket() throws Exception {
    s3.createBucket(b -> b.bucket("acls").acl("private").objectLockEnabledForBucket(false));
    Runnable publish =
        () -> s3.putObject(b -> b.bucket("acls").key("a").acl("public-read"), RequestBody.empty());
    assertThat(refusal(() -> s3.createBucket(b -> b.bucket("acls").acl("public-read"))))
        .isEqualTo(409);
    assertThat(refusal(publish)).isEqualTo(501);
    s3.putBucketAcl(b -> b.bucket("acls").acl("public-read"));
    publish.run();
    s3.copyObject(
        b -> b.sourceBucket("acls").sourceKey("a").destinationBucket("acls").destinationKey("b"));
    assertThat(visitor.status("/acls")).isEqualTo(200);
    assertThat(visitor.status("/acls/a")).isEqualTo(200);
    assertThat(visitor.status("/acls/b")).isEqualTo(403);

    GetObjectAclResponse acl = s3.getObjectAcl(b -> b.bucket("acls").key("a"));
    s3.putObjectAcl(
        b ->
            b.bucket("acls")
                .key("b")
                .accessControlPolicy(p -> p.owner(acl.owner()).grants(acl.grants())));
    s3.putObjectAcl(b -> b.bucket("acls").key("a").acl("private"));
    assertThat(visitor.status("/acls/a")).isEqualTo(403);
    assertThat(visitor.status("/acls/b")).isEqualTo(200);
    assertThat(refusal(() -> s3.putBucketAcl(b -> b.bucket("acls").acl("public-read-write"))))
        .isEqualTo(501);
    s3.putBucketAcl(b -> b.bucket("acls").acl("private"));
    assertThat(visitor.status("/acls/b")).isEqualTo(403);
    assertThat(s3.getObjectAcl(b -> b.bucket("acls").key("b")).grants()).hasSize(1);
  }

  @Test
  void publicReadAclCountsOnlyAtTheKeyThatItWasSetOn() throws Exception {
    s3.createBucket(b -> b.bucket("bound").acl("public-read"));
    s3.putObject(b -> b.bucket("bound").key("live/a").acl("public-read"), RequestBody.empty());
    new Snapshots(door.client).create("/bound/live", "s");
    Workspaces workspaces = new Workspaces(door.client);
    workspaces.clone("/bound/live", "/bound/draft");
    workspaces.clone("/bound/live/.snapshots/s", "/bound/old");
    workspaces.clone("/bound", "/bound-copy");
    s3.putBucketAcl(b -> b.bucket("bound-copy").acl("public-read"));
    for (String copy : List.of("/bound/draft/a", "/bound/old/a", "/bound-copy/live/a")) {
      assertThat(visitor.status(copy)).as(copy).isEqualTo(403);
    }
    assertThat(s3.getObjectAcl(b -> b.bucket("bound").key("draft/a")).grants()).hasSize(1);
    s3.putObjectAcl(b -> b.bucket("bound").key("old/a").acl("public-read"));
    assertThat(visitor.status("/bound/old/a")).isEqualTo(200);

    door.client.setattr("/bound/draft/a", AttributeChange.NONE.withMode(0640));
    workspaces.promote("/bound/draft");
    assertThat(door.client.stat("/bound/live/a").mode()).isEqualTo(0640);
    assertThat(visitor.get("/bound/live/a").headers().map().keySet())
        .contains("etag")
        .noneMatch(name -> name.contains("acl"));
    door.client.rename("/bound/live/a", "/bound/moved");
    assertThat(visitor.status("/bound/moved")).isEqualTo(403);
    new Snapshots(door.client).restore("/bound/live", "s");
    assertThat(visitor.status("/bound/live/a")).isEqualTo(200);
  }

  @Test
  void publicReadAclOfACopyOrMultipartUploadCountsAtItsOwnKey() throws Exception {
    s3.createBucket(b -> b.bucket("own-keys").acl("public-read"));
    String id =
        s3.createMultipartUpload(b -> b.bucket("own-keys").key("a").acl("public-read")).uploadId();
    String etag =
        s3.uploadPart(
                b -> b.bucket("own-keys").key("a").uploadId(id).partNumber(1),
                RequestBody.fromString("a"))
            .eTag();
    CompletedPart part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    s3.completeMultipartUpload(
        b -> b.bucket("own-keys").key("a").uploadId(id).multipartUpload(m -> m.parts(part)));
    s3.copyObject(
        b ->
            b.sourceBucket("own-keys")
                .sourceKey("a")
                .destinationBucket("own-keys")
                .destinationKey("b")
                .acl("public-read"));
    for (String path : List.of("/own-keys/a", "/own-keys/b")) {
      assertThat(visitor.status(path)).as(path).isEqualTo(200);
      door.client.link(path, path + "-link");
      assertThat(visitor.status(path + "-link")).as(path).isEqualTo(403);
    }
  }

  @Test
  void publicReadAclOfAnEarlierReleaseDoesNotPublishAPrivateClone() throws Exception {
    s3.createBucket(b -> b.bucket("earlier").acl("public-read"));
    put("earlier", "live/a", new byte[1]);
    door.client
        .xattrs("/earlier/live/a")
        .set("user.s3.headers", "x-amz-acl: public-read\n".getBytes(UTF_8));
    new Workspaces(door.client).clone("/earlier/live", "/earlier/draft");
    door.client.setattr("/earlier/draft", AttributeChange.NONE.withMode(0700));
    assertThat(visitor.status("/earlier/live/a")).isEqualTo(200);
    assertThat(visitor.status("/earlier/draft/a")).isEqualTo(403);

    s3.putObjectAcl(b -> b.bucket("earlier").key("live/a").acl("public-read"));
    new Workspaces(door.client).clone("/earlier/live", "/earlier/open");
    assertThat(visitor.status("/earlier/live/a")).isEqualTo(200);
    assertThat(visitor.status("/earlier/open/a")).isEqualTo(403);
  }

  @Test
  void unknownExpectationIsIgnoredAndContinueIsAnswered() throws Exception {
    s3.createBucket(b -> b.bucket("expect"));
    S3Raw put = new S3Raw(door.gateway.port(), "PUT", "/expect/a").body("abc");
    assertThat(put.with("expect", "something-else").send()).isEqualTo("200");
    assertThat(get("expect", "a")).asString(UTF_8).isEqualTo("abc");
    try (Socket socket = new Socket("127.0.0.1", door.gateway.port())) {
      socket.setSoTimeout(20_000);
      socket.getOutputStream().write(put.with("expect", "100-Continue").head().getBytes(UTF_8));
      assertThat(socket.getInputStream().readNBytes(12)).asString(UTF_8).isEqualTo("HTTP/1.1 100");
    }
  }

  /** Starts a gateway for users' keys, on a new directory in which every user creates buckets. */
  private static Gateway sharedGateway(String root, int bucketMode) throws Exception {
    door.client.mkdir(root, 01777);
    return Gateway.start(
        door.client,
        issuingKeys(),
        new Gateway.Options("127.0.0.1:0", root, "", 8, Duration.ofDays(7)),
        Optional.empty(),
        bucketMode);
  }

  private static AccessKeys issuingKeys() throws Exception {
    return AccessKeys.parse(List.of("own a-secret-that-is-long-enough"), "test");
  }

  private static S3Client newUser(Gateway gateway, int uid) throws Exception {
    AccountBook book = new AccountBook(door.client);
    book.addUser("u" + uid, Account.User.newBuilder().setRole("user").setUid(uid).setGid(uid));
    AccessKeys.Key key = issuingKeys().issue(book, "u" + uid);
    return S3Door.sdk(gateway, key.name(), key.secret());
  }

  @Test
  void bucketMode700DeniesOtherUsersUntilTheOwnerSharesTheBucket() throws Exception {
    s3.createBucket(b -> b.bucket("default-mode"));
    assertThat(door.client.stat("/default-mode").mode()).isEqualTo(0700);
    door.client.setattr("/default-mode", AttributeChange.NONE.withMode(0755));
    s3.putBucketAcl(b -> b.bucket("default-mode").acl("private"));
    assertThat(door.client.stat("/default-mode").mode()).isEqualTo(0700);
    try (Gateway gateway = sharedGateway("/_private", 0700);
        S3Client owner = newUser(gateway, 601);
        S3Client other = newUser(gateway, 602)) {
      owner.createBucket(b -> b.bucket("mine"));
      owner.putObject(b -> b.bucket("mine").key("a"), RequestBody.fromString("a"));
      List<Runnable> reads =
          List.of(
              () -> other.headBucket(b -> b.bucket("mine")),
              () -> other.listObjectsV2(b -> b.bucket("mine")),
              () -> other.headObject(b -> b.bucket("mine").key("a")),
              () -> other.getObjectAsBytes(b -> b.bucket("mine").key("a")));
      assertThat(reads).map(S3Test::refusal).containsOnly(403);
      owner.putBucketPolicy(b -> b.bucket("mine").policy(publicPrefix("mine", "")));
      reads.forEach(Runnable::run);
      owner.deleteBucketPolicy(b -> b.bucket("mine"));
      door.client.setattr("/_private/mine", AttributeChange.NONE.withMode(0711));
      other.headBucket(b -> b.bucket("mine"));
    }
  }

  @Test
  void bucketMode700ListsOnlyTheBucketsThatAUserCanEnter() throws Exception {
    try (Gateway gateway = sharedGateway("/_listed", 0700);
        S3Client user = newUser(gateway, 605)) {
      door.client.mkdir("/_listed/a-closed", 0700);
      user.createBucket(b -> b.bucket("b-own"));
      door.client.mkdir("/_listed/c-closed", 0750);
      door.client.mkdir("/_listed/d-open", 0755);
      assertThat(user.listBucketsPaginator(b -> b.maxBuckets(1)).buckets())
          .map(bucket -> bucket.name())
          .containsExactly("b-own", "d-open");
    }
  }

  @Test
  void policyDoesNotPublishWhatHasAPrivateModeOfItsOwn() throws Exception {
    s3.createBucket(b -> b.bucket("partly"));
    for (String key : List.of("open/a", "secret", "closed/d/a")) {
      put("partly", key, new byte[1]);
    }
    door.client.setattr("/partly/secret", AttributeChange.NONE.withMode(0600));
    door.client.setattr("/partly/closed", AttributeChange.NONE.withMode(0700));
    s3.putBucketPolicy(b -> b.bucket("partly").policy(publicPrefix("partly", "")));
    assertThat(visitor.status("/partly/open/a")).isEqualTo(200);
    assertThat(visitor.status("/partly/secret")).isEqualTo(403);
    assertThat(visitor.status("/partly/closed/d/a")).isEqualTo(403);
  }

  @Test
  void policyPublishesThePrefixesThatInheritATeamsSharing() throws Exception {
    s3.createBucket(b -> b.bucket("teamwork"));
    door.client.setattr("/teamwork", AttributeChange.NONE.withGid(700).withMode(02770));
    for (String key : List.of("open/d/a", "closed/a", "others/a")) {
      put("teamwork", key, new byte[1]);
    }
    door.client.setattr("/teamwork/closed", AttributeChange.NONE.withMode(02700));
    door.client.setattr("/teamwork/others", AttributeChange.NONE.withGid(701).withMode(02770));
    s3.putBucketPolicy(b -> b.bucket("teamwork").policy(publicPrefix("teamwork", "")));
    assertThat(door.client.stat("/teamwork/open/d").mode()).isEqualTo(02770);
    assertThat(visitor.status("/teamwork/open/d/a")).isEqualTo(200);
    assertThat(visitor.status("/teamwork/closed/a")).isEqualTo(403);
    assertThat(visitor.status("/teamwork/others/a")).isEqualTo(403);
  }

  @Test
  void policyThatOnlyAllowsListingReportsMissingKeysOfItsPrefix() throws Exception {
    s3.createBucket(b -> b.bucket("index"));
    put("index", "pub/a", new byte[1]);
    String policy = publicPrefix("index", "pub/").replace("index/pub/", "index/elsewhere/");
    s3.putBucketPolicy(b -> b.bucket("index").policy(policy));
    assertThat(visitor.status("/index/pub/missing")).isEqualTo(404);
    assertThat(visitor.status("/index/pub/a")).isEqualTo(403);
    assertThat(visitor.status("/index/missing")).isEqualTo(403);
  }

  private static void copyToCopies(S3Client user, String key) {
    user.copyObject(
        b -> b.sourceBucket("from").sourceKey(key).destinationBucket("copies").destinationKey("a"));
  }

  @Test
  void userCopiesOnlyThePublicObjectsOfAPrivateBucket() throws Exception {
    try (Gateway gateway = sharedGateway("/_copied", 0700);
        S3Client owner = newUser(gateway, 606);
        S3Client other = newUser(gateway, 607)) {
      byte[] bytes = TestCluster.content(3, 600_000);
      owner.createBucket(b -> b.bucket("from").acl("public-read"));
      owner.putObject(
          b -> b.bucket("from").key("pub/a").tagging("k=v"), RequestBody.fromBytes(bytes));
      owner.putObject(b -> b.bucket("from").key("secret"), RequestBody.fromString("secret"));
      door.client.symlink("../secret", "/_copied/from/pub/link");
      owner.putBucketPolicy(b -> b.bucket("from").policy(publicPrefix("from", "pub/")));
      other.createBucket(b -> b.bucket("copies"));

      copyToCopies(other, "pub/a");
      assertThat(TestCluster.read(door.client, "/_copied/copies/a")).isEqualTo(bytes);
      assertThat(other.getObjectTagging(b -> b.bucket("copies").key("a")).tagSet()).isEmpty();
      assertThat(refusal(() -> copyToCopies(other, "secret"))).isEqualTo(403);
      assertThat(refusal(() -> copyToCopies(other, "pub/link"))).isEqualTo(404);

      String id = other.createMultipartUpload(b -> b.bucket("copies").key("b")).uploadId();
      String etag =
          other
              .uploadPartCopy(
                  b ->
                      b.sourceBucket("from")
                          .sourceKey("pub/a")
                          .copySourceRange("bytes=7-499999")
                          .destinationBucket("copies")
                          .destinationKey("b")
                          .uploadId(id)
                          .partNumber(1))
              .copyPartResult()
              .eTag();
      CompletedPart part = CompletedPart.builder().partNumber(1).eTag(etag).build();
      other.completeMultipartUpload(
          b -> b.bucket("copies").key("b").uploadId(id).multipartUpload(u -> u.parts(part)));
      assertThat(TestCluster.read(door.client, "/_copied/copies/b"))
          .isEqualTo(Arrays.copyOfRange(bytes, 7, 500_000));
    }
  }

  @Test
  void creatingABucketAgainEndsItsAclOnlyIfItsOwnerAsks() throws Exception {
    try (Gateway gateway = sharedGateway("/_again", 0755);
        Visitor anyone = new Visitor(gateway.port());
        S3Client owner = newUser(gateway, 603);
        S3Client writer = newUser(gateway, 604)) {
      owner.createBucket(b -> b.bucket("again").acl("public-read"));
      door.client.setattr("/_again/again", AttributeChange.NONE.withMode(0777));
      owner.createBucket(b -> b.bucket("again").acl("public-read"));
      writer.createBucket(b -> b.bucket("again").acl("private"));
      owner.createBucket(b -> b.bucket("again"));
      assertThat(anyone.status("/again")).isEqualTo(200);
      owner.createBucket(b -> b.bucket("again").acl("private"));
      assertThat(anyone.status("/again")).isEqualTo(403);
    }
  }

  @Test
  void anonymousRequestGetsNoSuchBucketUnlessTheRootIsUnlistable() throws Exception {
    try (Gateway gateway = sharedGateway("/_names", 0755);
        Visitor anyone = new Visitor(gateway.port())) {
      door.client.mkdir("/_names/present", 0755);
      for (String method : List.of("GET", "HEAD", "PUT", "DELETE")) {
        assertThat(anyone.send(method, "/absent/a", "").statusCode()).as(method).isEqualTo(404);
        assertThat(anyone.send(method, "/present/a", "").statusCode()).as(method).isEqualTo(403);
      }
      assertThat(anyone.get("/absent").body()).contains("NoSuchBucket");
      assertThat(anyone.send("PUT", "/absent", "").statusCode()).isEqualTo(403);
      door.client.setattr("/_names", AttributeChange.NONE.withMode(0711));
      assertThat(anyone.status("/another/a")).isEqualTo(403);
    }
  }

  @Test
  void harmlessHeadersAreAcceptedAndObjectLockIsNot() {
    assertThat(
            refusal(() -> s3.createBucket(b -> b.bucket("lock").objectLockEnabledForBucket(true))))
        .isEqualTo(501);
    s3.createBucket(b -> b.bucket("lock"));
    s3.putObject(
        b -> b.bucket("lock").key("a").objectLockLegalHoldStatus("OFF"), RequestBody.empty());
    s3.deleteObject(b -> b.bucket("lock").key("a").bypassGovernanceRetention(true));
    assertThat(list("lock", "", "", 10)).isEmpty();
  }

  @Test
  void corsRulesAnswerPreflightsAndMarkResponses() throws Exception {
    s3.createBucket(b -> b.bucket("cors"));
    String origin = "https://app.example.test";
    String[] preflight = {"Origin", origin, "Access-Control-Request-Method", "GET"};
    assertThat(visitor.send("OPTIONS", "/cors/a", "", preflight).statusCode()).isEqualTo(403);
    CORSRule rule =
        CORSRule.builder()
            .allowedOrigins("https://*.example.test")
            .allowedMethods("GET")
            .exposeHeaders("ETag")
            .maxAgeSeconds(60)
            .build();
    s3.putBucketCors(b -> b.bucket("cors").corsConfiguration(c -> c.corsRules(rule)));
    assertThat(s3.getBucketCors(b -> b.bucket("cors")).corsRules()).containsExactly(rule);
    HttpResponse<String> allowed = visitor.send("OPTIONS", "/cors/a", "", preflight);
    assertThat(allowed.statusCode()).isEqualTo(200);
    assertThat(allowed.headers().firstValue("Access-Control-Max-Age")).hasValue("60");
    HttpResponse<String> denied = visitor.send("GET", "/cors/a", "", "Origin", origin);
    assertThat(denied.statusCode()).isEqualTo(403);
    assertThat(denied.headers().firstValue("Access-Control-Allow-Origin")).hasValue(origin);
    assertThat(visitor.send("GET", "/cors/a", "", "Origin", "https://other.test").headers().map())
        .doesNotContainKey("access-control-allow-origin");
    s3.deleteBucketCors(b -> b.bucket("cors"));
    assertThat(visitor.send("OPTIONS", "/cors/a", "", preflight).statusCode()).isEqualTo(403);
  }

  @Test
  void bucketHasUpToFiftyTagsWhichGoWithIt() throws Exception {
    s3.createBucket(b -> b.bucket("tagged"));
    StringBuilder tags = new StringBuilder("<Tagging><TagSet>");
    for (int i = 1; i <= 51; i++) {
      tags.append("<Tag><Key>k").append(i).append("</Key><Value>a&amp;b</Value></Tag>");
      if (i >= 50) {
        S3Raw put = new S3Raw(door.gateway.port(), "PUT", "/tagged?tagging=");
        assertThat(put.body(tags + "</TagSet></Tagging>").send())
            .isEqualTo(i == 50 ? "204" : "400 InvalidTag");
      }
    }
    assertThat(s3.getBucketTagging(b -> b.bucket("tagged")).tagSet())
        .hasSize(50)
        .allMatch(tag -> tag.value().equals("a&b"));
    s3.deleteBucket(b -> b.bucket("tagged"));
    s3.createBucket(b -> b.bucket("tagged"));
    assertThat(refusal(() -> s3.getBucketTagging(b -> b.bucket("tagged")))).isEqualTo(404);
  }

  @Test
  void signedFormUploadsOnlyWhatItsPolicyAllows() throws Exception {
    s3.createBucket(b -> b.bucket("forms"));
    String json =
        """
        {"expiration":"%s","conditions":[{"bucket":"forms"},["starts-with","$key","in/"],
         ["starts-with","$x-amz-meta-by",""],["content-length-range",1,4]]}
        """
            .formatted(Instant.now().plusSeconds(600));
    String policy = Base64.getEncoder().encodeToString(json.getBytes(UTF_8));
    Map<String, String> fields = new HashMap<>(Map.of("key", "in/${filename}"));
    assertThat(visitor.post("/forms", fields, "text").statusCode()).isEqualTo(403);
    fields.putAll(Map.of("policy", policy, "AWSAccessKeyId", S3Door.KEY, "signature", "wrong"));
    assertThat(visitor.post("/forms", fields, "text").body()).contains("SignatureDoesNotMatch");
    fields.put("signature", Visitor.sign(policy));
    assertThat(visitor.post("/forms", fields, "longer").body()).contains("EntityTooLarge");
    fields.put("x-amz-meta-by", "ann\nx-amz-acl: public-read");
    assertThat(visitor.post("/forms", fields, "text").body()).contains("InvalidArgument");
    assertThat(list("forms", "", "", 10)).isEmpty();
    fields.put("x-amz-meta-by", "ann");
    assertThat(visitor.post("/forms", fields, "text").statusCode()).isEqualTo(204);
    assertThat(get("forms", "in/a.txt")).asString().isEqualTo("text");
    assertThat(s3.headObject(b -> b.bucket("forms").key("in/a.txt")).metadata())
        .containsEntry("by", "ann");
  }

  @Test
  void drainingGatewayClosesConnectionsAndFinishesTheRequestInFlight() throws Exception {
    s3.createBucket(b -> b.bucket("drain"));
    Gateway.Options options = new Gateway.Options("127.0.0.1:0", "/", "", 8, Duration.ofDays(7));
    try (Gateway gateway = Gateway.start(door.client, S3Door.keys(), options);
        Socket slow = new Socket("127.0.0.1", gateway.port());
        Socket kept = new Socket("127.0.0.1", gateway.port())) {
      slow.setSoTimeout(20_000);
      kept.setSoTimeout(20_000);
      String get = new S3Raw(gateway.port(), "GET", "/drain").head();
      S3Raw put =
          new S3Raw(gateway.port(), "PUT", "/drain/slow")
              .with("content-length", "4")
              .with("expect", "100-continue");
      slow.getOutputStream().write(put.head().getBytes(UTF_8));
      assertThat(new String(slow.getInputStream().readNBytes(25), UTF_8)).contains(" 100 ");

      gateway.drain(Duration.ZERO, Duration.ZERO);
      kept.getOutputStream().write(get.getBytes(UTF_8));
      assertThat(new String(kept.getInputStream().readAllBytes(), UTF_8))
          .startsWith("HTTP/1.1 200")
          .contains("Connection: close");

      FutureTask<Void> stopped =
          new FutureTask<>(
              () -> {
                gateway.drain(Duration.ZERO, Duration.ofMinutes(1));
                gateway.close();
                return null;
              });
      assertThat(Thread.ofVirtual().start(stopped).join(Duration.ofMillis(300))).isFalse();
      slow.getOutputStream().write("sand".getBytes(UTF_8));
      assertThat(new String(slow.getInputStream().readAllBytes(), UTF_8))
          .startsWith("HTTP/1.1 200")
          .contains("Connection: close");
      stopped.get(20, TimeUnit.SECONDS);
    }
    assertThat(get("drain", "slow")).asString(UTF_8).isEqualTo("sand");
  }
}
