package io.sandstore.s3.internal.origin;

import io.sandstore.host.jvm.CaBundle;
import io.sandstore.s3.internal.protocol.Uris;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.TrustManager;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.exception.SdkServiceException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.endpoints.Endpoint;
import software.amazon.awssdk.endpoints.EndpointUrl;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.auth.aws.scheme.AwsV4AuthScheme;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.http.auth.spi.scheme.AuthSchemeOption;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.retries.api.BackoffStrategy;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.utils.Md5Utils;

/**
 * Lists, reads and writes the objects of one bucket with the AWS SDK. All settings are explicit, so
 * the SDK reads no profile and contacts no instance metadata service. Thread-safe.
 */
public final class BucketClient {

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
  private static final int ATTEMPTS = 6;
  private static final BackoffStrategy BACKOFF =
      BackoffStrategy.exponentialDelayHalfJitter(Duration.ofMillis(400), Duration.ofSeconds(5));

  private final URI endpoint;
  private final String bucket;
  private final S3Client s3;
  private final String configuredRegion;

  /** The region that the store last named for the bucket; empty until it names one. */
  private volatile Optional<String> namedRegion = Optional.empty();

  /**
   * @param credentials anonymous ones leave the requests unsigned
   * @param timeout for one attempt, including the response body
   * @param caBundle PEM file of the CAs to trust for HTTPS; empty: those of the Java runtime
   */
  public BucketClient(
      URI endpoint,
      String region,
      AwsCredentialsProvider credentials,
      String bucket,
      Duration timeout,
      String caBundle) {
    this.endpoint = endpoint;
    this.bucket = bucket;
    this.configuredRegion = region.isBlank() ? "us-east-1" : region;
    if (endpoint.getHost() == null || !String.valueOf(endpoint.getScheme()).matches("(?i)https?")) {
      throw new IllegalArgumentException(
          "AWS_ENDPOINT_URL must be http://HOST[:PORT] or https://HOST[:PORT], not " + endpoint);
    }
    URI server = URI.create(endpoint.getScheme() + "://" + endpoint.getRawAuthority());
    SdkHttpClient http =
        httpClient(endpoint, caBundle)
            .connectionTimeout(CONNECT_TIMEOUT)
            .socketTimeout(timeout)
            .proxyConfiguration(proxy -> proxy.useEnvironmentVariablesValues(false))
            .build();
    this.s3 =
        S3Client.builder()
            .httpClient(new OriginTransport(http, endpoint.getRawPath()))
            .endpointOverride(server)
            .endpointProvider(
                parameters -> CompletableFuture.completedFuture(bucketUrl(server.toString())))
            .forcePathStyle(true)
            .dualstackEnabled(false)
            .fipsEnabled(false)
            .disableS3ExpressSessionAuth(true)
            .authSchemeProvider(parameters -> List.of(signing()))
            .region(Region.of(configuredRegion))
            .credentialsProvider(credentials)
            .defaultsMode(DefaultsMode.STANDARD) // AUTO would query instance metadata
            // Many S3-compatible stores reject chunked uploads and checksum trailers.
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            .serviceConfiguration(c -> c.chunkedEncodingEnabled(false).expectContinueEnabled(false))
            .overrideConfiguration(
                c ->
                    c.defaultProfileFile(ProfileFile.aggregator().build())
                        .apiCallAttemptTimeout(timeout)
                        .retryStrategy(
                            AwsRetryStrategy.standardRetryStrategy().toBuilder()
                                .maxAttempts(ATTEMPTS)
                                .backoffStrategy(BACKOFF)
                                .circuitBreakerEnabled(false)
                                .build()))
            .build();
  }

  private static UrlConnectionHttpClient.Builder httpClient(URI endpoint, String caBundle) {
    UrlConnectionHttpClient.Builder http = UrlConnectionHttpClient.builder();
    if (caBundle.isEmpty() || !"https".equalsIgnoreCase(endpoint.getScheme())) {
      return http;
    }
    try {
      TrustManager[] trust = CaBundle.trustManagers(Path.of(caBundle));
      return http.tlsTrustManagersProvider(() -> trust);
    } catch (IOException e) {
      throw new IllegalArgumentException("AWS_CA_BUNDLE: " + e.getMessage(), e);
    }
  }

  /** Always path style, and without AWS's rules for the names of buckets and regions. */
  private Endpoint bucketUrl(String server) {
    String regional = namedRegion.map(name -> BucketRegions.endpoint(server, name)).orElse(server);
    return Endpoint.builder()
        .endpointUrl(EndpointUrl.fromString(regional + "/" + Uris.encode(bucket, false)))
        .build();
  }

  /** Signature version 4 over the headers and the body, also with TLS. */
  private AuthSchemeOption signing() {
    return AuthSchemeOption.builder()
        .schemeId(AwsV4AuthScheme.SCHEME_ID)
        .putSignerProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
        .putSignerProperty(AwsV4HttpSigner.REGION_NAME, namedRegion.orElse(configuredRegion))
        .putSignerProperty(AwsV4HttpSigner.DOUBLE_URL_ENCODE, false)
        .putSignerProperty(AwsV4HttpSigner.NORMALIZE_PATH, false)
        .putSignerProperty(AwsV4HttpSigner.PAYLOAD_SIGNING_ENABLED, true)
        .build();
  }

