package io.sandstore.cli;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes the inputs that a JSON schema accepts, as entries of the {@link Surface}. */
final class SchemaEntries {

  private static final String NONE = "none";
  private static final Pattern CONSTRAINT =
      Pattern.compile("(.+ (minimum|maximum|pattern|enum|required) )(\\S+)");

  private SchemaEntries() {}

  /**
   * Returns entries such as {@code chart values.replicas maximum 32}. An absent constraint has an
   * entry too, because adding one rejects inputs that were valid.
   */
  static List<String> of(String name, JsonNode schema) {
    List<String> entries = new ArrayList<>();
    List<String> types = values(schema.path("type")).toList();
    types.forEach(type -> entries.add(name + " type " + type));
    (types.isEmpty() ? Stream.of("enum") : types.stream().flatMap(SchemaEntries::constraints))
        .forEach(
            constraint -> {
              String value = values(schema.path(constraint)).collect(Collectors.joining(","));
              entries.add(name + " " + constraint + " " + (value.isEmpty() ? NONE : value));
            });
    for (String children : List.of("properties", "patternProperties")) {
      schema
          .path(children)
          .forEachEntry((key, child) -> entries.addAll(of(name + "." + key, child)));
    }
    for (String elements : List.of("items", "additionalProperties")) {
      if (schema.path(elements).isObject()) {
        entries.addAll(of(name + "[]", schema.path(elements)));
      }
    }
    return entries;
  }

  /** Returns true if a current entry states the recorded constraint, or a weaker form of it. */
  static boolean relaxes(String current, String recorded) {
    Matcher constraint = CONSTRAINT.matcher(recorded);
    if (!constraint.matches() || !current.startsWith(constraint.group(1))) {
      return false;
    }
    String before = constraint.group(3);
    String now = current.substring(constraint.end(1));
    if (now.equals(NONE) || before.equals(NONE)) {
      return now.equals(NONE);
    }
    return switch (constraint.group(2)) {
      case "minimum" -> Long.parseLong(now) <= Long.parseLong(before);
      case "maximum" -> Long.parseLong(now) >= Long.parseLong(before);
      case "enum" -> List.of(now.split(",")).containsAll(List.of(before.split(",")));
      case "required" -> List.of(before.split(",")).containsAll(List.of(now.split(",")));
      default -> now.equals(before) || now.startsWith(before + "|");
    };
  }

  private static Stream<String> constraints(String type) {
    return switch (type) {
      case "integer" -> Stream.of("minimum", "maximum");
      case "string" -> Stream.of("enum", "pattern");
      case "object" -> Stream.of("required");
      default -> Stream.empty();
    };
  }

  private static Stream<String> values(JsonNode node) {
    return (node.isValueNode() ? Stream.of(node) : node.valueStream()).map(JsonNode::asText);
  }
}
