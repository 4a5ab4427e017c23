package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Attachment;
import io.sandstore.s3.Gateway;
import io.sandstore.text.Units;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(
    description =
        "Serve the S3 API until stopped. Each directory in --root is a bucket and each "
            + "file is an object. Any number of gateways can serve one cluster. See "
            + "docs/guides/s3.md.")
public final class S3Command implements Callable<Integer>, Seeds.Operands {
  /** The protocol's limit. Data in the log saves a PUT one round trip and two fsyncs per node. */
  private static final int INLINE_BYTES = 64 << 10;

  /** Lines of access keys, where there is no file. */
  public static final String VARIABLE = "SANDSTORE_S3_KEYS";

  private static final String TEMPORARY_KEY = "temporary";

  private static final Duration FINISH_LIMIT = Duration.ofSeconds(20);

  @Mixin final Seeds seeds = new Seeds();

  @Option(
      names = "--listen",
      paramLabel = "HOST:PORT",
      description = "address to listen on (default: 127.0.0.1:9000; with a COMMAND, a free port)")
  Optional<String> listen = Optional.empty();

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

  @Mixin final CacheOptions diskCache = new CacheOptions();

  @Parameters(
      paramLabel = "COMMAND",
      description =
          "after '--': serve only while this command runs, and exit with its code. It gets the "
              + "endpoint and a temporary key in the AWS_* variables")
  List<String> command = new ArrayList<>();

  @Spec CommandSpec spec = CommandSpec.create();

  @Override
  public List<String> selectingCluster() {
    return List.of(root);
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    checkCommand();
    diskCache.check();
    Duration accepting = Duration.ofSeconds(Units.SECONDS.parse("--drain", drain, 0, 300));
    int mode = buckets.mode();
    Doors.checkTls(tlsCert, tlsKey);
    var certificate = tlsCert.map(path -> ServerCertificate.load(path, tlsKey, "--tls-cert"));
    String secret = command.isEmpty() ? "" : randomSecret();
    AccessKeys known =
        command.isEmpty()
            ? keys.read()
            : AccessKeys.parse(List.of(TEMPORARY_KEY + " " + secret), "the temporary key");
    String address = listen.orElse(command.isEmpty() ? "127.0.0.1:9000" : "127.0.0.1:0");
    List<Attachment> attachments = buckets.attachments();
    Gateway.Options options =
        new Gateway.Options(
            Location.listen("--listen", address),
            Location.withoutUrl(root),
            domain,
            requests,
            Duration.ofDays(7));
    Host host = seeds.host(32);
    try (CacheOptions.Opened disk = diskCache.open(host);
        SandstoreClient client = connect(host, disk);
        Gateway gateway = Gateway.start(client, known, options, certificate, mode, attachments)) {
      if (!command.isEmpty()) {
        Doors.show(client, "s3", gateway.port(), gateway::clients);
        String machine = URI.create("http://" + options.listen()).getHost();
        return ChildCommand.run(child(machine, gateway.port(), secret));
      }
      OnSignal.orExit(() -> drain(gateway, accepting, disk));
      String https = certificate.isPresent() ? " over HTTPS" : "";
      System.out.println(
          LocalServer.GATEWAY_READY
              + "%s on port %d%s, with %s".formatted(seeds.text(), gateway.port(), https, known));
      Doors.show(client, "s3", gateway.port(), gateway::clients);
      gateway.awaitEnd();
    }
    return 0;
  }

  private SandstoreClient connect(Host host, CacheOptions.Opened disk) {
    SandstoreClient client =
        new SandstoreClient(host, ClientConfig.of(seeds.text()).withInlineBytes(INLINE_BYTES));
    disk.cache().ifPresent(client::useDiskCache);
    return client;
  }

  private void checkCommand() {
    if (command.isEmpty()) {
      return;
    }
    ChildCommand.requireSeparator(spec, command); // Or 'sandstore s3 rm FILE' would run rm.
    if (tlsCert.isPresent() || !keys.keys.isEmpty()) {
      throw new IllegalArgumentException(
          "a command gets plain HTTP and a temporary key: omit --tls-cert and --keys");
    }
  }

  private static String randomSecret() {
    byte[] secret = new byte[20];
    new SecureRandom().nextBytes(secret);
    return HexFormat.of().formatHex(secret);
  }

  /** Replaces every variable that could select another endpoint or other credentials. */
  private ProcessBuilder child(String machine, int port, String secret) {
    ProcessBuilder child = new ProcessBuilder(command);
    Map<String, String> environment = child.environment();
    for (String name : List.of("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "SANDSTORE_ENDPOINTS")) {
      environment.put(name, "http://" + machine + ":" + port);
    }
    environment.put("AWS_ACCESS_KEY_ID", TEMPORARY_KEY);
    environment.put("AWS_SECRET_ACCESS_KEY", secret);
    environment.remove("AWS_SESSION_TOKEN");
    environment.remove("AWS_SECURITY_TOKEN");
    environment.putIfAbsent(
        "AWS_REGION", environment.getOrDefault("AWS_DEFAULT_REGION", "us-east-1"));
    String direct = environment.getOrDefault("no_proxy", environment.getOrDefault("NO_PROXY", ""));
    if (!direct.equals("*")) {
      environment.put("no_proxy", direct.isEmpty() ? machine : direct + "," + machine);
    }
    return child;
  }

  private static void drain(Gateway gateway, Duration accepting, CacheOptions.Opened disk) {
    try (disk) {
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

    public boolean areGiven() {
      return !keys.isEmpty() || !Seeds.environment(VARIABLE).isEmpty();
    }

    public AccessKeys read() throws IOException {
      return keys.isEmpty()
          ? AccessKeys.parse(
              Seeds.environment(VARIABLE).lines().toList(), "without --keys, $" + VARIABLE)
          : AccessKeys.read(Path.of(keys));
    }
  }
}
