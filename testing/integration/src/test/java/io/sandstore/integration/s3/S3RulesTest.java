package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.Gateway;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;

/**
 * What S3 answers to whom, rule by rule: what ceph's s3-tests ask, in requests of our own. A prefix
 * a test; docs/guides/s3.md lists what is refused.
 */
@Tag("long")
@Tag("integration")
class S3RulesTest {

  private static final String BUCKET = "/rules/";
  @TempDir private static Path directory;
  private static S3Door door;
  private String prefix = "";

  @BeforeAll
  static void start() throws Exception {
    door = new S3Door(directory);
    door.s3.createBucket(b -> b.bucket("rules"));
    door.s3.createBucket(b -> b.bucket("bad"));
  }

  @AfterAll
  static void stop() throws Exception {
    if (door != null) {
      door.close();
    }
  }

  @BeforeEach
  void choosePrefix(TestInfo test) {
    prefix = test.getTestMethod().orElseThrow().getName() + "/";
  }

  private static S3Raw ask(String method, String target) {
    return new S3Raw(door.gateway.port(), method, target);
  }

  private S3Raw object(String method, String name) {
    return ask(method, BUCKET + prefix + name);
  }

  private String put(String name, String body) throws Exception {
    return header(object("PUT", name).body(body).answer(), "ETag");
  }

  private static String header(String answer, String name) {
    Matcher matcher = Pattern.compile("(?im)^" + name + ": (.*?)\\r?$").matcher(answer);
    return matcher.find() ? matcher.group(1) : "";
  }

  private static String body(String answer) {
    return answer.substring(answer.indexOf("\r\n\r\n") + 4);
  }

  private static List<String> all(String answer, String element) {
    List<String> found = new ArrayList<>();
    Matcher matcher = Pattern.compile("<" + element + ">([^<]*)</" + element + ">").matcher(answer);
    while (matcher.find()) {
      found.add(matcher.group(1));
    }
    return found;
  }

  private String list(String parameters) throws Exception {
    return ask("GET", "/rules?" + parameters + "prefix=" + prefix.replace("/", "%2F")).answer();
  }

  @Test
  void aRangeIsAnsweredWithItsPlace() throws Exception {
    put("x", "0123456789");
    put("empty", "");
    String[][] ranges = {
      {"bytes=4-7", "206", "bytes 4-7/10", "4567"},
      {"bytes=4-", "206", "bytes 4-9/10", "456789"},
      {"bytes=-3", "206", "bytes 7-9/10", "789"},
      {"bytes=-30", "206", "bytes 0-9/10", "0123456789"},
      {"bytes=8-99", "206", "bytes 8-9/10", "89"},
      {"bytes=7-4", "200", "", "0123456789"},
      {"lines=1-2", "200", "", "0123456789"},
    };
    for (String[] range : ranges) {
      String answer = object("GET", "x").with("range", range[0]).answer();
      assertThat(answer).as(range[0]).startsWith("HTTP/1.1 " + range[1]);
      assertThat(header(answer, "Content-Range")).isEqualTo(range[2]);
      assertThat(body(answer)).isEqualTo(range[3]);
    }
    assertThat(object("GET", "x").with("range", "bytes=10-").send()).isEqualTo("416 InvalidRange");
    assertThat(object("GET", "empty").with("range", "bytes=0-1").send())
        .isEqualTo("416 InvalidRange");
  }

  @Test
  void whatHasNotChangedIsNotSentAndSaysWhatItIs() throws Exception {
    String etag = put("x", "abc");
    String same = object("GET", "x").with("if-none-match", etag).answer();
    assertThat(same).startsWith("HTTP/1.1 304");
    assertThat(header(same, "ETag")).isEqualTo(etag);
    String[][] conditions = {
      {"if-none-match", "\"other\"", "200"},
      {"if-match", etag, "200"},
      {"if-match", "\"other\"", "412 PreconditionFailed"},
      {"if-modified-since", "Sat, 29 Oct 1994 19:43:31 GMT", "200"},
      {"if-modified-since", "Fri, 29 Oct 2094 19:43:31 GMT", "304"},
      {"if-unmodified-since", "Sat, 29 Oct 1994 19:43:31 GMT", "412 PreconditionFailed"},
      {"if-unmodified-since", "Fri, 29 Oct 2094 19:43:31 GMT", "200"},
    };
    for (String[] condition : conditions) {
      assertThat(object("GET", "x").with(condition[0], condition[1]).send())
          .as(condition[0] + " " + condition[1])
          .isEqualTo(condition[2]);
    }
  }

