package io.sandstore.s3.internal.auth;

import com.fasterxml.jackson.databind.JsonNode;
import io.sandstore.s3.internal.protocol.Json;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Checks the fields of an upload form against its signed policy. */
public final class FormPolicy {

  /** Fields that the policy need not mention. */
  private static final Set<String> EXEMPT =
      Set.of("policy", "signature", "x-amz-signature", "awsaccesskeyid");

  /** Inclusive bounds for the size of the file, in bytes. */
  public record SizeRange(long min, long max) {}

  private final Map<String, String> fields;
  private final Set<String> covered = new HashSet<>(EXEMPT);
  private SizeRange sizes = new SizeRange(0, Long.MAX_VALUE);

  private FormPolicy(Map<String, String> fields) {
    this.fields = fields;
  }

  /**
   * Verifies that every condition holds and that every field has one.
   *
   * @param fields by lower-case name, including {@code policy} and {@code bucket}
   * @throws S3Exception InvalidPolicyDocument or AccessDenied
   */
  public static SizeRange check(Map<String, String> fields, Instant now) throws S3Exception {
    JsonNode policy;
    Instant expiration;
    try {
      byte[] json = Base64.getMimeDecoder().decode(fields.getOrDefault("policy", ""));
      policy = Json.object(json, S3Error.INVALID_POLICY_DOCUMENT);
      expiration = Instant.parse(policy.path("expiration").asText(""));
    } catch (IllegalArgumentException | DateTimeParseException e) {
      throw invalid("it must be in base64 and have an expiration such as 2030-01-01T00:00:00Z");
    }
    if (!policy.path("conditions").isArray()) {
      throw invalid("it needs a list of conditions");
    }
    if (expiration.isBefore(now)) {
      throw S3Error.REQUEST_EXPIRED.with("the form's policy has expired");
    }
    FormPolicy check = new FormPolicy(fields);
    for (JsonNode condition : policy.path("conditions")) {
      check.apply(condition);
    }
    for (String name : fields.keySet()) {
      // A checksum can only make an upload fail.
      boolean harmless = name.startsWith("x-ignore-") || name.startsWith("x-amz-checksum-");
      if (!harmless && !check.covered.contains(name)) {
        throw S3Error.ACCESS_DENIED.with("the form's policy has no condition for " + name);
      }
    }
    return check.sizes;
  }

  private void apply(JsonNode condition) throws S3Exception {
    if (condition.isObject() && !condition.isEmpty()) {
      for (Map.Entry<String, JsonNode> entry : condition.properties()) {
        require(entry.getKey(), entry.getValue(), false);
      }
      return;
    }
    if (!condition.isArray() || condition.size() != 3) {
      throw invalid("a condition must be an object or a list of three values");
    }
    String operator = condition.path(0).asText().toLowerCase(Locale.ROOT);
    String field = condition.path(1).asText();
    if (operator.equals("content-length-range")) {
      long min = Math.max(sizes.min, size(condition.path(1)));
      long max = Math.min(sizes.max, size(condition.path(2)));
      sizes = new SizeRange(min, max);
    } else if ((operator.equals("eq") || operator.equals("starts-with")) && field.startsWith("$")) {
      require(field.substring(1), condition.path(2), operator.equals("starts-with"));
    } else {
      throw invalid("unknown condition " + condition);
    }
  }

  private void require(String field, JsonNode expected, boolean prefix) throws S3Exception {
    if (!expected.isValueNode()) {
      throw invalid("the condition for " + field + " needs a string");
    }
    String name = field.toLowerCase(Locale.ROOT);
    String actual = fields.getOrDefault(name, "");
    String text = expected.asText();
    // Browsers use the last of several content types, so each must match.
    String[] values = name.equals("content-type") ? actual.split(",", -1) : new String[] {actual};
    if (prefix
        ? !Arrays.stream(values)
            .allMatch(value -> (values.length > 1 ? value.strip() : value).startsWith(text))
        : !actual.equals(text)) {
      throw S3Error.ACCESS_DENIED.with("the field " + name + " violates the form's policy");
    }
    covered.add(name);
  }

  private static long size(JsonNode value) throws S3Exception {
    long size = value.isNumber() || value.isTextual() ? value.asLong(-1) : -1;
    if (size < 0) {
      throw invalid("content-length-range needs two sizes in bytes");
    }
    return size;
  }

  private static S3Exception invalid(String reason) {
    return S3Error.INVALID_POLICY_DOCUMENT.with("invalid form policy: " + reason);
  }
}
