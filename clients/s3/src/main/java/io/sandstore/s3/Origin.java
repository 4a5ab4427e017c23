package io.sandstore.s3;

import io.sandstore.s3.internal.origin.BucketClient;
import io.sandstore.s3.internal.origin.OriginBucket;
import java.net.URL;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A bucket, or a prefix of one, in another S3-compatible store. Thread-safe. */
public final class Origin {

  private static final Pattern URL = Pattern.compile("s3://([^/\\s]+)/*(.*?)/*");

  /** The longest silence of the origin in one attempt. */
  private static final Duration SILENCE_MAX = Duration.ofSeconds(10);

  final OriginBucket remote;

  private Origin(OriginBucket remote) {
    this.remote = remote;
  }

  /**
   * Sends no request.
   *
   * @param environment the endpoint and credentials, as for {@link BackupBucket#of}
   * @param url {@code s3://BUCKET} or {@code s3://BUCKET/PREFIX}, where a slash ends the prefix
   */
  public static Origin of(Map<String, String> environment, String url) {
    Matcher parts = URL.matcher(url);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "invalid origin '" + url + "': expected s3://BUCKET or s3://BUCKET/PREFIX");
    }
    String bucket = parts.group(1);
    String prefix = parts.group(2).isEmpty() ? "" : parts.group(2) + "/";
    String caBundle = environment.getOrDefault("AWS_CA_BUNDLE", "");
    BackupBucket.Access access = BackupBucket.Access.of(environment);
    BucketClient client = access.connect(bucket, SILENCE_MAX, caBundle);
    return new Origin(new OriginBucket(client, bucket, prefix));
  }

  /** Returns the URL with a trailing slash. */
  public String url() {
    return remote.url();
  }
}
