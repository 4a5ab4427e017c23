package io.sandstore.s3.internal.multipart;

import static io.sandstore.s3.internal.server.SimRequest.BUCKET;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.Identity;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.server.SimRequest;
import io.sandstore.s3.internal.server.SimRequest.Reply;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Checksums, listings and the lifetime of multipart uploads. */
class MultipartTest {

  private static final String FIRST = "a".repeat(5 << 20);
  private static final String LAST = "tail";

  private interface Scenario {
    void run() throws Exception;
  }

  private ObjectStore store;

  private void simulate(Scenario scenario) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          store = new ObjectStore(client, "/");
          scenario.run();
        });
  }

  private SimRequest request(String method, String target) {
    return new SimRequest(store, method, target);
  }

  private String begin(String key, String algorithm, String type) throws IOException {
    SimRequest request = request("POST", key + "?uploads");
    return request
        .with(Sum.ALGORITHM, algorithm)
        .with(Checksums.TYPE, type)
        .ok()
        .all("UploadId")
        .getFirst();
  }

  private SimRequest part(String key, String id, int number) {
    return request("PUT", key + "?partNumber=" + number + "&uploadId=" + id);
  }

  private SimRequest complete(String key, String id, String extra, String... etags) {
    StringBuilder xml = new StringBuilder("<CompleteMultipartUpload>");
    for (int i = 0; i < etags.length; i++) {
      xml.append(
          "<Part><PartNumber>%d</PartNumber><ETag>\"%s\"</ETag>%s</Part>"
              .formatted(i + 1, etags[i], extra));
    }
    return request("POST", key + "?uploadId=" + id).body(xml + "</CompleteMultipartUpload>");
  }

  private static String base64(Sum sum, String text) {
    return Base64.getEncoder().encodeToString(sum.of(text.getBytes(UTF_8)));
  }

  private static byte[] hashOfHashes(String algorithm) throws Exception {
    MessageDigest all = MessageDigest.getInstance(algorithm);
    for (String part : List.of(FIRST, LAST)) {
      all.update(MessageDigest.getInstance(algorithm).digest(part.getBytes(UTF_8)));
    }
    return all.digest();
  }

  @Test
  void uploadedAndCopiedPartsGiveTheEtagAndChecksumsOfS3() throws Exception {
    String etag = HexFormat.of().formatHex(hashOfHashes("MD5")) + "-2";
    String composite = Base64.getEncoder().encodeToString(hashOfHashes("SHA-256")) + "-2";
    List<String> ofParts = List.of(base64(Sum.SHA256, FIRST), base64(Sum.SHA256, LAST));
    String sha256 = Sum.SHA256.header();
    simulate(
        () -> {
          String id = begin("x", "SHA256", "");
          String[] etags = {
            part("x", id, 1).body(FIRST).with(sha256, ofParts.getFirst()).ok().etag(),
            part("x", id, 2).body(LAST).ok().etag()
          };
          assertThat(request("GET", "x?uploadId=" + id).ok().all("ChecksumSHA256"))
              .isEqualTo(ofParts);
          Reply done = complete("x", id, "", etags).with(sha256, composite).ok();
          assertThat(done.etag()).isEqualTo(etag);
          assertThat(done.all("ChecksumType")).containsExactly("COMPOSITE");
          assertThat(request("PUT", "y").with("x-amz-copy-source", "bucket/x").ok().etag())
              .isEqualTo(etag);
          Reply second =
              request("GET", "y?partNumber=2").with("x-amz-checksum-mode", "ENABLED").ok();
          assertThat(second.body()).isEqualTo(LAST);
          assertThat(second.header(sha256)).isEqualTo(ofParts.getLast());
          SimRequest attributes = request("GET", "x?attributes");
          assertThat(
                  attributes
                      .with("x-amz-object-attributes", "Checksum,ObjectParts")
                      .ok()
                      .all("ChecksumSHA256"))
              .containsExactly(composite, ofParts.getFirst(), ofParts.getLast());

          String copy = begin("z", "CRC32", "FULL_OBJECT");
          String[] ranges = {"bytes=0-5242879", "bytes=5242880-5242883"};
          for (int i = 0; i < ranges.length; i++) {
            SimRequest part = part("z", copy, i + 1).with("x-amz-copy-source", "bucket/x");
            assertThat(part.with("x-amz-copy-source-range", ranges[i]).ok().etag())
                .isEqualTo(etags[i]);
          }
          String crc32 = base64(Sum.CRC32, FIRST + LAST);
          done = complete("z", copy, "", etags).with(Sum.CRC32.header(), crc32).ok();
          assertThat(done.etag()).isEqualTo(etag);
          assertThat(done.all("ChecksumCRC32")).containsExactly(crc32);
          assertThat(done.all("ChecksumType")).containsExactly("FULL_OBJECT");
        });
  }

  @Test
  void completionAndItsRetryVerifyEveryClaim() throws Exception {
    String[][] wrong = {
      {"x-amz-checksum-crc32", base64(Sum.CRC32, "other"), "BadDigest"},
      {"x-amz-checksum-crc32", "", "BadDigest"},
      {"x-amz-checksum-sha1", base64(Sum.SHA1, LAST), "BadDigest"},
      {"x-amz-checksum-xxhash64", "AAAAAAAAAAA=", "InvalidRequest"},
      {"x-amz-checksum-type", "COMPOSITE", "BadDigest"},
      {"x-amz-mp-object-size", "5", "InvalidRequest"},
      {"content-md5", base64(Sum.MD5, LAST), "BadDigest"},
    };
    simulate(
        () -> {
          String id = begin("x", "CRC32", "FULL_OBJECT");
          String etag = part("x", id, 1).body(LAST).ok().etag();
          for (Sum sum : List.of(Sum.CRC32, Sum.SHA1)) {
            String element = "<%s>%s</%1$s>".formatted(sum.element(), base64(sum, "other"));
            assertThat(complete("x", id, element, etag).outcome()).isEqualTo("InvalidPart");
          }
          for (String state : List.of("NoSuchKey", "OK")) {
            for (String[] each : wrong) {
              assertThat(complete("x", id, "", etag).with(each[0], each[1]).outcome())
                  .as(each[0])
                  .isEqualTo(each[2]);
            }
            assertThat(request("HEAD", "x").outcome()).isEqualTo(state);
            complete("x", id, "", etag)
                .with("x-amz-checksum-crc32", base64(Sum.CRC32, LAST))
                .with("x-amz-mp-object-size", "4")
                .ok();
          }
          assertThat(complete("x", id, "", "0".repeat(32)).outcome()).isEqualTo("NoSuchUpload");
          for (String pair :
              List.of("SHA1 FULL_OBJECT", "CRC64NVME COMPOSITE", " COMPOSITE", "CRC32 X", "X ")) {
            String[] values = pair.split(" ", -1);
            SimRequest begin = request("POST", "x?uploads").with(Sum.ALGORITHM, values[0]);
            assertThat(begin.with(Checksums.TYPE, values[1]).outcome())
                .as(pair)
                .isEqualTo("InvalidRequest");
          }
        });
  }

  @Test
  void multipartCopyOfAPrivateObjectIsPrivate() throws Exception {
    simulate(
        () -> {
          request("PUT", "secret").body(LAST).ok();
          store.client().setattr("/bucket/secret", AttributeChange.NONE.withMode(0600));
          String id = begin("x", "", "");
          String etag = part("x", id, 1).with("x-amz-copy-source", "bucket/secret").ok().etag();
          complete("x", id, "", etag).ok();
          assertThat(store.client().stat("/bucket/x").mode()).isEqualTo(0600);
        });
  }

  /** Follows the markers with the smallest page size, and returns keys and prefixes. */
  private List<String> listed(String parameters) throws IOException {
    List<String> names = new ArrayList<>();
    String markers = "";
    for (int pages = 0; ; pages++) {
      assertThat(pages).as("pages after %s", names).isLessThan(10);
      Reply page = request("GET", "?uploads&max-uploads=1" + parameters + markers).ok();
      assertThat(page.all("Key").size() + page.all("Prefix").size()).isLessThanOrEqualTo(2);
      names.addAll(page.all("Key"));
      page.all("Prefix").stream().skip(1).forEach(names::add);
      if (page.all("IsTruncated").equals(List.of("false"))) {
        return names;
      }
      markers =
          "&key-marker=%s&upload-id-marker=%s"
              .formatted(
                  Uris.encode(page.all("NextKeyMarker").getFirst(), false),
                  page.all("NextUploadIdMarker").getFirst());
    }
  }

  @Test
  void uploadsAreListedByKeyWithMarkersPrefixAndDelimiter() throws Exception {
    simulate(
        () -> {
          for (String key : List.of("z", "d/2", "b", "d/e/3", "b", "d/1", "a+")) {
            begin(key, "", "");
          }
          assertThat(listed("")).containsExactly("a+", "b", "b", "d/1", "d/2", "d/e/3", "z");
          assertThat(listed("&delimiter=/")).containsExactly("a+", "b", "b", "d/", "z");
          assertThat(listed("&delimiter=/&prefix=d/")).containsExactly("d/1", "d/2", "d/e/");
          assertThat(listed("&prefix=z")).containsExactly("z");
          assertThat(request("GET", "?uploads&key-marker=b").ok().all("Key"))
              .containsExactly("d/1", "d/2", "d/e/3", "z");
          assertThat(request("GET", "?uploads&prefix=a&encoding-type=url").ok().all("Key"))
              .containsExactly("a%2B");
        });
  }

  @Test
  void uploadOfRelease020IsListedAndCompleted() throws Exception {
    simulate(
        () -> {
          String id = "f".repeat(32);
          String directory = store.scratch() + "/" + BUCKET + "/" + id;
          store.client().mkdirs(directory);
          for (var file : Map.of("upload", "old", "00001", LAST).entrySet()) {
            byte[] bytes = file.getValue().getBytes(UTF_8);
            store
                .files()
                .publish(
                    directory + "/" + file.getKey(), bytes, 0600, Map.of(), WholeFiles.NOTHING);
          }
          new Uploads(store).removeOrphaned(BUCKET);
          assertThat(listed("")).containsExactly("old");
          String etag = request("GET", "old?uploadId=" + id).ok().etag();
          assertThat(complete("old", id, "", etag).ok().etag()).matches("[0-9a-f]{32}-1");
          assertThat(request("GET", "old").ok().body()).isEqualTo(LAST);
        });
  }

  @Test
  void recreatedBucketHasNoUploads() throws Exception {
    simulate(
        () -> {
          String id = begin("x", "", "");
          String etag = part("x", id, 1).body(LAST).ok().etag();
          store.client().rmdir("/" + BUCKET);
          assertThat(part("x", id, 2).body(LAST).outcome()).isEqualTo("NoSuchBucket");
          store.client().mkdir("/" + BUCKET, 0755);
          assertThat(listed("")).isEmpty();
          assertThat(part("x", id, 2).body(LAST).outcome()).isEqualTo("NoSuchUpload");
          assertThat(complete("x", id, "", etag).outcome()).isEqualTo("NoSuchUpload");
          String current = begin("x", "", "");
          new Uploads(store).removeForgotten(BUCKET, Instant.EPOCH, Duration.ofDays(7));
          assertThat(store.client().readdir(store.scratch() + "/" + BUCKET))
              .map(entry -> entry.name())
              .containsExactly(current);
        });
  }

  @Test
  void userStagesNothingWhereItCannotWrite() throws Exception {
    simulate(
        () -> {
          ObjectStore root = store;
          for (String path : List.of("/scratch", "/bucket/own")) {
            root.client().mkdir(path, 0700);
            root.client().setattr(path, AttributeChange.NONE.withOwner(500, 500));
          }
          store = new ObjectStore(root.client().as(Identity.of(500, 500)), "/", "/scratch");
          assertDenied(() -> begin("x", "", ""));
          assertDenied(() -> begin("new/x", "", ""));
          assertThat(root.client().readdir("/scratch")).isEmpty();
          String id = begin("own/new/x", "", "");
          part("own/new/x", id, 1).body(LAST).ok();
          root.client().setattr("/bucket/own", AttributeChange.NONE.withMode(0500));
          assertDenied(() -> part("own/new/x", id, 2).body(LAST).send());
        });
  }

  private static void assertDenied(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES));
  }
}
