package io.sandstore.s3.internal.origin;

import static java.util.Objects.requireNonNullElse;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Tags;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.KeyNames;
import io.sandstore.s3.internal.store.Listing;
import io.sandstore.s3.internal.store.ObjectPage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.GetObjectTaggingRequest;
import software.amazon.awssdk.services.s3.model.HeadObjectRequest;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.model.Tag;

/**
 * A bucket, or a prefix of one, in another S3-compatible store. Keys are relative to that prefix.
 * Thread-safe.
 *
 * <p>Errors are NoSuchKey, OriginRejected, or OriginUnavailable if a later attempt may succeed.
 *
 * @param deniedRemedy is added to the error if the origin denies access
 */
public record OriginBucket(BucketClient client, String bucket, String prefix, String deniedRemedy) {

  /** Limits all attempts of a request, up to the start of its body. */
  private static final AwsRequestOverrideConfiguration DEADLINE =
      AwsRequestOverrideConfiguration.builder().apiCallTimeout(Duration.ofSeconds(15)).build();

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
  public ObjectPage list(Listing.Query query, String after, String token) throws S3Exception {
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
    ListObjectsV2Response page = call(query.prefix(), () -> client.sdk().listObjectsV2(request));
    List<ObjectPage.Entry> objects = new ArrayList<>();
    for (S3Object object : page.contents()) {
      if (!object.key().equals(prefix)) { // The prefix's own directory marker has no key here.
        objects.add(
            new ObjectPage.Entry(
                relative(object.key()),
                object.lastModified(),
                OriginVersion.unquote(requireNonNullElse(object.eTag(), "")),
                object.size(),
                Attributes.NONE));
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

  public OriginVersion head(String key) throws S3Exception {
    HeadObjectRequest request =
        HeadObjectRequest.builder()
            .bucket(bucket)
            .key(absolute(key))
            .overrideConfiguration(DEADLINE)
            .build();
    return new OriginVersion(call(key, () -> client.sdk().headObject(request)).sdkHttpResponse());
  }

  /** Returns the tags of an object, or none if they are withheld, as from anonymous readers. */
  Map<String, String> tags(String key) throws S3Exception {
    GetObjectTaggingRequest request =
        GetObjectTaggingRequest.builder()
            .bucket(bucket)
            .key(absolute(key))
            .overrideConfiguration(DEADLINE)
            .build();
    Map<String, String> tags = new TreeMap<>();
    for (Tag tag : call(key, () -> readableTags(request))) {
      Tags.OF_OBJECT.add(tags, tag.key(), requireNonNullElse(tag.value(), ""));
    }
    return tags;
  }

  private List<Tag> readableTags(GetObjectTaggingRequest request) {
    try {
      return client.sdk().getObjectTagging(request).tagSet();
    } catch (AwsServiceException e) {
      if (e.statusCode() != 403) {
        throw e;
      }
      return List.of();
    }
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
    return call(
        key, () -> range.isEmpty() ? client.sdk().getObject(whole) : rangeOrWhole(whole, range));
  }

  private ResponseInputStream<GetObjectResponse> rangeOrWhole(
      GetObjectRequest whole, String range) {
    try {
      return client.sdk().getObject(whole.toBuilder().range(range).build());
    } catch (AwsServiceException e) {
      if (e.statusCode() != 416) {
        throw e;
      }
      return client.sdk().getObject(whole);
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
      if (e.statusCode() == 404 && BucketClient.code(e).equals("NoSuchKey")) {
        throw S3Error.NO_SUCH_KEY.with(url() + key + " does not exist");
      }
      boolean temporary = e.statusCode() >= 500 || e.statusCode() == 429;
      String remedy = e.statusCode() == 401 || e.statusCode() == 403 ? "; " + deniedRemedy : "";
      throw (temporary ? S3Error.ORIGIN_UNAVAILABLE : S3Error.ORIGIN_REJECTED)
          .with(
              "cannot read " + url() + key + ": the origin returned " + client.status(e) + remedy);
    } catch (SdkException e) {
      throw unavailable(key, client.describe(e));
    }
  }
}
