package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.jvm.Certificates;
import java.net.URI;
import java.nio.file.Files;
import java.security.KeyStore;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** Puts objects through the gateways' NodePort, without retries, and records each failure. */
final class S3Load implements AutoCloseable {

  private static final String BUCKET = "load";

  private final List<RuntimeException> errors = new CopyOnWriteArrayList<>();
  private final AtomicInteger puts = new AtomicInteger();
  private final S3Client s3;
  private final Thread writer;
  private volatile boolean running = true;

  S3Load(Shell shell) throws Exception {
    String[] key =
        Files.readString(shell.secret("sandstore-s3").resolve("keys")).strip().split(" ", 2);
    s3 = connect(shell, key[0], key[1]);
    s3.createBucket(request -> request.bucket(BUCKET));
    writer = Thread.ofPlatform().start(this::write);
  }

  /** Returns a client of the gateways that does not retry. */
  static S3Client connect(Shell shell, String key, String secret) throws Exception {
    KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
    authorities.load(null, null);
    authorities.setCertificateEntry(
        "ca", Certificates.read(shell.secret("sandstore-https-tls").resolve("ca.crt")).getFirst());
    TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
    factory.init(authorities);
    TrustManager[] trust = factory.getTrustManagers();
    return S3Client.builder()
        .endpointOverride(URI.create("https://" + shell.machine() + ":30900"))
        .region(Region.US_EAST_1)
        .forcePathStyle(true)
        .credentialsProvider(
            StaticCredentialsProvider.create(AwsBasicCredentials.create(key, secret)))
        .overrideConfiguration(options -> options.retryStrategy(AwsRetryStrategy.doNotRetry()))
        .httpClientBuilder(UrlConnectionHttpClient.builder().tlsTrustManagersProvider(() -> trust))
        .build();
  }

  private void write() {
    while (running) {
      try {
        s3.putObject(
            request -> request.bucket(BUCKET).key("k" + puts.get()),
            RequestBody.fromBytes(new byte[20_000]));
        puts.incrementAndGet();
        Thread.sleep(20);
      } catch (RuntimeException e) {
        errors.add(e);
      } catch (InterruptedException e) {
        return;
      }
    }
  }

  /** Stops, and checks that no request failed and every object is there. */
  void verify() throws InterruptedException {
    running = false;
    writer.join();
    System.out.printf("e2e: %d PUTs, %d failed%n", puts.get(), errors.size());
    assertThat(errors).isEmpty();
    assertThat(s3.listObjectsV2Paginator(request -> request.bucket(BUCKET)).contents())
        .isNotEmpty()
        .hasSize(puts.get());
  }

  @Override
  public void close() throws InterruptedException {
    running = false;
    writer.join();
    s3.close();
  }
}
