package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.rpc.PosixException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Declares a tool's parameter, for both its JSON schema and its validation.
 *
 * @param min the smallest integer
 * @param max the largest integer, or the most UTF-8 bytes of a string
 * @param choices the allowed strings; empty allows any
 */
record Parameter(
    String name,
    String description,
    Type type,
    boolean required,
    long min,
    long max,
    List<String> choices) {
  enum Type {
    STRING,
    INTEGER,
    BOOLEAN
  }

  private static final int TEXT_BYTES_MAX = 8192;
  static final int CONTENT_BYTES_MAX = 1 << 20;

  static Parameter text(String name, String description, String... choices) {
    return new Parameter(name, description, Type.STRING, true, 0, TEXT_BYTES_MAX, List.of(choices));
  }

  static Parameter content(String name, String description) {
    return new Parameter(name, description, Type.STRING, true, 0, CONTENT_BYTES_MAX, List.of());
  }

  static Parameter number(String name, String description, long min, long max) {
    return new Parameter(name, description, Type.INTEGER, false, min, max, List.of());
  }

  static Parameter flag(String name, String description) {
    return new Parameter(name, description, Type.BOOLEAN, false, 0, 0, List.of());
  }

  Parameter optional() {
    return new Parameter(name, description, type, false, min, max, choices);
  }

  Map<String, Object> schema() {
    Map<String, Object> schema = new LinkedHashMap<>();
    schema.put("type", Json.word(type));
    schema.put("description", description);
    if (type == Type.INTEGER) {
      schema.put("minimum", min);
      schema.put("maximum", max);
    }
    if (!choices.isEmpty()) {
      schema.put("enum", choices);
    }
    return schema;
  }

  void check(Object value) throws PosixException {
    switch (type) {
      case BOOLEAN -> require(value instanceof Boolean, "true or false");
      case INTEGER ->
          require(
              value instanceof Number number
                  && number.doubleValue() == (double) number.longValue()
                  && number.longValue() >= min
                  && number.longValue() <= max,
              "an integer from " + min + " to " + max);
      case STRING -> {
        require(
            value instanceof String text && UTF_8.newEncoder().canEncode(text),
            "a string of valid Unicode");
        int bytes = value.toString().getBytes(UTF_8).length;
        require(bytes <= max, "at most " + max + " bytes, not " + bytes);
        require(choices.isEmpty() || choices.contains(value.toString()), "one of " + choices);
      }
    }
  }

  private void require(boolean valid, String expected) throws PosixException {
    if (!valid) {
      throw Arguments.invalid("argument " + name + " must be " + expected);
    }
  }
}