  @Test
  void aWriteOnConditionLeavesWhatIsThereIfItIsNotMet() throws Exception {
    assertThat(object("PUT", "x").body("a").with("if-match", "*").send())
        .isEqualTo("404 NoSuchKey");
    assertThat(object("PUT", "x").body("a").with("if-none-match", "*").send()).isEqualTo("200");
    assertThat(object("PUT", "x").body("b").with("if-none-match", "*").send())
        .isEqualTo("412 PreconditionFailed");
    assertThat(object("PUT", "x").body("b").with("if-match", "\"other\"").send())
        .isEqualTo("412 PreconditionFailed");
    assertThat(object("DELETE", "x").with("if-match", "\"other\"").send())
        .isEqualTo("412 PreconditionFailed");
    assertThat(object("DELETE", "x").with("x-amz-if-match-size", "7").send())
        .isEqualTo("501 NotImplemented");
    assertThat(body(object("GET", "x").answer())).isEqualTo("a");
    assertThat(put("empty", "")).isEqualTo("\"d41d8cd98f00b204e9800998ecf8427e\"");
    assertThat(put("empty", "")).isEqualTo("\"d41d8cd98f00b204e9800998ecf8427e\"");
  }

  @Test
  void listsEndWhereTheyAreToldAndGoOnThere() throws Exception {
    for (String name : new String[] {"a", "b%20c", "d/1", "d/2", "e%2B"}) {
      put(name, "");
    }
    assertThat(all(list("delimiter=%2F&encoding-type=url&"), "Key"))
        .containsExactly(prefix + "a", prefix + "b%20c", prefix + "e%2B");
    String none = list("max-keys=0&");
    assertThat(all(none, "IsTruncated")).containsExactly("false");
    assertThat(all(none, "Key")).isEmpty();
    assertThat(ask("GET", "/rules?max-keys=blah").send()).isEqualTo("400 InvalidArgument");
    assertThat(all(list("delimiter=&"), "Key")).hasSize(5);
    assertThat(list("delimiter=&")).doesNotContain("<Delimiter>");
    assertThat(list("delimiter=%0A&")).contains("<Delimiter>&#10;</Delimiter>");
    assertThat(all(list("marker=zzz&"), "Key")).isEmpty();
    String first = list("delimiter=%2F&list-type=2&max-keys=3&");
    assertThat(all(first, "KeyCount")).containsExactly("3");
    assertThat(first).doesNotContain("<Owner>");
    String token = all(first, "NextContinuationToken").getFirst().replace("=", "%3D");
    String second = list("continuation-token=" + token + "&list-type=2&");
    assertThat(all(second, "Key")).containsExactly(prefix + "e+");
    assertThat(ask("GET", "/rules?continuation-token=%21&list-type=2").send())
        .isEqualTo("400 InvalidArgument");
  }

