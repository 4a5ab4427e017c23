package io.sandstore.compare;

import java.net.URI;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

/** An S3 server on loopback, and a key that has full access to it. */
record S3Endpoint(int port, String accessKey, String secret) {

  static final String HOST = "127.0.0.1";

  private static final AwsV4HttpSigner SIGNER = AwsV4HttpSigner.create();

  static S3Endpoint withRandomKey(int port) {
    byte[] secret = new byte[16];
    new SecureRandom().nextBytes(secret);
    return new S3Endpoint(port, "compare", HexFormat.of().formatHex(secret));
  }

  String url() {
    return "http://" + HOST + ":" + port;
  }

  /** Returns a presigned URL that is valid for a day. */
  URI presign(String method, String path) {
    SdkHttpRequest request =
        SdkHttpRequest.builder()
            .method(SdkHttpMethod.fromValue(method))
            .uri(URI.create(url() + path))
            .build();
    return SIGNER
        .sign(
            signing ->
                signing
                    .identity(AwsCredentialsIdentity.create(accessKey, secret))
                    .request(request)
                    .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                    .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1")
                    .putProperty(AwsV4HttpSigner.PAYLOAD_SIGNING_ENABLED, false)
                    .putProperty(
                        AwsV4HttpSigner.AUTH_LOCATION, AwsV4HttpSigner.AuthLocation.QUERY_STRING)
                    .putProperty(AwsV4HttpSigner.EXPIRATION_DURATION, Duration.ofDays(1)))
        .request()
        .getUri();
  }

  @Override
  public String toString() {
    return url();
  }
}
