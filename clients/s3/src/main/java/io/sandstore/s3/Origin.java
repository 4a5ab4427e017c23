package io.sandstore.s3;

import io.sandstore.s3.internal.auth.KeyRing;
import io.sandstore.s3.internal.origin.BucketClient;
import io.sandstore.s3.internal.origin.OriginBucket;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Listing;
import io.sandstore.s3.internal.store.ObjectPage;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A bucket, or a prefix of one, in another S3-compatible store. Thread-safe. */
public final class Origin {

  private static final Pattern URL = Pattern.compile("s3://([^/\\s]+)/*(.*?)/*");

  /** The longest silence of the origin in one attempt. */
  private static final Duration SILENCE_MAX = Duration.ofSeconds(10);

  private static final Pattern AMAZON = Pattern.compile("(?i).*\\.amazonaws\\.com(\\.cn)?\\.?");

  /** The name of the key that a local cluster or a deployment generates for its gateway. */
  private static final String GENERATED_KEY = "sandstore";

  private static final String PRIVATE =
      ": for a private bucket, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key of the"
          + " origin";

  /**
   * One object.
   *
   * @param name the last component of its key, relative to {@code parent}
   * @param size in bytes; 0 if the origin does not report it
   */
  public record SingleObject(Origin parent, String name, long size) {}

  final OriginBucket remote;
  private final boolean withholdsKey;
  final boolean immutable;

  private Origin(OriginBucket remote, boolean withholdsKey) {
    this(remote, withholdsKey, false);
  }

  private Origin(OriginBucket remote, boolean withholdsKey, boolean immutable) {
    this.remote = remote;
    this.withholdsKey = withholdsKey;
    this.immutable = immutable;
  }

  /** Returns this origin with the promise that its objects never change, so copies stay valid. */
  public Origin asImmutable() {
    return new Origin(remote, withholdsKey, true);
  }

  /**
   * Returns an origin whose requests are signed with the key in the environment, or unsigned if
   * there is none. Sends no request.
   *
   * <p>The same variables often hold a key for this cluster's gateway. Amazon cannot accept a key
   * that Sand Store has generated, so requests to it are then unsigned.
   *
   * @param environment the endpoint and credentials, as for {@link BackupBucket#of}
   * @param url {@code s3://BUCKET} or {@code s3://BUCKET/PREFIX}, where a slash ends the prefix
   * @throws IllegalArgumentException if only one of the key and its secret is set
   */
  public static Origin of(Map<String, String> environment, String url) {
    if (environment.getOrDefault("AWS_ACCESS_KEY_ID", "").isEmpty()
        && environment.getOrDefault("AWS_SECRET_ACCESS_KEY", "").isEmpty()) {
      return unsigned(environment, url, "no key is set" + PRIVATE, false);
    }
    BackupBucket.Access access = BackupBucket.Access.of(environment);
    if (mustWithhold(access)) {
      return unsigned(environment, url, "the key that is set is Sand Store's own" + PRIVATE, true);
    }
    String remedy = "check AWS_ACCESS_KEY_ID, or use --no-sign-request for a public bucket";
    return new Origin(connect(access, environment, url, remedy), false);
  }

  /** Returns a public origin, and ignores any key in the environment. Sends no request. */
  public static Origin unsigned(Map<String, String> environment, String url) {
    return unsigned(environment, url, "of --no-sign-request, which needs a public bucket", false);
  }

  private static Origin unsigned(
      Map<String, String> environment, String url, String reason, boolean withholdsKey) {
    BackupBucket.Access access = BackupBucket.Access.withoutKey(environment);
    String remedy = "the request was unsigned because " + reason;
    return new Origin(connect(access, environment, url, remedy), withholdsKey);
  }

  private static boolean mustWithhold(BackupBucket.Access access) {
    String host = Objects.requireNonNullElse(access.endpoint().getHost(), "");
    boolean generated =
        access.key().equals(GENERATED_KEY) || KeyRing.USER_KEY.matcher(access.key()).matches();
    return generated && AMAZON.matcher(host).matches();
  }

  private static OriginBucket connect(
      BackupBucket.Access access, Map<String, String> environment, String url, String remedy) {
    Matcher parts = URL.matcher(url);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "invalid origin '" + url + "': expected s3://BUCKET or s3://BUCKET/PREFIX");
    }
    String bucket = parts.group(1);
    String prefix = parts.group(2).isEmpty() ? "" : parts.group(2) + "/";
    String caBundle = environment.getOrDefault("AWS_CA_BUNDLE", "");
    BucketClient client = access.connect(bucket, SILENCE_MAX, caBundle);
    return new OriginBucket(client, bucket, prefix, remedy);
  }

  /** Returns whether requests are unsigned because the environment's key is Sand Store's own. */
  public boolean withholdsKey() {
    return withholdsKey;
  }

  /**
   * Returns the object whose key is this origin's prefix without its last slash. Returns empty if
   * there is none, access to it is denied, or the prefix has keys. Queries the origin.
   *
   * @throws IOException if the origin is unavailable
   */
  public Optional<SingleObject> singleObject() throws IOException {
    String prefix = remote.prefix();
    if (prefix.isEmpty() || hasListedKeys()) {
      return Optional.empty();
    }
    int start = prefix.lastIndexOf('/', prefix.length() - 2) + 1;
    String name = prefix.substring(start, prefix.length() - 1);
    OriginBucket parent =
        new OriginBucket(
            remote.client(), remote.bucket(), prefix.substring(0, start), remote.deniedRemedy());
    try {
      long size = Math.max(0, parent.head(name).length());
      return Optional.of(new SingleObject(new Origin(parent, withholdsKey), name, size));
    } catch (S3Exception e) {
      rethrowIfUnavailable(e);
      return Optional.empty();
    }
  }

  /** Returns false also if the listing is denied, as it is for some public buckets. */
  private boolean hasListedKeys() throws S3Exception {
    try {
      // Two keys, because the first may be the prefix's own directory marker.
      ObjectPage page = remote.list(new Listing.Query("", "", "", 2), "", "");
      return !page.objects().isEmpty() || page.next().isPresent();
    } catch (S3Exception e) {
      rethrowIfUnavailable(e);
      return false;
    }
  }

  private static void rethrowIfUnavailable(S3Exception e) throws S3Exception {
    if (e.error() == S3Error.ORIGIN_UNAVAILABLE) {
      throw e;
    }
  }

  /** Returns the URL with a trailing slash. */
  public String url() {
    return remote.url();
  }
}
