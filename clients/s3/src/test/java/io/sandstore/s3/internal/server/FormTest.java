package io.sandstore.s3.internal.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.s3.internal.auth.FormPolicy;
import io.sandstore.s3.internal.protocol.FormReader;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Reading upload forms and checking their policies. */
class FormTest {

  private static final String END = "\r\n--edge--\r\n";
  private static final Instant EXPIRY = Instant.parse("2030-01-01T00:00:00Z");

  private static String head(String key) {
    return "--edge\r\nContent-Disposition: form-data; name=\"Key\"\r\n\r\n"
        + key
        + "\r\n--edge\r\ncontent-disposition: form-data; name=file; filename=\"C:\\a\\ä; name=b\""
        + "\r\nContent-Type: text/plain\r\n\r\n";
  }

  /** The body arrives in reads of at most {@code step} bytes. */
  private static FormReader reader(String body, int step) throws S3Exception {
    return new FormReader(
        "multipart/form-data; boundary=\"edge\"",
        new ByteArrayInputStream(body.getBytes(UTF_8)) {
          @Override
          public synchronized int read(byte[] into, int offset, int most) {
            return super.read(into, offset, Math.min(step, most));
          }
        });
  }

  private static byte[] file(String body, long min, long max) throws IOException {
    FormReader form = reader(body, 1000);
    form.fields();
    return form.file(min, max).readAllBytes();
  }

  @Test
  void fileThatResemblesTheBoundaryArrivesIntactInAnyReadSize() throws Exception {
    Random random = new Random(1);
    String[] pieces = {"\r", "\n", "\r\n", "\r\n-", "\r\n--edg", "x--edge", "x"};
    for (int round = 0; round < 300; round++) {
      StringBuilder file = new StringBuilder();
      for (int i = round % 100 == 99 ? 20_000 : random.nextInt(8); i > 0; i--) {
        file.append(pieces[random.nextInt(pieces.length)]);
      }
      FormReader form = reader(head("k") + file + END, 1 + random.nextInt(round * round + 1));
      assertThat(form.fields()).isEqualTo(Map.of("key", "k"));
      assertThat(form.filename()).isEqualTo("ä; name=b");
      assertThat(form.file(0, Long.MAX_VALUE).readAllBytes())
          .isEqualTo(file.toString().getBytes(UTF_8));
    }
  }

  @Test
  void valuesThatStartLikeTheBoundaryArriveIntact() throws Exception {
    for (String value : List.of("", "-", "--edg", "-x", "--edgx\r\n-", "\r", "\n")) {
      FormReader form = reader(head(value) + value + END, 1);
      assertThat(form.fields()).isEqualTo(Map.of("key", value));
      assertThat(form.file(0, 99).readAllBytes()).asString(UTF_8).isEqualTo(value);
    }
  }

  @Test
  void boundaryIsFoundAtEveryOffsetInAChunk() throws Exception {
    for (String tail : List.of("", "\r", "\r\r", "\r\n", "\r\n--edg", "\r\n--edgx")) {
      for (int length = (16 << 10) - 20; length < (16 << 10) + 2; length++) {
        String file = "x".repeat(length) + tail;
        assertThat(file(head("k") + file + END, 0, 1 << 20)).asString(UTF_8).isEqualTo(file);
      }
    }
  }

  @Test
  void partsAfterTheFileAreIgnored() throws Exception {
    for (String rest : List.of("\r\n" + head("k") + "other" + END, "\r\n--edge\r\n\0")) {
      assertThat(file(head("k") + "abc" + rest, 0, 9)).asString(UTF_8).isEqualTo("abc");
    }
  }

  @Test
  void boundaryAfterABareLineFeedNeverTruncatesTheFile() {
    assertThatThrownBy(() -> file(head("k") + "abc\n--edge--\r\ndef" + END, 0, 99))
        .isInstanceOf(S3Exception.class)
        .hasMessageContaining("LF-only");
  }

