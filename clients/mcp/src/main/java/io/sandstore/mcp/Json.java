package io.sandstore.mcp;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.modelcontextprotocol.json.McpJsonMapper;
import io.modelcontextprotocol.json.jackson2.JacksonMcpJsonMapper;
import io.modelcontextprotocol.json.schema.JsonSchemaValidator;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Locale;

/** Builds and measures the JSON of responses. */
final class Json {
  /** Bounds the memory of a parsed request. */
  private static final StreamReadConstraints LIMITS =
      StreamReadConstraints.builder().maxTokenCount(10_000).build();

  static final JsonMapper MAPPER =
      JsonMapper.builder(JsonFactory.builder().streamReadConstraints(LIMITS).build())
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  static final McpJsonMapper SDK_MAPPER = new JacksonMcpJsonMapper(MAPPER);

  /**
   * Leaves validation to {@link Arguments}, so both protocol generations report the same errors.
   */
  static final JsonSchemaValidator NO_VALIDATION =
      (_, _) -> JsonSchemaValidator.ValidationResponse.asValid("");

  private static final int MESSAGE_CHARS_MAX = 2000;

  private Json() {}

  static ObjectNode object() {
    return MAPPER.createObjectNode();
  }

  static byte[] bytes(Object value) {
    try {
      return MAPPER.writeValueAsBytes(value);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the bytes that a value takes in a response, where it is JSON inside a JSON string. */
  static int wireSize(JsonNode value) {
    return bytes(value.toString()).length;
  }

  static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  /** Shortens a message that may quote the caller's input. */
  static String clip(String message) {
    return excerpt(message, 0, MESSAGE_CHARS_MAX);
  }

  /** Returns part of a text without splitting a surrogate pair, and marks omissions with "...". */
  static String excerpt(String text, int from, int chars) {
    int start = boundary(text, from);
    int end = boundary(text, start + chars);
    return (start > 0 ? "..." : "")
        + text.substring(start, end)
        + (end < text.length() ? "..." : "");
  }

  private static int boundary(String text, int index) {
    int at = Math.clamp(index, 0, text.length());
    return at > 0 && Character.isHighSurrogate(text.charAt(at - 1)) ? at - 1 : at;
  }
}
