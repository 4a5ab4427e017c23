package io.sandstore.s3.internal.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.s3.internal.protocol.Json;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** A bucket policy means the same in canonical JSON, and no statement's effect is ignored. */
@Tag("slow")
class PolicyFuzzTest {

  private static final ObjectMapper MAPPER = new ObjectMapper();

  static Stream<Arguments> policies() throws Exception {
    String policy =
        """
        {"Version": "2012-10-17", "Id": "site", "Statement": [
          {"Sid": "list", "Effect": "Allow", "Principal": {"AWS": ["*"]},
           "Action": ["s3:ListBucket"], "Resource": "arn:aws:s3:::site",
           "Condition": {"StringLike": {"s3:prefix": ["pub/*"]},
                         "StringEquals": {"s3:delimiter": "/"}}},
          {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
           "Resource": ["arn:aws:s3:::site/pub/*", "arn:aws:s3:::site/*.?pg"]}]}
        """;
    return Seeds.accepted(PolicyFuzzTest::evaluate, Seeds.asSaved(policy));
  }

  @MethodSource("policies")
  @FuzzTest
  void policy(byte[] data) throws Exception {
    Bounds.check(PolicyFuzzTest::evaluate, data, S3Exception.class);
  }

  private static void evaluate(byte[] document) throws IOException {
    List<Boolean> decisions = decisions(document);
    JsonNode root = Json.object(document, S3Error.MALFORMED_POLICY);
    byte[] canonical = MAPPER.writeValueAsBytes(root);
    assertThat(assertDoesNotThrow(() -> decisions(canonical))).isEqualTo(decisions);

    JsonNode statements = root.path("Statement");
    JsonNode last = statements.isArray() ? statements.get(statements.size() - 1) : statements;
    ((ObjectNode) last).put("Effect", "Deny");
    byte[] denying = MAPPER.writeValueAsBytes(root);
    assertThatThrownBy(() -> decisions(denying)).isInstanceOf(S3Exception.class);
  }

  private static List<Boolean> decisions(byte[] document) throws S3Exception {
    BucketPolicy policy = new BucketPolicy("site", document);
    List<Boolean> decisions = new ArrayList<>();
    for (BucketPolicy.Action action : BucketPolicy.Action.values()) {
      for (String key : List.of("", "pub/a", "private/😀.jpg")) {
        decisions.add(policy.allows(action, key, Map.of("prefix", key, "delimiter", "/")));
      }
    }
    return decisions;
  }
}