  @Test
  void formWithoutAFileIsRejected() {
    assertThatThrownBy(() -> file(head("k").replace("name=file", "name=b") + END, 0, 9))
        .hasMessageContaining("needs a field named file");
  }

  @Test
  void truncatedFormIsRejected() {
    String whole = head("k") + "abc\r\n--edge";
    for (int length = 0; length < whole.length(); length++) {
      String cut = whole.substring(0, length);
      assertThatThrownBy(() -> file(cut, 0, 9)).as(cut).isInstanceOf(S3Exception.class);
    }
  }

  @Test
  void sizesOfFieldsAndFileAreBounded() throws Exception {
    int room = FormReader.FIELD_BYTES_MAX - head("").getBytes(UTF_8).length;
    assertThat(file(head("k".repeat(room)) + "abc" + END, 3, 3)).hasSize(3);
    assertThatThrownBy(() -> file(head("k".repeat(room + 1)) + END, 0, 3))
        .hasMessageContaining("fields before the file exceed");
    assertThatThrownBy(() -> file(head("k") + "abc" + END, 0, 2)).hasMessageContaining("exceeds");
    assertThatThrownBy(() -> file(head("k") + "abc" + END, 4, 9)).hasMessageContaining("requires");
  }

  @Test
  void keyAndFileNameAreBoundedBeforeTheyAreCombined() throws Exception {
    String most = "n".repeat(1024);
    assertThat(FormUploads.key("${filename}", most)).isEqualTo(most);
    assertThat(FormUploads.key(most, "a")).isEqualTo(most);
    assertThatThrownBy(() -> FormUploads.key("${filename}", most + "n"))
        .hasMessageContaining("limit of 1024");
    assertThatThrownBy(() -> FormUploads.key(most + "n", "a"))
        .hasMessageContaining("limit of 1024");
  }

  /** Returns the size range or the error code. */
  private static String check(String conditions, Map<String, String> more, Instant now) {
    String json = "{'expiration':'" + EXPIRY + "','conditions':[" + conditions + "]}";
    Map<String, String> fields = new HashMap<>(Map.of("bucket", "b", "key", "in/a"));
    fields.putAll(more);
    fields.put(
        "policy", Base64.getEncoder().encodeToString(json.replace('\'', '"').getBytes(UTF_8)));
    try {
      FormPolicy.SizeRange sizes = FormPolicy.check(fields, now);
      return sizes.min() + "-" + sizes.max();
    } catch (S3Exception e) {
      return e.error().code;
    }
  }

  @Test
  void everyConditionMustHoldAndEveryFieldNeedsOne() {
    String base = "{'bucket':'b'},['starts-with','$key','in/'],['content-length-range',1,9],";
    String images = base + "['starts-with','$Content-Type','image/']";
    assertThat(check(base, Map.of("x-ignore-a", ""), EXPIRY)).isEqualTo("1-9");
    assertThat(check(images, Map.of("content-type", "image/png"), EXPIRY)).isEqualTo("1-9");
    assertThat(
            new String[] {
              check(base, Map.of(), EXPIRY.plusSeconds(1)),
              check(base, Map.of("key", "out/a"), EXPIRY),
              check(base, Map.of("bucket", "c"), EXPIRY),
              check(base, Map.of("acl", "public-read"), EXPIRY),
              check(images, Map.of(), EXPIRY),
              check(images, Map.of("content-type", "image/png,text/html"), EXPIRY),
              check("{'key':'in/a'}", Map.of(), EXPIRY)
            })
        .containsOnly("AccessDenied");
    for (String bad :
        new String[] {"{}", "['ends-with','$key','a']", "['content-length-range',-1,1]"}) {
      assertThat(check(base + bad, Map.of(), EXPIRY)).as(bad).isEqualTo("InvalidPolicyDocument");
    }
  }
}
