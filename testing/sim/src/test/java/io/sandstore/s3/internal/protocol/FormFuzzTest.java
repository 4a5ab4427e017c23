package io.sandstore.s3.internal.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.s3.internal.auth.FormPolicy;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Upload forms and their policies. An input has its policy as JSON, not yet in base64. */
@Tag("slow")
class FormFuzzTest {

  private static final String DELIMITER = "\r\n--edge";

  private record Form(Map<String, String> fields, String filename, String file) {}

  static Stream<Arguments> forms() throws Exception {
    String form =
        """
        --edge
        Content-Disposition: form-data; name="key"

        up/a.txt
        --edge
        Content-Disposition: form-data; name=Content-Type

        text/plain
        --edge
        Content-Disposition: form-data; name="policy"

        {"expiration": "2030-01-01T00:00:00Z", "conditions": [{"bucket": "site"},
         ["eq", "$key", "up/a.txt"], ["starts-with", "$Content-Type", "text/"],
         ["content-length-range", 1, "100"]]}
        --edge
        Content-Disposition: form-data; name="file"; filename="dir/a.txt"

        --edg is not the boundary
        --edge--
        """;
    return Seeds.accepted(FormFuzzTest::upload, form.replace("\n", "\r\n"));
  }

  @MethodSource("forms")
  @FuzzTest
  void form(byte[] data) throws Exception {
    Bounds.check(FormFuzzTest::upload, data, S3Exception.class);
  }

  private static void upload(byte[] body) throws IOException {
    Form form = read(body, Integer.MAX_VALUE);
    assertThat(assertDoesNotThrow(() -> read(body, 7))).isEqualTo(form);
    assertThat(form.filename()).doesNotContain("/", "\\");
    assertThat(form.file()).doesNotContain(DELIMITER);
    assertThat(new String(body, ISO_8859_1)).contains(form.file() + DELIMITER);

    Map<String, String> fields = new HashMap<>(form.fields());
    byte[] policy = fields.getOrDefault("policy", "").getBytes(UTF_8);
    fields.put("policy", Base64.getEncoder().encodeToString(policy));
    fields.put("bucket", "site");
    assertThat(FormPolicy.check(fields, Instant.EPOCH).min()).isNotNegative();
    fields.put("x".repeat(body.length), "a name that is too long to have a condition");
    assertThatThrownBy(() -> FormPolicy.check(fields, Instant.EPOCH))
        .isInstanceOf(S3Exception.class);
  }

  private static Form read(byte[] body, int bytesPerRead) throws IOException {
    FormReader reader =
        new FormReader(
            "multipart/form-data; boundary=edge",
            new ByteArrayInputStream(body) {
              @Override
              public synchronized int read(byte[] into, int offset, int length) {
                return super.read(into, offset, Math.min(length, bytesPerRead));
              }
            });
    Map<String, String> fields = reader.fields();
    byte[] file = reader.file(0, Long.MAX_VALUE).readAllBytes();
    return new Form(fields, reader.filename(), new String(file, ISO_8859_1));
  }
}
