package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.etcd.EtcdClient;
import io.sandstore.etcd.EtcdUsers;
import io.sandstore.kubernetes.SecretCheck;
import io.sandstore.kubernetes.SecretMaintenance;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The subcommands of {@code certs} that the Kubernetes manifests and flows run. */
final class SecretsCommands {

  private static final String NODES = "number of nodes, 1 to 32 (default: ${DEFAULT-VALUE})";

  private SecretsCommands() {}

  @Command(
      name = "maintain-secrets",
      description =
          "In a Kubernetes pod: create the deployment's certificate Secrets, renew them before "
              + "they expire, and create etcd's users. Retries for five minutes.")
  static final class Maintain implements Callable<Integer> {

    private static final Duration LIMIT = Duration.ofMinutes(5);
    private static final Duration PAUSE = Duration.ofSeconds(2);
    private static final Duration CALL_LIMIT = Duration.ofSeconds(10);
    private static final String ETCD = "https://etcd-cluster:2379";

    @Option(names = "--nodes", paramLabel = "N", description = NODES)
    int nodes = 3;

    @Option(
        names = "--max-nodes",
        paramLabel = "N",
        description = "issue certificates in advance for a cluster of N nodes, at most 32")
    int maxNodes = 1;

    @Option(
        names = "--instance",
        paramLabel = "LABEL",
        description = "label sandstore.io/instance of new Secrets (default: ${DEFAULT-VALUE})")
    String instance = "by-hand";

    @Option(
        names = "--renew-days",
        paramLabel = "N",
        description = "renew when a certificate expires within N days (default: ${DEFAULT-VALUE})")
    int renewDays = 90;

    @Option(
        names = "--etcd-prefix",
        paramLabel = "PREFIX",
        description = "the nodes' SANDSTORE_ETCD_PREFIX (default: ${DEFAULT-VALUE})")
    String etcdPrefix = "/sandstore";

    @Option(
        names = "--existing",
        description = "create no certificates: wait for those of another issuer, and check them")
    boolean existing;

    @Option(
        names = "--s3-key",
        description = "also create the Secret sandstore-s3 with a random key, if it is missing")
    boolean s3Key;

    @Option(
        names = "--https-host",
        paramLabel = "NAME",
        split = ",",
        description =
            "also maintain the Secret sandstore-https-tls, for these host names and IP addresses")
    List<String> httpsHosts = List.of();

    @Override
    public Integer call() throws Exception {
      Instant due =
          Instant.now().plus(Duration.ofDays(Quantity.inRange("--renew-days", renewDays, 1, 3650)));
      SecretMaintenance secrets =
          SecretMaintenance.inPod(
                  instance, Quantity.inRange("--nodes", nodes, 1, 32), System.out::println)
              .preparing(Quantity.inRange("--max-nodes", maxNodes, 1, 32));
      Instant deadline = Instant.now().plus(LIMIT);
      Path work = Files.createTempDirectory("sandstore-secrets");
      try {
        Path root =
            retry(deadline, () -> provide(secrets, Files.createTempDirectory(work, ""), due));
        try (EtcdClient etcd = new EtcdClient(List.of(ETCD), root, CALL_LIMIT)) {
          System.out.println(retry(deadline, () -> restrict(etcd)));
        }
      } finally {
        LocalCluster.wipe(work);
      }
      return ExitCode.DONE.number();
    }

    private Path provide(SecretMaintenance secrets, Path work, Instant due)
        throws IOException, InterruptedException {
      if (s3Key) {
        secrets.provideS3Key();
      }
      return existing ? secrets.checkExisting(work) : secrets.provide(work, due, httpsHosts);
    }

    private String restrict(EtcdClient etcd) throws IOException {
      EtcdUsers.restrictNodes(etcd, etcdPrefix);
      return "etcd authentication is enabled: the nodes can access only " + etcdPrefix + "/";
    }

    private static <T> T retry(Instant deadline, Callable<T> step) throws Exception {
      String reported = "";
      while (true) {
        try {
          return step.call();
        } catch (IOException e) {
          if (Instant.now().isAfter(deadline)) {
            throw e;
          }
          if (!ErrorText.of(e).equals(reported)) {
            reported = ErrorText.of(e);
            System.err.println("waiting: " + reported);
          }
          Thread.sleep(PAUSE);
        }
      }
    }
  }

  @Command(
      name = "check-secrets",
      description =
          "Check your own certificates for a Kubernetes deployment. Exits with 65 if one is unusable.")
  static final class Check implements Callable<Integer> {

    @Parameters(
        paramLabel = "DIR",
        description = "has a subdirectory per Secret, with tls.crt, tls.key and ca.crt")
    Path directory = Path.of("");

    @Option(names = "--nodes", paramLabel = "N", description = NODES)
    int nodes = 3;

    @Override
    public Integer call() {
      List<String> problems =
          SecretCheck.problems(directory, Quantity.inRange("--nodes", nodes, 1, 32));
      problems.forEach(System.out::println);
      return (problems.isEmpty() ? ExitCode.DONE : ExitCode.DATA).number();
    }
  }
}
