package io.sandstore.s3.internal.bucket;

import com.fasterxml.jackson.databind.JsonNode;
import io.sandstore.s3.internal.protocol.Json;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.text.internal.ShellPattern;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * A bucket policy that allows everyone to read. Parsing rejects every element that is not enforced.
 * Immutable.
 */
public final class BucketPolicy {

  private static final String ARN = "arn:aws:s3:::";

  /** No key is longer. The bound also limits the cost of matching. */
  private static final int MATCHED_LENGTH_MAX = 1024;

  /** The actions that a policy can allow. */
  public enum Action {
    GET_OBJECT("s3:GetObject"),
    GET_OBJECT_VERSION("s3:GetObjectVersion"),
    LIST_BUCKET("s3:ListBucket"),
    LIST_BUCKET_VERSIONS("s3:ListBucketVersions"),
    GET_BUCKET_LOCATION("s3:GetBucketLocation");

    private final String text;

    Action(String text) {
      this.text = text;
    }

    boolean isOnObject() {
      return this == GET_OBJECT || this == GET_OBJECT_VERSION;
    }

    boolean isListing() {
      return this == LIST_BUCKET || this == LIST_BUCKET_VERSIONS;
    }
  }

  /** Compares a parameter of a listing with values, one of which must match. */
  private record Condition(String parameter, boolean wildcards, List<String> values) {
    boolean holds(Map<String, String> parameters) {
      String actual = parameters.getOrDefault(parameter, "");
      return actual.length() <= MATCHED_LENGTH_MAX
          && values.stream()
              .anyMatch(
                  value ->
                      wildcards
                          ? ShellPattern.ofWildcards(value).matches(actual)
                          : value.equals(actual));
    }
  }

  private record Statement(
      Set<Action> actions, List<String> resources, List<Condition> conditions) {}

  private final String bucket;
  private final List<Statement> statements = new ArrayList<>();

  /**
   * Parses the policy of a bucket.
   *
   * @throws S3Exception MalformedPolicy if AWS would reject it too, otherwise NotImplemented
   */
  BucketPolicy(String bucket, byte[] document) throws S3Exception {
    this.bucket = bucket;
    JsonNode root = Json.object(document, S3Error.MALFORMED_POLICY);
    requireOnly(root, Set.of("Version", "Id", "Statement"));
    if (!Set.of("2012-10-17", "2008-10-17").contains(root.path("Version").asText("2008-10-17"))) {
      throw malformed("Version must be 2012-10-17 or 2008-10-17");
    }
    for (JsonNode statement : oneOrMore(root.path("Statement"), "Statement")) {
      statements.add(statement(statement));
    }
  }

  /**
   * Returns true if a statement allows the action.
   *
   * @param key the object, if the action is on one
   * @param parameters the query of a listing
   */
  boolean allows(Action action, String key, Map<String, String> parameters) {
    String resource = action.isOnObject() ? bucket + "/" + key : bucket;
    return key.length() <= MATCHED_LENGTH_MAX
        && statements.stream()
            .filter(s -> s.actions.contains(action))
            .filter(
                s -> s.conditions.stream().allMatch(c -> action.isListing() && c.holds(parameters)))
            .flatMap(s -> s.resources.stream())
            .anyMatch(pattern -> ShellPattern.ofWildcards(pattern).matches(resource));
  }

