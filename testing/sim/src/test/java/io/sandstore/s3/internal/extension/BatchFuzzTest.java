package io.sandstore.s3.internal.extension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** An accepted batch request has valid items, and is the same when it is written again. */
@Tag("slow")
class BatchFuzzTest {

  static Stream<Arguments> requests() throws Exception {
    return Seeds.accepted(
        BatchFuzzTest::parse,
        """
        {"strm": true, "coer": true, "onob": false, "mime": ".tar", "coloc": null, "in": [
          {"objname": "a"},
          {"bucket": "other", "objname": "é/b.tar", "archpath": "0.jpg", "start": 1, "length": -1},
          {"objname": "c", "start": 4294967296, "length": 10, "etag": "abc", "provider": "ais"}]}
        """);
  }

  @MethodSource("requests")
  @FuzzTest
  void request(byte[] data) throws Exception {
    Bounds.check(BatchFuzzTest::parse, data, S3Exception.class);
  }

  private static void parse(byte[] body) throws IOException {
    BatchRequest request = BatchRequest.parse(body, "data");
    assertThat(request.items()).hasSizeBetween(1, BatchRequest.ITEMS_MAX);
    ObjectNode root = BatchRequest.JSON.createObjectNode().put("strm", true);
    root.put("coer", request.continueOnError()).put("onob", request.omitBucket());
    ArrayNode items = root.putArray("in");
    for (BatchRequest.Item item : request.items()) {
      assertThat(item.bucket()).isNotEmpty().doesNotContain("/");
      assertThat(item.at("/path").length()).isNotZero();
      ObjectNode written = items.addObject().put("bucket", item.bucket());
      written.put("objname", item.key()).put("archpath", item.member()).put("etag", item.etag());
      written.put("start", item.offset()).put("length", item.length());
    }
    byte[] again = BatchRequest.JSON.writeValueAsBytes(root);
    assertThat(assertDoesNotThrow(() -> BatchRequest.parse(again, ""))).isEqualTo(request);
  }
}
