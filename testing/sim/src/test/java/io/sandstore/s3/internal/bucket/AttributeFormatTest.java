package io.sandstore.s3.internal.bucket;

import static io.sandstore.s3.internal.store.TestBucket.ALWAYS;
import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.TestBucket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Compares the gateway's extended attributes with fixtures, which have one file per attribute. */
class AttributeFormatTest {

  private static final Path FIXTURES = Path.of("src/test/resources/formats/s3-attributes-v1");
  private static final byte[] DATA = "data".getBytes(UTF_8);
  private static final Map<String, String> HEADERS =
      Map.of("content-type", "text/plain", "x-amz-meta-mtime", "1");

  @Test
  void rootAndObjectAreStoredAsInTheFixtures() throws Exception {
    Map<String, byte[]> root = fixture("root");
    Map<String, byte[]> object = fixture("object");
    Attributes attributes =
        new Attributes(HEADERS, Map.of(), Map.of()).withSums(Map.of(Sum.MD5, Sum.MD5.of(DATA)));
    TestBucket.run(
        bucket -> {
          bucket.client().mkdir("/root", 0755);
          Buckets.markRoot(new ObjectStore(bucket.client(), "/root"));
          assertStored(bucket.client().xattrs("/root"), root);

          bucket.store().put(NAME, "key", DATA, attributes, ALWAYS);
          assertStored(bucket.client().xattrs(path("key")), object);
        });
  }

  @Test
  void objectOfTheFixtureLosesItsMtimeMetadataOnAppend() throws Exception {
    Map<String, byte[]> object = fixture("object");
    TestBucket.run(
        bucket -> {
          ObjectStore store = bucket.store();
          store.files().publish(path("key"), DATA, 0644, object, WholeFiles.NOTHING);
          assertThat(store.require(NAME, "key").attributes().headers()).isEqualTo(HEADERS);

          Set<OpenFlag> append = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_APPEND);
          try (SandFile file = bucket.client().open(path("key"), append, 0)) {
            file.write(ByteBuffer.wrap(DATA));
          }
          Attributes edited = store.require(NAME, "key").attributes();
          assertThat(edited.overwrites()).as("only x-had-sums reveals the edit").isZero();
          assertThat(edited.headers()).containsOnlyKeys("content-type");
        });
  }

  @Test
  void folderMarkerIsStoredAsInTheFixture() throws Exception {
    Map<String, byte[]> folder = fixture("folder");
    Attributes attributes =
        new Attributes(HEADERS, Map.of(), Map.of("k", "v")).withEtag("0".repeat(32) + "-1");
    TestBucket.run(
        bucket -> {
          bucket.client().mkdir(path("d"), 0755);
          bucket.store().put(NAME, "d/", new byte[0], attributes, ALWAYS);
          assertStored(bucket.client().xattrs(path("d")), folder);
          assertThat(bucket.store().require(NAME, "d/").attributes())
              .extracting(Attributes::headers, Attributes::sums, Attributes::tags)
              .containsExactly(HEADERS, attributes.sums(), attributes.tags());
        });
  }

  private static void assertStored(ExtendedAttributes actual, Map<String, byte[]> expected)
      throws IOException {
    assertThat(actual.list()).hasSameElementsAs(expected.keySet());
    for (Map.Entry<String, byte[]> attribute : expected.entrySet()) {
      assertThat(actual.get(attribute.getKey())).isEqualTo(attribute.getValue());
    }
  }

  private static Map<String, byte[]> fixture(String name) throws IOException {
    Map<String, byte[]> attributes = new TreeMap<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(FIXTURES.resolve(name))) {
      for (Path file : files) {
        attributes.put(file.getFileName().toString(), Files.readAllBytes(file));
      }
    }
    return attributes;
  }
}