  @Test
  void aCopyHasWhatItsDirectiveSays() throws Exception {
    object("PUT", "x")
        .body("abc")
        .with("x-amz-meta-colour", "sand")
        .with("content-type", "text/x")
        .answer();
    String source = BUCKET + prefix + "x";
    assertThat(object("PUT", "y").with("x-amz-copy-source", source).send()).isEqualTo("200");
    assertThat(header(object("HEAD", "y").answer(), "x-amz-meta-colour")).isEqualTo("sand");
    S3Raw replaced =
        object("PUT", "x")
            .with("x-amz-copy-source", source)
            .with("x-amz-meta-size", "small")
            .with("x-amz-metadata-directive", "REPLACE");
    assertThat(replaced.send()).isEqualTo("200");
    String now = object("GET", "x").answer();
    assertThat(header(now, "x-amz-meta-size")).isEqualTo("small");
    assertThat(header(now, "x-amz-meta-colour")).isEmpty();
    assertThat(body(now)).isEqualTo("abc");
    assertThat(object("PUT", "x").with("x-amz-copy-source", source).send())
        .isEqualTo("400 InvalidRequest");
    assertThat(object("PUT", "z").with("x-amz-copy-source", source + "-not").send())
        .isEqualTo("404 NoSuchKey");
    assertThat(object("PUT", "z").with("x-amz-copy-source", "/no-such-bucket/x").send())
        .isEqualTo("404 NoSuchBucket");
    assertThat(
            object("PUT", "z")
                .with("x-amz-copy-source", source)
                .with("x-amz-metadata-directive", "replace")
                .send())
        .isEqualTo("400 InvalidArgument");
    assertThat(
            object("PUT", "z")
                .with("x-amz-copy-source", source)
                .with("x-amz-copy-source-if-match", "\"other\"")
                .send())
        .isEqualTo("412 PreconditionFailed");
  }

  private String complete(String id, String parts) throws Exception {
    return object("POST", "x?uploadId=" + id)
        .body("<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>")
        .send();
  }

  private static String part(int number, String etag) {
    return "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>".formatted(number, etag);
  }

  @Test
  void anUploadIsCompletedOnlyWithThePartsThatItHas() throws Exception {
    String id = all(object("POST", "x?uploads=").answer(), "UploadId").getFirst();
    String small =
        header(object("PUT", "x?partNumber=1&uploadId=" + id).body("a").answer(), "ETag");
    String second =
        header(object("PUT", "x?partNumber=2&uploadId=" + id).body("b").answer(), "ETag");
    assertThat(complete(id, "")).isEqualTo("400 MalformedXML");
    assertThat(complete("0", part(1, small))).isEqualTo("404 NoSuchUpload");
    assertThat(complete(id, part(3, small))).isEqualTo("400 InvalidPart");
    assertThat(complete(id, part(1, "other"))).isEqualTo("400 InvalidPart");
    assertThat(complete(id, part(2, second) + part(1, small))).isEqualTo("400 InvalidPartOrder");
    assertThat(complete(id, part(1, small) + part(2, second))).isEqualTo("400 EntityTooSmall");
    assertThat(object("PUT", "x?partNumber=10001&uploadId=" + id).body("a").send())
        .isEqualTo("400 InvalidArgument");
    assertThat(object("GET", "x").send()).isEqualTo("404 NoSuchKey");
    assertThat(complete(id, part(1, small))).isEqualTo("200");
    assertThat(body(object("GET", "x").answer())).isEqualTo("a");
    assertThat(object("DELETE", "x?uploadId=" + id).send()).isEqualTo("404 NoSuchUpload");
  }

  @Test
  void partsOfAnObjectCanBeAskedForByNumber() throws Exception {
    String id = all(object("POST", "x?uploads=").answer(), "UploadId").getFirst();
    String large = "l".repeat(5 << 20);
    String first =
        header(object("PUT", "x?partNumber=1&uploadId=" + id).body(large).answer(), "ETag");
    String second =
        header(object("PUT", "x?partNumber=7&uploadId=" + id).body("end").answer(), "ETag");
    assertThat(complete(id, part(1, first) + part(7, second))).isEqualTo("200");
    String last = object("GET", "x?partNumber=2").answer();
    assertThat(last).startsWith("HTTP/1.1 206");
    assertThat(body(last)).isEqualTo("end");
    assertThat(header(last, "x-amz-mp-parts-count")).isEqualTo("2");
    assertThat(object("GET", "x?partNumber=3").send()).isEqualTo("400 InvalidPart");
    String said =
        object("GET", "x?attributes=")
            .with("x-amz-object-attributes", "ObjectSize,ObjectParts")
            .answer();
    assertThat(all(said, "ObjectSize")).containsExactly(Integer.toString(large.length() + 3));
    assertThat(all(said, "Size")).containsExactly(Integer.toString(large.length()), "3");
    put("y", "whole");
    assertThat(body(object("GET", "y?partNumber=1").answer())).isEqualTo("whole");
    assertThat(object("GET", "y?partNumber=2").send()).isEqualTo("400 InvalidPart");
  }

