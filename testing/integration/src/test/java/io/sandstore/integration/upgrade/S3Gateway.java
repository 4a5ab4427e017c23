package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.ExpirationStatus;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.Tag;

/** The S3 gateway of one release as a process, and what tests store through it. */
final class S3Gateway implements AutoCloseable {

  static final String BUCKET = "photos";

  private static final String KEY = "upgrade";
  private static final String SECRET = "jG4vXq8Lz2Rb7TnW5cYd9KsH3mPf6AeU";
  private static final int PART_BYTES = 5 << 20;
  private static final byte[] SMALL = ClientProgram.content("small object", 2000);
  private static final byte[] MULTIPART = ClientProgram.content("parts", PART_BYTES + 1234);
  private static final Map<String, String> METADATA = Map.of("camera", "pinhole");
  private static final String ORIGIN = "https://app.example.test";
  private static final Tag TAG = Tag.builder().key("team").value("optics").build();
  private static final String POLICY =
      """
      {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
        "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/2026/*"}]}
      """;

  private final URI endpoint;
  private final Child process;
  private final S3Client s3;

  S3Gateway(MixedCluster cluster, Release release, Path directory) throws Exception {
    Path keys = Files.writeString(directory.resolve("s3.keys"), KEY + " " + SECRET + "\n");
    Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rw-------"));
    String address = cluster.freeAddress();
    endpoint = URI.create("http://" + address);
    process =
        cluster.spawn(
            "s3",
            release.command(
                cluster.environmentOf("admin"),
                "s3",
                "--keys",
                keys.toString(),
                "--listen",
                address));
    cluster.await("the gateway listens", this::listens);
    s3 =
        S3Client.builder()
            .endpointOverride(endpoint)
            .region(Region.US_EAST_1)
            .forcePathStyle(true)
            .credentialsProvider(
                StaticCredentialsProvider.create(AwsBasicCredentials.create(KEY, SECRET)))
            .httpClientBuilder(UrlConnectionHttpClient.builder())
            .build();
  }

  private boolean listens() throws IOException {
    process.assertRunning();
    try {
      new Socket(endpoint.getHost(), endpoint.getPort()).close();
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns the client, which is closed with this gateway. */
  S3Client client() {
    return s3;
  }

  void putObjects() {
    s3.createBucket(request -> request.bucket(BUCKET));
    s3.putObject(
        request -> request.bucket(BUCKET).key("2026/small").metadata(METADATA),
        RequestBody.fromBytes(SMALL));
    s3.putObject(request -> request.bucket(BUCKET).key("folder/"), RequestBody.empty());
    String upload =
        s3.createMultipartUpload(request -> request.bucket(BUCKET).key("parts")).uploadId();
    List<CompletedPart> parts = new ArrayList<>();
    for (int from = 0; from < MULTIPART.length; from += PART_BYTES) {
      int number = parts.size() + 1;
      int to = Math.min(from + PART_BYTES, MULTIPART.length);
      String etag =
          s3.uploadPart(
                  request ->
                      request.bucket(BUCKET).key("parts").uploadId(upload).partNumber(number),
                  RequestBody.fromBytes(Arrays.copyOfRange(MULTIPART, from, to)))
              .eTag();
      parts.add(CompletedPart.builder().partNumber(number).eTag(etag).build());
    }
    s3.completeMultipartUpload(
        request ->
            request
                .bucket(BUCKET)
                .key("parts")
                .uploadId(upload)
                .multipartUpload(u -> u.parts(parts)));
  }

  /** Checks the bytes and metadata of the objects, and returns their listing with the ETags. */
  List<String> verifyObjects() {
    var small = s3.getObjectAsBytes(request -> request.bucket(BUCKET).key("2026/small"));
    assertThat(small.asByteArray()).isEqualTo(SMALL);
    assertThat(small.response().metadata()).isEqualTo(METADATA);
    var multipart = s3.getObjectAsBytes(request -> request.bucket(BUCKET).key("parts"));
    assertThat(Arrays.mismatch(multipart.asByteArray(), MULTIPART)).isEqualTo(-1);
    return s3.listObjectsV2(request -> request.bucket(BUCKET)).contents().stream()
        .map(o -> "%s %d %s %s".formatted(o.key(), o.size(), o.eTag(), o.lastModified()))
        .toList();
  }

  /** Gives the bucket a public prefix, a CORS rule, a lifecycle rule and a tag. */
  void putSettings() {
    CORSRule cors = CORSRule.builder().allowedOrigins(ORIGIN).allowedMethods("GET").build();
    LifecycleRule expiry =
        LifecycleRule.builder()
            .id("scratch")
            .status(ExpirationStatus.ENABLED)
            .filter(filter -> filter.prefix("tmp/"))
            .expiration(expiration -> expiration.days(7))
            .build();
    s3.putBucketPolicy(request -> request.bucket(BUCKET).policy(POLICY));
    s3.putBucketCors(request -> request.bucket(BUCKET).corsConfiguration(c -> c.corsRules(cors)));
    s3.putBucketLifecycleConfiguration(
        request -> request.bucket(BUCKET).lifecycleConfiguration(c -> c.rules(expiry)));
    s3.putBucketTagging(request -> request.bucket(BUCKET).tagging(t -> t.tagSet(TAG)));
  }

  /** Checks that the settings are in force, for anonymous requests and for a new object. */
  void verifySettings() throws Exception {
    HttpResponse<Void> open = getAnonymously("2026/small");
    assertThat(open.statusCode()).isEqualTo(200);
    assertThat(open.headers().firstValue("Access-Control-Allow-Origin")).hasValue(ORIGIN);
    assertThat(getAnonymously("parts").statusCode()).isEqualTo(403);
    assertThat(s3.getBucketTagging(request -> request.bucket(BUCKET)).tagSet())
        .containsExactly(TAG);
    var rules = s3.getBucketLifecycleConfiguration(request -> request.bucket(BUCKET)).rules();
    assertThat(rules).extracting(rule -> rule.expiration().days()).containsExactly(7);
    var put =
        s3.putObject(request -> request.bucket(BUCKET).key("tmp/a"), RequestBody.fromBytes(SMALL));
    assertThat(put.expiration()).contains("scratch");
    s3.deleteObject(request -> request.bucket(BUCKET).key("tmp/a"));
  }

  private HttpResponse<Void> getAnonymously(String key) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(endpoint.resolve("/" + BUCKET + "/" + key))
            .header("Origin", ORIGIN)
            .timeout(Child.LIMIT)
            .build();
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      return http.send(request, HttpResponse.BodyHandlers.discarding());
    }
  }

  @Override
  public void close() {
    s3.close();
    process.close();
  }
}
