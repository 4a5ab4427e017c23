package io.sandstore.s3.internal.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles;
import io.sandstore.s3.internal.protocol.Sum;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AttributesTest {

  private static byte[] text(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  @Test
  void metadataOfAnObjectThatNeverHadChecksumsStaysUntilAnOverwrite() {
    byte[] headers = text("x-amz-meta-mtime: 1\n");
    assertThat(Attributes.of(Map.of(Attributes.HEADERS, headers)).headers())
        .containsOnlyKeys("x-amz-meta-mtime");
    assertThat(
            Attributes.of(Map.of(Attributes.HEADERS, headers, WholeFiles.OVERWRITES, text("1")))
                .headers())
        .isEmpty();
  }

  @Test
  void metadataThatWasStoredWithChecksumsGoesWithThem() {
    Map<String, String> headers = Map.of("x-amz-meta-mtime", "1");
    Map<String, byte[]> stored =
        new Attributes(headers, Map.of(), Map.of())
            .withSums(Map.of(Sum.MD5, new byte[16]))
            .xattrs();
    assertThat(Attributes.of(stored).headers()).isEqualTo(headers);
    stored.remove(WholeFiles.SUMS);
    assertThat(Attributes.of(stored).headers()).isEmpty();
  }

  @Test
  void whatSomebodyWroteIntoThemByHandSpoilsNoAnswer() {
    Attributes found =
        Attributes.of(
            Map.of(
                WholeFiles.SUMS,
                text(
                    "content-md5: ???\nx-amz-checksum-crc32: AAAA\nx-amz-checksum-crc32c: NSRBwg==-2\n"),
                Attributes.HEADERS,
                text("transfer-encoding: chunked\nx-amz-meta-a: b\ncontent-type: text/plain\n")));
    FileStat file = new FileStat(7, FileStat.Type.FILE, 0, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0, 0);
    assertThat(found.etag(file)).endsWith("-1");
    assertThat(found.sums()).containsOnlyKeys("x-amz-checksum-crc32c");
    assertThat(found.headers()).containsOnlyKeys("x-amz-meta-a", "content-type");
  }
}
