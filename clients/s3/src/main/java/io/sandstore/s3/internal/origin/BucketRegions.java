package io.sandstore.s3.internal.origin;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;

/** Finds the region and the endpoint of a remote bucket. No host is taken from a response. */
final class BucketRegions {

  private static final Pattern ELEMENT = Pattern.compile("<Region>([^<]*)</Region>");
  private static final String AMAZON_REGION = "[a-z]{2}(?:-[a-z]+)+-[0-9]+";
  private static final Pattern AMAZON =
      Pattern.compile(
          "(https?://s3(?:-fips)?(?:\\.dualstack)?)(?:[.-]"
              + AMAZON_REGION
              + ")?(\\.amazonaws\\.com(?:\\.cn)?)");

  private BucketRegions() {}

  /** Returns the region that a redirect or a rejected signature names. */
  static Optional<String> namedBy(AwsServiceException e) {
    AwsErrorDetails details = e.awsErrorDetails();
    if (details == null || details.sdkHttpResponse() == null || e.statusCode() > 403) {
      return Optional.empty();
    }
    Matcher body =
        ELEMENT.matcher(
            details.rawResponse() == null ? "" : details.rawResponse().asString(ISO_8859_1));
    return details
        .sdkHttpResponse()
        .firstMatchingHeader("x-amz-bucket-region")
        .or(() -> body.find() ? Optional.of(body.group(1)) : Optional.empty())
        .filter(region -> region.matches("[A-Za-z0-9_-]{1,64}"));
  }

  /** Returns Amazon's endpoint for a region, or the endpoint of another store unchanged. */
  static String endpoint(String configured, String region) {
    Matcher amazon = AMAZON.matcher(configured);
    return amazon.matches() && region.matches(AMAZON_REGION)
        ? amazon.group(1) + "." + region + amazon.group(2)
        : configured;
  }

  /** Returns whether a bucket name means the same bucket at both endpoints. */
  static boolean isSameStore(String one, String other) {
    return store(one).equals(store(other));
  }

  /** Amazon's bucket names are unique within a partition. */
  private static String store(String endpoint) {
    Matcher amazon = AMAZON.matcher(endpoint);
    return amazon.matches()
        ? (endpoint.contains("us-gov-") ? "gov" : "") + amazon.group(2)
        : endpoint;
  }
}