  @Test
  void getDuringAnOverwriteInPlaceEndsBeforeItsLength() throws Exception {
    int size = 32 << 20; // more than the gateway and the sockets buffer
    put("x", "o".repeat(size));
    try (Socket socket = new Socket()) {
      socket.setReceiveBufferSize(64 << 10);
      socket.setSoTimeout(20_000);
      socket.connect(new InetSocketAddress("127.0.0.1", door.gateway.port()));
      socket
          .getOutputStream()
          .write(object("GET", "x").with("connection", "close").head().getBytes(UTF_8));
      assertThat(socket.getInputStream().readNBytes(4096)).asString().startsWith("HTTP/1.1 200");
      try (SandFile file = door.client.open(BUCKET + prefix + "x", Set.of(OpenFlag.O_WRONLY), 0)) {
        file.write(ByteBuffer.wrap(new byte[] {'n'}), 0);
        file.write(ByteBuffer.wrap(new byte[] {'n'}), size - 1);
      }
      String rest = new String(socket.getInputStream().readAllBytes(), UTF_8);
      assertThat(rest.indexOf('n')).as("position of a new byte").isEqualTo(-1);
    }
  }

  @Test
  void failedConditionIsNamedInTheError() throws Exception {
    put("x", "abc");
    assertThat(all(object("PUT", "x").body("b").with("if-none-match", "*").answer(), "Condition"))
        .containsExactly("If-None-Match");
  }

  @Test
  void checksumIsVerifiedOnRequestsThatNeedNoBody() throws Exception {
    put("x", "abc");
    for (S3Raw request :
        List.of(object("DELETE", "x"), object("GET", "x"), ask("PUT", "/unmade"))) {
      assertThat(request.with("content-md5", "AAAAAAAAAAAAAAAAAAAAAA==").send())
          .isEqualTo("400 BadDigest");
    }
    assertThat(object("GET", "x").send()).isEqualTo("200");
    assertThat(ask("HEAD", "/unmade").send()).isEqualTo("404");
  }

