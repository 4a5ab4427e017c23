package io.sandstore.s3.internal.extension;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.sandstore.client.BatchItem;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import java.io.CharConversionException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The JSON body of a batch read, in the format of AIStore's GetBatch.
 *
 * @param continueOnError whether an item that fails becomes an empty member
 */
record BatchRequest(List<Item> items, boolean continueOnError, boolean omitBucket) {

  static final int ITEMS_MAX = 10_000;
  static final int BYTES_MAX = 2 << 20;

  /** Of a key or a member, so that a tar header stays small. */
  private static final int NAME_LENGTH_MAX = 4096;

  private static final Set<String> FIELDS = Set.of("in", "strm", "coer", "onob", "mime", "coloc");
  private static final Set<String> ITEM_FIELDS =
      Set.of("objname", "bucket", "archpath", "start", "length", "etag", "opaque", "provider");

  /** The limit on tokens bounds the size of the parsed tree. */
  static final JsonMapper JSON =
      JsonMapper.builder(
              JsonFactory.builder()
                  .streamReadConstraints(
                      StreamReadConstraints.builder().maxTokenCount(17L * ITEMS_MAX).build())
                  .build())
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  /**
   * @param length as in {@link BatchItem}
   * @param etag that the object must have, without quotes; empty for any
   */
  record Item(String bucket, String key, String member, long offset, long length, String etag) {
    BatchItem at(String path) {
      return new BatchItem(path, member, offset, length);
    }

    boolean isAnyWholeObject() {
      return at(key).equals(BatchItem.of(key)) && etag.isEmpty();
    }
  }

  /** Returns an item's name in the response. */
  String name(Item item) {
    return (omitBucket ? "" : item.bucket + "/")
        + item.key
        + (item.member.isEmpty() ? "" : "/" + item.member);
  }

  /**
   * @param bucket of the items that name none; may be empty
   */
  static BatchRequest parse(byte[] body, String bucket) throws IOException {
    JsonNode root;
    try {
      root = JSON.readTree(body);
    } catch (JacksonException | CharConversionException e) {
      throw invalid("the body must be valid JSON with at most %d items".formatted(ITEMS_MAX));
    }
    requireFields(root, FIELDS);
    if (!flag(root, "strm")) {
      throw S3Error.NOT_IMPLEMENTED.with("multipart responses are not supported: set strm to true");
    }
    if (!Set.of("", "tar", ".tar", "application/x-tar").contains(text(root, "mime"))) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "mime " + text(root, "mime") + " is not supported: use .tar");
    }
    JsonNode in = root.path("in");
    if (!in.isArray() || in.isEmpty() || in.size() > ITEMS_MAX) {
      throw invalid(
          "'in' must be an array of 1 to %d items, but has %d".formatted(ITEMS_MAX, in.size()));
    }
    List<Item> items = new ArrayList<>();
    for (JsonNode item : in) {
      try {
        items.add(item(item, bucket));
      } catch (S3Exception e) {
        throw e.error().with("item " + items.size() + ": " + e.message());
      }
    }
    return new BatchRequest(items, flag(root, "coer"), flag(root, "onob"));
  }

  private static Item item(JsonNode item, String defaultBucket) throws S3Exception {
    requireFields(item, ITEM_FIELDS);
    String bucket = text(item, "bucket").isEmpty() ? defaultBucket : text(item, "bucket");
    String key = text(item, "objname");
    if (key.isEmpty() || !Target.isBucketName(bucket)) {
      throw invalid("an objname and a valid bucket are required");
    }
    long start = number(item, "start");
    long length = number(item, "length");
    if (start < 0 || length < -1 || (start > 0 && length == 0)) {
      throw invalid(
          "invalid range: start %d, length %d; length -1 reads to the end"
              .formatted(start, length));
    }
    String etag = text(item, "etag").replace("\"", "");
    return new Item(
        bucket, key, text(item, "archpath"), start, length == 0 ? BatchItem.TO_END : length, etag);
  }

  /** A misspelled field would otherwise return other bytes than the caller wants. */
  private static void requireFields(JsonNode object, Set<String> known) throws S3Exception {
    if (!object.isObject()) {
      throw invalid("expected a JSON object");
    }
    for (Map.Entry<String, JsonNode> field : object.properties()) {
      if (!known.contains(field.getKey()) && !field.getValue().isNull()) {
        throw invalid(
            "the field '%s' is not supported: use %s"
                .formatted(field.getKey(), new TreeSet<>(known)));
      }
    }
  }

  private static String text(JsonNode object, String name) throws S3Exception {
    String text = field(object, name, JsonNode::isTextual, "a string").asText("");
    if (text.length() > NAME_LENGTH_MAX || !UTF_8.newEncoder().canEncode(text)) {
      throw invalid(
          "%s must have at most %d valid Unicode characters".formatted(name, NAME_LENGTH_MAX));
    }
    return text;
  }

  private static long number(JsonNode object, String name) throws S3Exception {
    return field(object, name, value -> value.isInt() || value.isLong(), "an integer").asLong();
  }

  private static boolean flag(JsonNode object, String name) throws S3Exception {
    return field(object, name, JsonNode::isBoolean, "true or false").asBoolean();
  }

  private static JsonNode field(
      JsonNode object, String name, Predicate<JsonNode> valid, String expected) throws S3Exception {
    if (object.hasNonNull(name) && !valid.test(object.path(name))) {
      throw invalid(name + " must be " + expected);
    }
    return object.path(name);
  }

  private static S3Exception invalid(String message) {
    return S3Error.INVALID_ARGUMENT.with(message);
  }
}
