package io.sandstore.s3.internal.protocol;

import java.util.Locale;
import java.util.regex.Pattern;

/**
 * The bucket and key that a request addresses. Either may be empty.
 *
 * @param hosted whether the bucket is part of the host name
 */
public record Target(String bucket, String key, boolean hosted) {

  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");
  private static final Pattern INVALID_DOTS =
      Pattern.compile(".*(\\.\\.|\\.-|-\\.).*|[0-9]+(\\.[0-9]+){3}");

  /**
   * @param domain the domain below which buckets are hosts, or empty
   * @param path the decoded path of the request
   */
  public static Target of(String host, String domain, String path) {
    String rest = path.isEmpty() ? "" : path.substring(1);
    if (!domain.isEmpty()) {
      int colon = host.lastIndexOf(':');
      String name = (colon < 0 ? host : host.substring(0, colon)).toLowerCase(Locale.ROOT);
      if (name.endsWith("." + domain)) {
        return new Target(name.substring(0, name.length() - domain.length() - 1), rest, true);
      }
    }
    int slash = rest.indexOf('/');
    return slash < 0
        ? new Target(rest, "", false)
        : new Target(rest.substring(0, slash), rest.substring(slash + 1), false);
  }

  /** Rejects a name that no bucket can have, and a key without a bucket. */
  public void requireValidBucket(String method) throws S3Exception {
    if (!(bucket.isEmpty() && key.isEmpty()) && !isBucketName(bucket)) {
      throw (method.equals("PUT") ? S3Error.INVALID_BUCKET_NAME : S3Error.NO_SUCH_BUCKET)
          .with("invalid bucket name");
    }
  }

  /** A bucket name is a valid host name that is not an IP address. */
  public static boolean isBucketName(String bucket) {
    return NAME.matcher(bucket).matches()
        && (bucket.indexOf('.') < 0 || !INVALID_DOTS.matcher(bucket).matches());
  }

  /** Returns true below {@code /v1/PREFIX}. No object is there: v1 is too short for a bucket. */
  public boolean isExtension(String prefix) {
    return !hosted && bucket.equals("v1") && key.startsWith(prefix);
  }
}
