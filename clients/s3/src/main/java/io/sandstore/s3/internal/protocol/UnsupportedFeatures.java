package io.sandstore.s3.internal.protocol;

import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Rejects requests that ask for a guarantee which the gateway does not give. */
public final class UnsupportedFeatures {

  private static final List<String> HEADER_PREFIXES =
      List.of(
          "x-amz-server-side-encryption",
          "x-amz-copy-source-server-side-encryption",
          "x-amz-object-lock-",
          "x-amz-bucket-object-lock-",
          "x-amz-grant-",
          "x-amz-if-match-",
          "x-amz-write-offset-bytes");

  /** Extensions of MinIO that give a request another meaning if their value is "true". */
  private static final List<String> MINIO_SWITCHES =
      List.of("x-amz-meta-snowball-auto-extract", "x-minio-extract");

  /** Parameters that select another operation, with or without a value. */
  private static final Pattern OTHER_OPERATION =
      Pattern.compile("annotation(Name)?|lambdaArn|minio-.*|qos(-.*)?|replication-.*|select-type");

  /** The form of a subresource. Neither {@code x-id} nor a number that defeats caches has it. */
  private static final Pattern SUBRESOURCE = Pattern.compile("(?![xX]-)[a-zA-Z][a-zA-Z-]*");

  /** Options that clients also send without a value. */
  private static final Pattern OPTION =
      Pattern.compile(
          "(.*-)?marker|max-.*|response-.*|prefix|suffix|delimiter|start-after|continuation-token"
              + "|encoding-type|fetch-owner|list-type|bucket-region|metadata|events|ping|versionId"
              + "|partNumber|(?i:content-type|content-md5)");

  private UnsupportedFeatures() {}

  /**
   * Rejects unknown subresources. Other unknown parameters are ignored, as are the words that web
   * pages append to the link to an object, such as {@code ?download}.
   *
   * @throws S3Exception NotImplemented, with the name of the parameter
   */
  static void rejectParameters(Exchange exchange) throws S3Exception {
    for (Map.Entry<String, String> parameter : exchange.parameters().entrySet()) {
      String name = parameter.getKey();
      if (OTHER_OPERATION.matcher(name).matches()
          || (parameter.getValue().isEmpty() && isUnknownSubresource(name) && !isLink(exchange))) {
        throw S3Error.NOT_IMPLEMENTED.with("the parameter " + name + " is not supported");
      }
    }
  }

  private static boolean isUnknownSubresource(String name) {
    return !Operation.SUBRESOURCES.contains(name)
        && SUBRESOURCE.matcher(name).matches()
        && !OPTION.matcher(name).matches();
  }

  private static boolean isLink(Exchange exchange) {
    return exchange.message().isRead()
        && !exchange.key().isEmpty()
        && exchange.header("authorization").isEmpty();
  }

  /**
   * @throws S3Exception NotImplemented, with the name of the header or feature
   */
  public static void reject(Exchange exchange) throws S3Exception {
    for (String name : exchange.message().headers().keySet()) {
      if (name.startsWith("x-amz-")) {
        for (String value : exchange.message().values(name)) {
          if (isRequestedBy(name, value)) {
            throw S3Error.NOT_IMPLEMENTED.with(name + " is not supported");
          }
        }
      }
    }
    for (String name : MINIO_SWITCHES) {
      rejectSwitch(exchange, name);
    }
    if (!exchange.key().isEmpty()) { // For a bucket, BucketNotEmpty makes mc delete the objects.
      rejectSwitch(exchange, "x-minio-force-delete");
    }
    rejectVersion(exchange.parameter("versionId"));
  }

  private static void rejectSwitch(Exchange exchange, String header) throws S3Exception {
    if (exchange.header(header).equalsIgnoreCase("true")) {
      throw S3Error.NOT_IMPLEMENTED.with(header + " is not supported");
    }
  }

  public static void rejectVersion(String version) throws S3Exception {
    if (!version.isEmpty() && !version.equals("null")) {
      throw S3Error.NOT_IMPLEMENTED.with("object versions are not supported");
    }
  }

  /** Returns false for a header that turns such a feature off. */
  static boolean isRequestedBy(String name, String value) {
    for (String prefix : HEADER_PREFIXES) {
      if (name.startsWith(prefix)) {
        return switch (name) {
          case "x-amz-bucket-object-lock-enabled" -> !value.equalsIgnoreCase("false");
          case "x-amz-object-lock-legal-hold" -> !value.equalsIgnoreCase("OFF");
          default -> true;
        };
      }
    }
    return false;
  }
}
