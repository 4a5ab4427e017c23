package io.sandstore.s3.internal.protocol;

import java.util.List;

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

  private UnsupportedFeatures() {}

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
    rejectVersion(exchange.parameter("versionId"));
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
