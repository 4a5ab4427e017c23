package io.sandstore.cli.internal.training;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.util.Map;
import java.util.Random;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

/** Sends the training cluster's gateway small, large and ranged requests. */
final class GatewayLoad {

  private static final int TIMEOUT_MS = (int) TrainingCluster.PATIENCE.toMillis();
  private static final int ATTEMPTS = 10;
  private static final byte[] NO_BODY = {};

  private final AwsV4HttpSigner signer = AwsV4HttpSigner.create();
  private final Random random = new Random(1);
  private final byte[] large = new byte[6 << 20];
  private final TrainingCluster cluster;
  private final AwsCredentialsIdentity credentials;

  GatewayLoad(TrainingCluster cluster) throws IOException {
    this.cluster = cluster;
    this.credentials = AwsCredentialsIdentity.create(TrainingCluster.ACCESS_KEY, cluster.secret());
  }

  /** Runs one round, which removes what it writes. */
  void run() throws IOException {
    send(SdkHttpMethod.PUT, "/large", large, Map.of());
    send(SdkHttpMethod.GET, "/large", NO_BODY, Map.of());
    for (int i = 0; i < 20; i++) {
      String key = "/small/" + i;
      send(SdkHttpMethod.PUT, key, new byte[i % 2 == 0 ? 4096 : 110_000], Map.of());
      send(SdkHttpMethod.HEAD, key, NO_BODY, Map.of());
      send(SdkHttpMethod.GET, key, NO_BODY, Map.of());
      for (int j = 0; j < 3; j++) {
        int start = random.nextInt(large.length - 4096);
        String range = "bytes=%d-%d".formatted(start, start + 4095);
        send(SdkHttpMethod.GET, "/large", NO_BODY, Map.of("Range", range));
      }
      send(SdkHttpMethod.DELETE, key, NO_BODY, Map.of());
    }
    send(SdkHttpMethod.GET, "?list-type=2", NO_BODY, Map.of());
    send(SdkHttpMethod.DELETE, "/large", NO_BODY, Map.of());
    for (String page : new String[] {"/readyz", "/metrics"}) {
      // A node is not ready during an election, which is no fault.
      var _ = finish(connect(URI.create("http://" + cluster.dashboard() + page)));
    }
  }

  private void send(SdkHttpMethod method, String target, byte[] body, Map<String, String> headers)
      throws IOException {
    for (int i = 0; i < ATTEMPTS; i++) {
      if (trySend(method, target, body, headers)) {
        return;
      }
    }
    throw new IOException("the gateway stays unavailable for " + method + " " + target);
  }

  private boolean trySend(
      SdkHttpMethod method, String target, byte[] body, Map<String, String> headers)
      throws IOException {
    URI uri = URI.create("http://" + cluster.gateway() + "/" + TrainingCluster.BUCKET + target);
    SdkHttpRequest signed =
        signer
            .sign(
                request ->
                    request
                        .identity(credentials)
                        .request(SdkHttpRequest.builder().method(method).uri(uri).build())
                        .payload(ContentStreamProvider.fromByteArrayUnsafe(body))
                        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                        .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1"))
            .request();
    HttpURLConnection connection = connect(uri);
    connection.setRequestMethod(method.name());
    signed.forEachHeader((name, values) -> connection.setRequestProperty(name, values.getFirst()));
    headers.forEach(connection::setRequestProperty);
    if (body.length > 0) {
      connection.setDoOutput(true);
      connection.getOutputStream().write(body);
    }
    return finish(connection);
  }

  private static HttpURLConnection connect(URI uri) throws IOException {
    HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
    connection.setConnectTimeout(TIMEOUT_MS);
    connection.setReadTimeout(TIMEOUT_MS);
    return connection;
  }

  /** Reads the response. Returns false for 503, and throws for another error. */
  private static boolean finish(HttpURLConnection connection) throws IOException {
    if (connection.getResponseCode() == HttpURLConnection.HTTP_UNAVAILABLE) {
      connection.disconnect();
      return false;
    }
    try (InputStream response = connection.getInputStream()) {
      response.transferTo(OutputStream.nullOutputStream());
    }
    return true;
  }
}