  URI endpoint() {
    return endpoint;
  }

  S3Client sdk() {
    return s3;
  }

  /** Runs a request, and once more if the store places the bucket in another region. */
  <T> T call(Supplier<T> request) {
    Optional<String> before = namedRegion;
    try {
      return request.get();
    } catch (AwsServiceException e) {
      Optional<String> named = BucketRegions.namedBy(e);
      if (named.isEmpty() || named.equals(before) || !isMisdirected(e, named.get())) {
        throw e;
      }
      namedRegion = named;
      return request.get();
    }
  }

  private boolean isMisdirected(AwsServiceException e, String region) {
    return e.statusCode() < 400 || !region.equals(configuredRegion);
  }

  /** Returns the status and code of an error, and the remedy for a region that was not followed. */
  String status(AwsServiceException e) {
    String remedy = "; the bucket is in region %s: check AWS_REGION and AWS_ENDPOINT_URL";
    Optional<String> region = BucketRegions.namedBy(e).filter(name -> isMisdirected(e, name));
    return "HTTP " + e.statusCode() + " " + code(e) + region.map(remedy::formatted).orElse("");
  }

  static String code(AwsServiceException e) {
    return Optional.ofNullable(e.awsErrorDetails()).map(AwsErrorDetails::errorCode).orElse("");
  }

  /** Returns the size of each object whose key starts with a prefix. */
  public Map<String, Long> list(String prefix) throws IOException {
    try {
      return call(
          () ->
              s3
                  .listObjectsV2Paginator(request -> request.bucket(bucket).prefix(prefix))
                  .contents()
                  .stream()
                  .collect(Collectors.toMap(S3Object::key, S3Object::size, (_, later) -> later)));
    } catch (SdkException e) {
      throw failure("bucket " + bucket, e);
    }
  }

  public void put(String key, byte[] bytes, int length) throws IOException {
    String md5 = Md5Utils.md5AsBase64(new ByteArrayInputStream(bytes, 0, length));
    try {
      call(
          () ->
              s3.putObject(
                  request -> request.bucket(bucket).key(key).contentMD5(md5),
                  RequestBody.fromContentProvider(
                      () -> new ByteArrayInputStream(bytes, 0, length),
                      length,
                      "application/octet-stream")));
    } catch (SdkException e) {
      throw failure(key, e);
    }
  }

  /** Deletes an object if it exists. */
  public void delete(String key) throws IOException {
    try {
      call(() -> s3.deleteObject(request -> request.bucket(bucket).key(key)));
    } catch (SdkException e) {
      if (!(e instanceof SdkServiceException service && service.statusCode() == 404)) {
        throw failure(key, e);
      }
    }
  }

  /** Returns a range, which is shorter at the end of the object, or nothing if that is missing. */
  public Optional<byte[]> get(String key, long offset, int length) throws IOException {
    String range = "bytes=" + offset + "-" + (offset + length - 1);
    try {
      return Optional.of(
          call(
              () ->
                  s3.getObject(
                      GetObjectRequest.builder().bucket(bucket).key(key).range(range).build(),
                      (response, body) -> readRange(response, body, offset, length))));
    } catch (SdkException e) {
      return switch (e instanceof SdkServiceException service ? service.statusCode() : 0) {
        case 404 -> Optional.empty();
        case 416 -> Optional.of(new byte[0]);
        default -> throw failure(key, e);
      };
    }
  }

  private static byte[] readRange(
      GetObjectResponse response, InputStream body, long offset, int length) {
    long skip = response.sdkHttpResponse().statusCode() == 200 ? offset : 0; // range was ignored
    long available = Objects.requireNonNullElse(response.contentLength(), -1L);
    if (available >= 0 && available <= skip) {
      return new byte[0];
    }
    try {
      body.skipNBytes(skip);
      byte[] bytes = body.readNBytes(length);
      if (bytes.length < Math.min(length, available - skip)) {
        throw new EOFException("the response ended early");
      }
      return bytes;
    } catch (IOException e) {
      throw RetryableException.create("cannot read the response: " + e.getMessage(), e);
    }
  }

  private IOException failure(String what, SdkException e) {
    if (Thread.currentThread().isInterrupted()) {
      return new InterruptedIOException("interrupted");
    }
    if (e instanceof AwsServiceException service && service.awsErrorDetails() != null) {
      return new IOException(what + ": the backup store returned " + status(service), e);
    }
    return new IOException(describe(e), e);
  }

  /** Describes a request that got no response. */
  String describe(SdkException e) {
    String remedy =
        e.getCause() instanceof SSLHandshakeException
            ? "; to trust a private CA, set AWS_CA_BUNDLE to its PEM file"
            : "";
    return endpoint + ": " + e.getMessage() + remedy;
  }
}