  private Statement statement(JsonNode node) throws S3Exception {
    switch (node.path("Effect").asText("")) {
      case "Allow" -> {}
      case "Deny" -> throw unsupported("the effect Deny");
      default -> throw malformed("each statement needs the Effect Allow or Deny");
    }
    if (node.has("NotPrincipal")) {
      throw malformed("NotPrincipal cannot be used with the effect Allow");
    }
    for (String name : List.of("NotAction", "NotResource")) {
      if (node.has(name)) {
        throw unsupported(name);
      }
    }
    requireOnly(node, Set.of("Sid", "Effect", "Principal", "Action", "Resource", "Condition"));
    requireEveryone(node.path("Principal"));
    Set<Action> actions = EnumSet.noneOf(Action.class);
    for (String name : strings(node.path("Action"), "Action")) {
      actions.add(
          Arrays.stream(Action.values())
              .filter(action -> action.text.equalsIgnoreCase(name))
              .findFirst()
              .orElseThrow(() -> unsupported("the action " + name)));
    }
    List<String> resources = new ArrayList<>();
    for (String arn : strings(node.path("Resource"), "Resource")) {
      String own = ARN + bucket;
      if (!arn.equals(own) && !arn.startsWith(own + "/") && !arn.startsWith(own + "*")) {
        throw malformed("the resource " + arn + " is not " + own + " or a key in it");
      }
      resources.add(arn.substring(ARN.length()));
    }
    if (actions.stream().noneMatch(a -> resources.stream().anyMatch(r -> applies(a, r)))) {
      throw malformed(
          "no action of a statement applies to its resources: s3:GetObject needs %s%s/*, and"
                  .formatted(ARN, bucket)
              + " s3:ListBucket the bucket itself");
    }
    return new Statement(actions, resources, conditions(node.path("Condition")));
  }

  private boolean applies(Action action, String resource) {
    return action.isOnObject()
        ? !resource.equals(bucket)
        : ShellPattern.ofWildcards(resource).matches(bucket);
  }

  private static void requireEveryone(JsonNode principal) throws S3Exception {
    boolean aws = principal.isObject() && principal.size() == 1 && principal.has("AWS");
    if ((principal.isObject() && !aws)
        || !strings(aws ? principal.path("AWS") : principal, "Principal").stream()
            .allMatch("*"::equals)) {
      throw unsupported("a principal other than *");
    }
  }

  private static List<Condition> conditions(JsonNode node) throws S3Exception {
    if (!node.isMissingNode() && !node.isObject()) {
      throw malformed("Condition must be an object");
    }
    List<Condition> conditions = new ArrayList<>();
    for (Map.Entry<String, JsonNode> operator : node.properties()) {
      boolean wildcards = operator.getKey().equals("StringLike");
      if (!wildcards && !operator.getKey().equals("StringEquals")) {
        throw unsupported("the condition operator " + operator.getKey());
      }
      if (!operator.getValue().isObject()) {
        throw malformed(operator.getKey() + " must be an object");
      }
      for (Map.Entry<String, JsonNode> entry : operator.getValue().properties()) {
        String key = entry.getKey().toLowerCase(Locale.ROOT);
        if (!key.equals("s3:prefix") && !key.equals("s3:delimiter")) {
          throw unsupported("the condition key " + entry.getKey());
        }
        conditions.add(
            new Condition(
                key.substring("s3:".length()), wildcards, strings(entry.getValue(), key)));
      }
    }
    return conditions;
  }

  private static List<String> strings(JsonNode node, String name) throws S3Exception {
    List<String> strings = new ArrayList<>();
    for (JsonNode value : oneOrMore(node, name)) {
      if (!value.isTextual()) {
        throw malformed(name + " must be a string or a list of strings");
      }
      if (value.asText().contains("${")) {
        throw unsupported("a policy variable");
      }
      strings.add(value.asText());
    }
    return strings;
  }

  private static Iterable<JsonNode> oneOrMore(JsonNode node, String name) throws S3Exception {
    if (node.isMissingNode() || (node.isArray() && node.isEmpty())) {
      throw malformed(name + " is missing or empty");
    }
    return node.isArray() ? node : List.of(node);
  }

  private static void requireOnly(JsonNode node, Set<String> names) throws S3Exception {
    for (Map.Entry<String, JsonNode> entry : node.properties()) {
      if (!names.contains(entry.getKey())) {
        throw malformed("unknown element " + entry.getKey());
      }
    }
  }

  private static S3Exception malformed(String reason) {
    return S3Error.MALFORMED_POLICY.with("invalid bucket policy: " + reason);
  }

  private static S3Exception unsupported(String element) {
    return S3Error.NOT_IMPLEMENTED.with(
        element
            + " is not supported: a bucket policy can only allow everyone to read and list;"
            + " use file permissions for users");
  }
}
