package io.sandstore.s3.internal.object;

import static io.sandstore.s3.internal.server.SimRequest.BUCKET;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.server.SimRequest;
import io.sandstore.s3.internal.server.SimRequest.Reply;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.zip.CRC32;
import org.junit.jupiter.api.Test;

/** ETags, checksums and conditions of objects that are written with one request or as files. */
class ObjectIntegrityTest {

  private static final String MD5_OF_ABC = "900150983cd24fb0d6963f7d28e17f72";
  private static final String CRC32_OF_ABC = "NSRBwg==";
  private static final String CRC32 = "x-amz-checksum-crc32";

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

  private SimRequest copy(String from, String to) {
    return request("PUT", to).with("x-amz-copy-source", BUCKET + "/" + from);
  }

  private String etag(String key) throws IOException {
    return request("HEAD", key).ok().etag();
  }

  /** Writes to a file in place and sets its mtime to a constant. */
  private FileStat write(String name, long offset, String text) throws IOException {
    String path = "/" + BUCKET + "/" + name;
    try (SandFile file =
        store.client().open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)), offset);
    }
    return store.client().setattr(path, AttributeChange.NONE.withMtime(1));
  }

  @Test
  void etagOfAPutIsTheMd5AndACopyKeepsIt() throws Exception {
    simulate(
        () -> {
          assertThat(request("PUT", "small").body("abc").ok().etag()).isEqualTo(MD5_OF_ABC);
          String large = "7707d6ae4e027c70eea2a935c2296f21"; // of a million times "a"
          assertThat(request("PUT", "large").body("a".repeat(1_000_000)).ok().etag())
              .isEqualTo(large);
          write("file", 0, "abc");
          Map<String, String> etags =
              Map.of("small", MD5_OF_ABC, "large", large, "file", etag("file"));
          for (var source : etags.entrySet()) {
            assertThat(copy(source.getKey(), "copy").ok().etag()).isEqualTo(source.getValue());
            assertThat(etag("copy")).isEqualTo(source.getValue());
            write("copy", 0, "x");
            assertThat(etag("copy")).isNotEqualTo(source.getValue());
          }
        });
  }

  @Test
  void etagOfAFileChangesWithItsBytesOnly() throws Exception {
    simulate(
        () -> {
          FileStat first = write("file", 0, "label=0");
          assertThat(etag("file"))
              .as("as in release 0.2.0")
              .isEqualTo("%016x%016x%012x-1".formatted(first.inode(), 1_000_000, 7));
          Set<String> seen = new HashSet<>(Set.of(etag("file")));
          for (int i = 1; i <= 3; i++) {
            write("file", 6, Integer.toString(i));
            assertThat(seen.add(etag("file"))).as("same size and mtime").isTrue();
          }
          String last = etag("file");
          store.client().setattr("/bucket/file", AttributeChange.NONE.withMode(0600));
          store.client().xattrs("/bucket/file").set(Attributes.TAGS, "a: b\n".getBytes(UTF_8));
          store.client().rename("/bucket/file", "/bucket/moved");
          assertThat(etag("moved")).isEqualTo(last);
        });
  }

  @Test
  void conditionsSeeAnOverwriteWithTheSameSizeAndMtime() throws Exception {
    simulate(
        () -> {
          FileStat old = write("file", 0, "old");
          String etag = etag("file");
          write("file", 0, "new");
          Reply put = request("PUT", "file").body("put").with("if-match", etag).send();
          assertThat(put.outcome()).isEqualTo("PreconditionFailed");
          assertThat(put.body()).isEqualTo("{Condition=If-Match}");
          assertThat(request("PUT", "file").with("if-none-match", "*").send().body())
              .isEqualTo("{Condition=If-None-Match}");
          assertThat(copy("file", "b").with("x-amz-copy-source-if-none-match", "*").send().body())
              .isEqualTo("{Condition=x-amz-copy-source-If-None-Match}");
          WholeFiles.Condition unchanged = new WholeFiles.Condition.Unchanged(old);
          assertThatThrownBy(
                  () -> store.files().expectingOverwrites(0).unlink("/bucket/file", unchanged))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EEXIST));
          assertThat(request("GET", "file").ok().body()).isEqualTo("new");
        });
  }

  @Test
  void everyOperationUsesTheSameEtagOfAnOverwrittenFile() throws Exception {
    simulate(
        () -> {
          for (String key : new String[] {"replaced", "deleted"}) {
            write(key, 0, "old");
            write(key, 0, "new");
          }
          String etag = etag("replaced");
          assertThat(request("GET", "replaced").ok().etag()).isEqualTo(etag);
          assertThat(copy("replaced", "copy").ok().etag()).isEqualTo(etag);
          request("PUT", "replaced").body("put").with("if-match", etag).ok();
          store.delete(BUCKET, "deleted", new Conditions(etag("deleted"), "", "", ""));
          assertThat(store.find(BUCKET, "deleted")).isEmpty();
        });
  }

  @Test
  void copyAndDeleteDetectAnOverwriteAfterTheirLookup() throws Exception {
    simulate(
        () -> {
          write("file", 0, "old");
          StoredObject old = store.require(BUCKET, "file");
          write("file", 0, "new");
          try (SandFile copy = store.unnamed()) {
            assertThatThrownBy(
                    () ->
                        new ObjectCopies(store, (_, _) -> Optional.empty())
                            .copyRange(
                                new ObjectCopies.Source(old, Optional.empty()), 0, 3, copy, 0))
                .isInstanceOf(S3Exception.class);
          }
          Conditions current = new Conditions(etag("file"), "", "", "");
          ObjectStore.Precondition overtaken =
              object -> {
                current.requireToWrite(object);
                write("file", 0, "end");
              };
          assertThatThrownBy(() -> store.deleteIf(BUCKET, "file", overtaken))
              .isInstanceOf(S3Exception.class);
          assertThat(request("GET", "file").ok().body()).isEqualTo("end");
        });
  }

  @Test
  void readFailsAfterAnOverwriteButNotAfterAnAppend() throws Exception {
    simulate(
        () -> {
          write("file", 0, "0123456789");
          try (SandFile file = store.client().open("/bucket/file", Set.of(OpenFlag.O_RDONLY), 0)) {
            file.failReadsAfterOverwrite(0);
            write("file", 10, "more");
            assertThat(file.read(ByteBuffer.allocate(5), 0)).isEqualTo(5);
            write("file", 9, "x");
            assertThatThrownBy(() -> file.read(ByteBuffer.allocate(5), 5))
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ESTALE));
          }
        });
  }

  @Test
  void everyIntegrityHeaderIsVerifiedOrRejected() throws Exception {
    String[][] cases = {
      {"content-md5", "", "InvalidDigest"},
      {"content-md5", "AAAAAAAAAAAAAAAAAAAAAA==", "BadDigest"},
      {CRC32, "", "BadDigest"},
      {CRC32, "AAAAAQ==", "BadDigest"},
      {"x-amz-checksum-xxhash64", "AAAAAAAAAAA=", "InvalidRequest"},
      {"x-amz-trailer", "x-amz-checksum-xxhash64", "InvalidRequest"},
      {"x-amz-trailer", CRC32, "IncompleteBody"},
      {"x-amz-sdk-checksum-algorithm", "CRC32", "InvalidRequest"},
      {"x-amz-content-sha256", "F".repeat(64), "XAmzContentSHA256Mismatch"},
      {"x-amz-content-sha256", "no hash", "XAmzContentSHA256Mismatch"},
    };
    simulate(
        () -> {
          request("PUT", "source").body("abc").ok();
          for (String[] each : cases) {
            for (SimRequest request :
                new SimRequest[] {
                  request("PUT", "x").body("abc"), copy("source", "x"), request("POST", "x?uploads")
                }) {
              assertThat(request.with(each[0], each[1]).outcome())
                  .as("%s: %s", each[0], each[1])
                  .isEqualTo(each[2]);
            }
          }
          SimRequest twice = request("PUT", "x").body("abc").with(CRC32, CRC32_OF_ABC);
          assertThat(twice.with(CRC32, "AAAAAQ==").outcome()).isEqualTo("InvalidRequest");
          assertThat(trailed(CRC32_OF_ABC).with(CRC32, "AAAAAQ==").outcome())
              .isEqualTo("BadDigest");
          assertThat(trailed("AAAAAQ==").with(CRC32, CRC32_OF_ABC).outcome())
              .isEqualTo("BadDigest");
          assertThat(request("HEAD", "x").outcome()).isEqualTo("NoSuchKey");
          assertThat(trailed(CRC32_OF_ABC).ok().header(CRC32)).isEqualTo(CRC32_OF_ABC);
        });
  }

  private SimRequest trailed(String crc32) {
    return request("PUT", "x")
        .body("3\r\nabc\r\n0\r\n" + CRC32 + ":" + crc32 + "\r\n\r\n")
        .with("x-amz-content-sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER")
        .with("x-amz-decoded-content-length", "3")
        .with("x-amz-trailer", CRC32);
  }

  @Test
  void copyComputesTheRequestedChecksum() throws Exception {
    simulate(
        () -> {
          request("PUT", "x").body("abc").ok();
          assertThat(copy("x", "x").with(Sum.ALGORITHM, "CRC16").outcome())
              .isEqualTo("InvalidRequest");
          assertThat(copy("x", "x").with(Sum.ALGORITHM, "CRC32").ok().all("ChecksumCRC32"))
              .containsExactly(CRC32_OF_ABC);
          Reply head = request("HEAD", "x").with("x-amz-checksum-mode", "ENABLED").ok();
          assertThat(head.header(CRC32)).isEqualTo(CRC32_OF_ABC);
          assertThat(head.etag()).isEqualTo(MD5_OF_ABC);
        });
  }
}
