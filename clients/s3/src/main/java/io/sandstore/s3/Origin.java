package io.sandstore.s3;

import static java.util.Objects.requireNonNullElse;

import java.net.URL;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.HeadObjectRequest;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * A bucket, or a prefix of one, in another S3-compatible store. Keys are relative to that prefix.
 * Thread-safe.
 *
 * <p>Errors are NoSuchKey, OriginRejected, or OriginUnavailable if a later attempt may succeed.
 */
public final class Origin {

  private static final Pattern URL = Pattern.compile("s3://([^/\\s]+)/*(.*?)/*");

  /** The longest silence of the origin in one attempt. */
  private static final Duration SILENCE_MAX = Duration.ofSeconds(10);

  /** Limits all attempts of a request, up to the start of its body. */
  private static final AwsRequestOverrideConfiguration DEADLINE =
      AwsRequestOverrideConfiguration.builder().apiCallTimeout(Duration.ofSeconds(15)).build();

  private final BucketClient client;
  private final S3Client s3;
  private final String bucket;
  private final String prefix;

  private Origin(BucketClient client, String bucket, String prefix) {
    this.client = client;
    this.s3 = client.sdk();
    this.bucket = bucket;
    this.prefix = prefix;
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
    BucketClient client =
        new BucketClient(
            BackupBucket.Access.of(environment),
            parts.group(1),
            SILENCE_MAX,
            environment.getOrDefault("AWS_CA_BUNDLE", ""));
    return new Origin(client, parts.group(1), parts.group(2).isEmpty() ? "" : parts.group(2) + "/");
  }

  String endpoint() {
    return client.endpoint().toString();
  }

  /** Returns the URL with a trailing slash. */
  public String url() {
    return "s3://" + bucket + "/" + prefix;
  }

  /**
   * @param after a key or common prefix of an earlier page, or empty
   * @param token the {@code next} of the previous page, or empty
   */
  ObjectPage list(Listing.Query query, String after, String token) throws S3Exception {
    // MinIO ends a one-key listing at the marker of its prefix, so start after that.
    String start = after.isEmpty() && !query.prefix().isEmpty() ? "" : prefix + after;
    ListObjectsV2Request request =
        ListObjectsV2Request.builder()
            .bucket(bucket)
            .prefix(prefix + query.prefix())
            .delimiter(query.delimiter().isEmpty() ? null : query.delimiter())
            .startAfter(start.isEmpty() ? null : start)
            .continuationToken(token.isEmpty() ? null : token)
            .maxKeys(query.most())
            .encodingType(EncodingType.URL)
            .overrideConfiguration(DEADLINE)
            .build();
    ListObjectsV2Response page = call(query.prefix(), () -> s3.listObjectsV2(request));
    List<ObjectPage.Entry> objects = new ArrayList<>();
    for (S3Object object : page.contents()) {
      if (!object.key().equals(prefix)) { // The prefix's own directory marker has no key here.
        objects.add(
            new ObjectPage.Entry(
                relative(object.key()),
                object.lastModified(),
                OriginVersion.unquote(requireNonNullElse(object.eTag(), "")),
                object.size()));
      }
    }
    List<String> prefixes =
        page.commonPrefixes().stream()
            .map(common -> relative(common.prefix()))
            .filter(common -> !common.equals(after))
            .toList();
    Optional<String> last =
        Stream.concat(objects.stream().map(ObjectPage.Entry::key), prefixes.stream())
            .max(KeyNames.ORDER);
    Optional<String> next =
        Optional.ofNullable(page.nextContinuationToken()).filter(text -> !text.isEmpty());
    // A caller that continues by marker could not get past a page whose only entry was omitted.
    boolean omitted = last.isEmpty() && page.contents().size() + page.commonPrefixes().size() > 0;
    return omitted && token.isEmpty() && next.isPresent()
        ? list(query, after, next.get())
        : new ObjectPage(objects, prefixes, next, last.orElse(after));
  }

  private String relative(String key) {
    return key.substring(prefix.length());
  }

  OriginVersion head(String key) throws S3Exception {
    HeadObjectRequest request =
        HeadObjectRequest.builder()
            .bucket(bucket)
            .key(absolute(key))
            .overrideConfiguration(DEADLINE)
            .build();
    return new OriginVersion(call(key, () -> s3.headObject(request)).sdkHttpResponse());
  }

  /**
   * Opens a range, or the whole object if it has no such range. The caller must close or abort the
   * stream.
   *
   * @param range the value of a Range header, or empty
   */
  ResponseInputStream<GetObjectResponse> open(String key, String range) throws S3Exception {
    GetObjectRequest whole =
        GetObjectRequest.builder()
            .bucket(bucket)
            .key(absolute(key))
            .overrideConfiguration(DEADLINE)
            .build();
    return call(key, () -> range.isEmpty() ? s3.getObject(whole) : rangeOrWhole(whole, range));
  }

  private ResponseInputStream<GetObjectResponse> rangeOrWhole(
      GetObjectRequest whole, String range) {
    try {
      return s3.getObject(whole.toBuilder().range(range).build());
    } catch (AwsServiceException e) {
      if (e.statusCode() != 416) {
        throw e;
      }
      return s3.getObject(whole);
    }
  }

  /** A proxy or a store that normalizes paths would serve such a key from outside the prefix. */
  private String absolute(String key) throws S3Exception {
    if (("/" + key + "/").contains("/../")) {
      throw S3Error.INVALID_ARGUMENT.with(
          "cannot fetch " + key + ": a key with '..' is not sent to the origin");
    }
    return prefix + key;
  }

  S3Exception unavailable(String key, String reason) {
    return S3Error.ORIGIN_UNAVAILABLE.with("cannot read " + url() + key + ": " + reason);
  }

  private <T> T call(String key, Supplier<T> request) throws S3Exception {
    try {
      return client.call(request);
    } catch (AwsServiceException e) {
      String code =
          e.awsErrorDetails() == null
              ? ""
              : requireNonNullElse(e.awsErrorDetails().errorCode(), "");
      if (e.statusCode() == 404 && code.equals("NoSuchKey")) {
        throw S3Error.NO_SUCH_KEY.with(url() + key + " does not exist");
      }
      throw (e.statusCode() >= 500 || e.statusCode() == 429
              ? S3Error.ORIGIN_UNAVAILABLE
              : S3Error.ORIGIN_REJECTED)
          .with(
              "cannot read %s%s: the origin returned HTTP %d %s%s"
                  .formatted(url(), key, e.statusCode(), code, client.regionHint(e)));
    } catch (SdkException e) {
      throw unavailable(key, client.describe(e));
    }
  }
}