  @Test
  void deletingABucketRemovesItsUploads() throws Exception {
    assertThat(ask("PUT", "/staged").send()).isEqualTo("200");
    assertThat(ask("POST", "/staged/x?uploads=").send()).isEqualTo("200");
    assertThat(ask("DELETE", "/staged").send()).isEqualTo("204");
    long start = System.nanoTime();
    while (!door.client.readdir("/.s3-uploads/staged").isEmpty()) { // follows the response
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofSeconds(30));
      Thread.sleep(20);
    }
  }

  @Test
  void headersComeBackAsTheyWereSent() throws Exception {
    for (Charset charset : List.of(ISO_8859_1, UTF_8)) { // clients send either, and sign the text
      S3Raw put = object("PUT", "x").body("abc").with("x-amz-meta-colour", "s\u00e4nd");
      put.charset = charset;
      assertThat(put.send()).isEqualTo("200");
      S3Raw head = object("HEAD", "x");
      head.charset = charset;
      assertThat(header(head.answer(), "x-amz-meta-colour")).isEqualTo("s\u00e4nd");
    }
    String[][] encodings = {
      {"gzip, aws-chunked", "gzip"},
      {"aws-chunked, aws-chunked", ""},
      {"deflate, aws-chunked, gzip", "deflate, gzip"},
    };
    for (String[] encoding : encodings) {
      object("PUT", "x").body("abc").with("content-encoding", encoding[0]).answer();
      assertThat(header(object("HEAD", "x").answer(), "Content-Encoding")).isEqualTo(encoding[1]);
    }
    assertThat(
            header(object("GET", "x?response-content-type=text%2Fother").answer(), "Content-Type"))
        .isEqualTo("text/other");
  }

  @Test
  void aBodyMayComeWithoutItsLength() throws Exception {
    S3Raw open = object("PUT", "x").with("transfer-encoding", "chunked");
    open.body = "3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n".getBytes(UTF_8);
    assertThat(open.send()).isEqualTo("200");
    assertThat(body(object("GET", "x").answer())).isEqualTo("abcde");
  }

  @Test
  void sumsThatAreWrongOrNoneAreRefused() throws Exception {
    for (String sum : List.of("crc32", "crc32c", "crc64nvme", "sha1", "sha256")) {
      assertThat(object("PUT", "x").body("a").with("x-amz-checksum-" + sum, "bad").send())
          .as(sum)
          .isEqualTo("400 BadDigest");
    }
    assertThat(object("GET", "x").send()).isEqualTo("404 NoSuchKey");
  }

  @Test
  void bucketsHaveNamesOfHostsAndMayBeMadeAgain() throws Exception {
    for (String bad : List.of("a", "192.168.5.123", "foo..bar", "foo.-bar", "foo_bar", "foo-")) {
      assertThat(ask("PUT", "/" + bad).send()).as(bad).isEqualTo("400 InvalidBucketName");
    }
    put("kept", "");
    assertThat(ask("PUT", "/rules").send()).isEqualTo("200");
    assertThat(object("GET", "kept").send()).isEqualTo("200");
    assertThat(ask("DELETE", "/rules").send()).isEqualTo("409 BucketNotEmpty");
    assertThat(ask("PUT", "/page-1").send() + ask("PUT", "/page-2").send()).isEqualTo("200200");
    String first = ask("GET", "/?max-buckets=1&prefix=page-").answer();
    assertThat(all(first, "Name")).containsExactly("page-1");
    String token = all(first, "ContinuationToken").getFirst().replace("=", "%3D");
    String rest = ask("GET", "/?continuation-token=" + token + "&prefix=page-").answer();
    assertThat(all(rest, "Name")).containsExactly("page-2");
    assertThat(all(rest, "ContinuationToken")).isEmpty();
    assertThat(ask("DELETE", "/page-1").send()).isEqualTo("204");
    assertThat(ask("DELETE", "/page-1").send()).isEqualTo("404 NoSuchBucket");
  }

  @Test
  void whatIsPrivateMayBeSaidToBePrivate() throws Exception {
    put("x", "");
    assertThat(object("PUT", "x?acl=").with("x-amz-acl", "private").send()).isEqualTo("200");
    assertThat(object("PUT", "x?acl=").with("x-amz-acl", "public-read").send())
        .isEqualTo("501 NotImplemented");
    assertThat(object("PUT", "y?acl=").with("x-amz-acl", "private").send())
        .isEqualTo("404 NoSuchKey");
  }

  @Test
  void emptyDirectoryIsAnObjectUntilItIsDeleted() throws Exception {
    door.client.mkdirs(BUCKET + prefix + "empty");
    assertThat(all(list(""), "Key")).containsExactly(prefix + "empty/");
    String found = object("GET", "empty/").answer();
    assertThat(found).startsWith("HTTP/1.1 200");
    assertThat(header(found, "ETag")).isEqualTo("\"d41d8cd98f00b204e9800998ecf8427e\"");
    assertThat(object("PUT", "copy/").with("x-amz-copy-source", BUCKET + prefix + "empty/").send())
        .isEqualTo("200");
    assertThat(object("DELETE", "empty/").send()).isEqualTo("204");
    assertThat(all(list(""), "Key")).containsExactly(prefix + "copy/");
  }

  @Test
  void lifecycleRuleIsReturnedAnnouncedAndApplied() throws Exception {
    assertThat(ask("PUT", "/aging").send()).isEqualTo("200");
    assertThat(ask("GET", "/aging?lifecycle=").send())
        .isEqualTo("404 NoSuchLifecycleConfiguration");
    assertThat(ask("PUT", "/aging/kept").body("a").send()).isEqualTo("200");
    assertThat(ask("PUT", "/aging/old/x").body("a").send()).isEqualTo("200");
    String rule =
        "<Rule><ID>r</ID><Filter><Prefix>old/</Prefix></Filter><Status>Enabled</Status>"
            + "<Expiration><Date>2020-01-01T00:00:00.000Z</Date></Expiration></Rule>";
    String rules = "<LifecycleConfiguration>" + rule + "</LifecycleConfiguration>";
    assertThat(ask("PUT", "/aging?lifecycle=").body(rules).send()).isEqualTo("200");
    assertThat(ask("GET", "/aging?lifecycle=").answer()).contains(rule);
    assertThat(header(ask("PUT", "/aging/old/y").body("a").answer(), "x-amz-expiration"))
        .isEqualTo("expiry-date=\"Wed, 01 Jan 2020 00:00:00 GMT\", rule-id=\"r\"");
    TestCluster.await(() -> ask("HEAD", "/aging/old/x").send().startsWith("404"));
    assertThat(ask("HEAD", "/aging/kept").answer())
        .startsWith("HTTP/1.1 200")
        .doesNotContain("x-amz-expiration");
    assertThat(ask("DELETE", "/aging?lifecycle=").send()).isEqualTo("204");
    assertThat(ask("GET", "/aging?lifecycle=").send())
        .isEqualTo("404 NoSuchLifecycleConfiguration");
  }

  @Test
  void theStatusShowsTheGatewayAndItsClients() throws Exception {
    door.client.showAsDoor("s3", "here:1", () -> 3);
    List<String> shown = List.of();
    for (int i = 0; i < 100 && shown.isEmpty(); i++) { // it is said by a thread of its own
      shown = door.nodes.run("status").lines().stream().filter(l -> l.startsWith("s3 ")).toList();
    }
    assertThat(shown).contains("s3 here:1, clients: 3");
  }

  // --- What is wrong with a request is said by its name, and nothing is written ---

  private static S3Raw bad(String body) {
    return ask("PUT", "/bad/x").body(body);
  }

  private static void assertNothingWasWritten() {
    assertThat(door.s3.listObjectsV2(b -> b.bucket("bad").prefix("x")).contents()).isEmpty();
  }

  @Test
  void forgedAndStaleRequestsAreRefused() throws Exception {
    S3Raw forged = bad("abc");
    forged.secret = "other";
    assertThat(forged.send()).isEqualTo("403 SignatureDoesNotMatch");
    S3Raw old = bad("abc");
    old.time = old.time.minusSeconds(1000);
    assertThat(old.send()).isEqualTo("403 RequestTimeTooSkewed");
    S3Raw early = bad("abc");
    early.time = early.time.plusSeconds(1000);
    assertThat(early.send()).isEqualTo("403 RequestTimeTooSkewed");
    assertNothingWasWritten();
  }

  @Test
  void bodiesThatAreNotWhatTheySayAreRefused() throws Exception {
    assertThat(bad("abc").with("content-length", "5").send()).startsWith("400");
    String hash = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ac"; // abd
    assertThat(bad("abc").with("x-amz-content-sha256", hash).send())
        .isEqualTo("400 XAmzContentSHA256Mismatch");
    assertThat(bad("abc").with("content-md5", "1B2M2Y8AsgTpgAmY7PhCfg==").send())
        .isEqualTo("400 BadDigest");
    assertThat(bad("abc").with("content-md5", "short").send()).isEqualTo("400 InvalidDigest");
    assertThat(bad("abc").with("x-amz-checksum-crc32", "AAAAAA==").send())
        .isEqualTo("400 BadDigest");
    String trailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
    String chunks = "3\r\nabc\r\n0\r\nx-amz-checksum-crc32:%s\r\n\r\n";
    for (String[] each :
        new String[][] {
          {"3", "AAAAAA==", "400 BadDigest"},
          {"2", "NSRBwg==", "400 IncompleteBody"},
          {"4", "NSRBwg==", "400 IncompleteBody"},
        }) {
      assertThat(
              bad(chunks.formatted(each[1]))
                  .with("x-amz-content-sha256", trailer)
                  .with("x-amz-trailer", "x-amz-checksum-crc32")
                  .with("x-amz-decoded-content-length", each[0])
                  .send())
          .isEqualTo(each[2]);
    }
    String forged = "3;chunk-signature=%s\r\nabc\r\n0;chunk-signature=%<s\r\n\r\n";
    assertThat(
            bad(forged.formatted("0".repeat(64)))
                .with("x-amz-content-sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD")
                .with("x-amz-decoded-content-length", "3")
                .send())
        .isEqualTo("403 SignatureDoesNotMatch");
    assertNothingWasWritten();
  }

  @Test
  void whatIsNotSupportedIsNamed() throws Exception {
    assertThat(ask("GET", "/bad?replication=").send()).isEqualTo("501 NotImplemented");
    assertThat(ask("PUT", "/bad?replication=").send()).isEqualTo("501 NotImplemented");
    assertThat(bad("abc").with("x-amz-acl", "public-read").send()).isEqualTo("501 NotImplemented");
    assertThat(bad("abc").with("x-amz-server-side-encryption", "AES256").send())
        .isEqualTo("501 NotImplemented");
    assertThat(ask("GET", "/no-such-bucket").send()).isEqualTo("404 NoSuchBucket");
    assertThat(ask("GET", "/bad/x").send()).isEqualTo("404 NoSuchKey");
    assertThat(ask("GET", "/..%2Fetc/x").send()).isEqualTo("404 NoSuchBucket");
    assertNothingWasWritten();
  }

  @Test
  void xmlBombsAreRefused() throws Exception {
    String bomb =
        "<!DOCTYPE d [<!ENTITY a \"aaaa\"><!ENTITY b \"&a;&a;\">]><Delete><Object><Key>&b;</Key></Object></Delete>";
    assertThat(ask("POST", "/bad?delete=").body(bomb).send()).isEqualTo("400 MalformedXML");
  }

  @Test
  void aBucketMayBeAHost() throws Exception {
    S3Raw put = ask("PUT", "/by/host").body("abc").with("host", "bad." + S3Door.DOMAIN);
    assertThat(put.send()).isEqualTo("200");
    assertThat(ask("GET", "/bad/by/host").send()).isEqualTo("200");
  }

  @Test
  void moreRequestsAtATimeThanAllowedAreToldToSlowDown() throws Exception {
    Gateway.Options one = new Gateway.Options("127.0.0.1:0", "/", "", 1, Duration.ofDays(7));
    try (Gateway narrow = Gateway.start(door.client, S3Door.keys(), one);
        Socket first = new Socket("127.0.0.1", narrow.port())) {
      S3Raw waits = new S3Raw(narrow.port(), "PUT", "/bad/x").with("content-length", "5");
      first.getOutputStream().write(waits.head().getBytes(UTF_8)); // and none of the bytes
      String answer = "200";
      for (int i = 0; i < 1000 && answer.equals("200"); i++) {
        answer = new S3Raw(narrow.port(), "GET", "/bad").send();
      }
      assertThat(answer).isEqualTo("503 SlowDown");
    }
    assertNothingWasWritten();
  }

  @Test
  void aThousandConnectionsThatSayNothingKeepNobodyOut() throws Exception {
    List<Socket> idle = new ArrayList<>();
    try {
      for (int i = 0; i < 1000; i++) {
        Socket socket = new Socket("127.0.0.1", door.gateway.port());
        idle.add(socket);
        if (i % 2 == 0) {
          socket.getOutputStream().write("PUT /bad/x HTTP/1.1\r\nhost: ".getBytes());
        }
      }
      door.s3.putObject(b -> b.bucket("bad").key("served"), RequestBody.fromString("yes"));
      assertThat(door.s3.getObjectAsBytes(b -> b.bucket("bad").key("served")).asUtf8String())
          .isEqualTo("yes");
    } finally {
      for (Socket socket : idle) {
        socket.close();
      }
    }
  }
}
