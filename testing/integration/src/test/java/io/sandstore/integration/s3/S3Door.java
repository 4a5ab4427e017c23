package io.sandstore.integration.s3;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Gateway;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** Three real nodes, a gateway in this process, and AWS's client of today as it comes. */
public final class S3Door implements AutoCloseable {

  public static final String KEY = "testkey";
  public static final String SECRET = "test/secret+1";

  /** Below which buckets are hosts. */
  public static final String DOMAIN = "s3.test";

  public final TestCluster nodes;
  public final SandstoreClient client;
  public final Gateway gateway;
  public final S3Client s3;

  public S3Door(Path directory) throws Exception {
    nodes = TestCluster.locked(directory);
    client = nodes.client();
    gateway =
        Gateway.start(
            client,
            keys(),
            new Gateway.Options("127.0.0.1:0", "/", DOMAIN, 512, Duration.ofDays(7)));
    s3 = sdk(gateway, KEY, SECRET);
  }

  public static S3Client sdk(Gateway gateway, String key, String secret) {
    return S3Client.builder()
        .endpointOverride(URI.create("http://127.0.0.1:" + gateway.port()))
        .region(Region.US_EAST_1)
        .forcePathStyle(true)
        .credentialsProvider(
            StaticCredentialsProvider.create(AwsBasicCredentials.create(key, secret)))
        .httpClientBuilder(UrlConnectionHttpClient.builder())
        .build();
  }

  public static AccessKeys keys() throws IOException {
    return AccessKeys.parse(List.of(KEY + " " + SECRET), "test");
  }

  /** Starts a second gateway, which serves HTTPS with a certificate from the cluster's CA. */
  public Gateway startHttps() throws IOException {
    nodes.nodes.issueHttpsCertificate();
    return Gateway.start(
        client,
        keys(),
        new Gateway.Options("127.0.0.1:0", "/", DOMAIN, 512, Duration.ofDays(7)),
        Optional.of(ServerCertificate.load(httpsCertificate().toString(), "", "test")));
  }

  /** Returns the directory of that certificate. */
  public Path httpsCertificate() {
    return Path.of(nodes.certificates).resolveSibling("https");
  }

  public String address() {
    return "http://127.0.0.1:" + gateway.port();
  }

  @Override
  public void close() throws Exception {
    try (nodes;
        client;
        gateway) {
      s3.close();
    }
  }
}
