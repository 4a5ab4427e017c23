package io.sandstore.s3;

import java.util.Locale;

/**
 * The bucket and key that a request addresses. Either may be empty.
 *
 * @param hosted whether the bucket is part of the host name
 */
record Target(String bucket, String key, boolean hosted) {

  /**
   * @param domain the domain below which buckets are hosts, or empty
   * @param path the decoded path of the request
   */
  static Target of(String host, String domain, String path) {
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
  void requireValidBucket(String method) throws S3Exception {
    if (!(bucket.isEmpty() && key.isEmpty()) && !Buckets.isName(bucket)) {
      throw (method.equals("PUT") ? S3Error.INVALID_BUCKET_NAME : S3Error.NO_SUCH_BUCKET)
          .with("invalid bucket name");
    }
  }
}
