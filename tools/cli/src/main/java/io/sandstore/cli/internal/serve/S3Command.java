package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Attachment;
import io.sandstore.s3.Gateway;
import io.sandstore.text.Units;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
    description =
        "Serve the S3 API until stopped. Each directory in --root is a bucket and each "
            + "file is an object. Any number of gateways can serve one cluster. See "
            + "docs/guides/s3.md.")
public final class S3Command implements Callable<Integer> {
  /** The protocol's limit. Data in the log saves a PUT one round trip and two fsyncs per node. */
  private static final int INLINE_BYTES = 64 << 10;

  /** Lines of access keys, where there is no file. */
  public static final String VARIABLE = "SANDSTORE_S3_KEYS";

  /** Starts the line that a gateway prints once it accepts requests. */
  public static final String READY = "S3 for ";

  private static final Duration FINISH_LIMIT = Duration.ofSeconds(20);

  @Mixin final Seeds seeds = new Seeds();

  @Option(
      names = "--listen",
      paramLabel = "HOST:PORT",
      description = "address to listen on (default: 127.0.0.1:9000)")
  String listen = "127.0.0.1:9000";

  @Option(
      names = "--tls-cert",
      paramLabel = "PATH",
      description =
          "serve HTTPS with this PEM certificate chain, or with a directory from 'sandstore "
              + "certs create --host'. Changed files are reloaded (default: plain HTTP)")
  Optional<String> tlsCert = Optional.empty();

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      description = "its PEM private key (default: key.pem or tls.key next to the certificate)")
  String tlsKey = "";

  @Mixin final OwnKeys keys = new OwnKeys();

  @Option(
      names = "--root",
      paramLabel = "DIR",
      description = "cluster directory that contains the buckets (default: /)")
  String root = "/";

  @Mixin final BucketOptions buckets = new BucketOptions();

  @Option(
      names = "--domain",
      paramLabel = "NAME",
      description = "also accept virtual-hosted-style requests to BUCKET.NAME")
  String domain = "";

  @Option(
      names = "--requests",
      paramLabel = "N",
      description = "maximum concurrent requests; further ones get SlowDown (default: 512)")
  int requests = 512;

  @Option(
      names = "--drain",
      paramLabel = "SECONDS",
      description =
          "after SIGTERM, keep accepting connections for this long (default: 0, at most 300). "
              + "Requests in flight then get 20 s to finish")
  String drain = "0";

  @Override
  public Integer call() throws IOException, InterruptedException {
    Duration accepting = Duration.ofSeconds(Units.SECONDS.parse("--drain", drain, 0, 300));
    int mode = buckets.mode();
    List<Attachment> attachments = buckets.attachments();
    Doors.checkTls(tlsCert, tlsKey);
    var certificate = tlsCert.map(path -> ServerCertificate.load(path, tlsKey, "--tls-cert"));
    AccessKeys known = keys.read();
    Gateway.Options options =
        new Gateway.Options(
            Location.listen("--listen", listen),
            Location.withoutUrl(root),
            domain,
            requests,
            Duration.ofDays(7));
    try (SandstoreClient client =
            new SandstoreClient(
                seeds.host(32), ClientConfig.of(seeds.text()).withInlineBytes(INLINE_BYTES));
        Gateway gateway = Gateway.start(client, known, options, certificate, mode, attachments)) {
      Runtime.getRuntime().addShutdownHook(new Thread(() -> drain(gateway, accepting)));
      String https = certificate.isPresent() ? " over HTTPS" : "";
      System.out.println(
          READY + "%s on port %d%s, with %s".formatted(seeds.text(), gateway.port(), https, known));
      Doors.show(client, "s3", gateway.port(), gateway::clients);
      gateway.awaitEnd();
    }
    return 0;
  }

  private static void drain(Gateway gateway, Duration accepting) {
    try {
      gateway.drain(accepting, FINISH_LIMIT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The keys that gateways are started with. */
  public static final class OwnKeys {
    @Option(
        names = "--keys",
        paramLabel = "FILE",
        description =
            "file with one access key and its secret per line, readable only by its owner "
                + "(default: the lines in $"
                + VARIABLE
                + ")")
    String keys = "";

    public AccessKeys read() throws IOException {
      return keys.isEmpty()
          ? AccessKeys.parse(
              Seeds.environment(VARIABLE).lines().toList(), "without --keys, $" + VARIABLE)
          : AccessKeys.read(Path.of(keys));
    }
  }
}
