package io.sandstore.cli;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.replication.Profile;
import io.sandstore.testkit.LocalCluster;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** The local cluster behind {@code make up} and {@code make down}. */
@Command(
    name = "cluster",
    description = "Run a local three-node cluster for development and testing.",
    mixinStandardHelpOptions = true,
    synopsisSubcommandLabel = "(up | down)")
final class ClusterCommand {

  private static final String LOCK = "lock";

  @Option(
      names = "--dir",
      scope = ScopeType.INHERIT,
      description = "directory for data, logs and certificates (default: ${DEFAULT-VALUE})",
      defaultValue = ".cluster")
  Path directory = Path.of(".cluster");

  @Command(
      description =
          "Start the nodes that are not running and wait for a primary. Clients need a "
              + "certificate from the cluster's directory; $SANDSTORE_CERTS selects one.",
      mixinStandardHelpOptions = true)
  int up(
      @Option(
              names = LocalNodes.OPTION,
              description = LocalNodes.DESCRIPTION,
              defaultValue = "raft")
          String profile,
      @Option(names = "--s3", description = "also start an S3 gateway at " + LocalGateway.ADDRESS)
          boolean s3,
      @Option(
              names = "--insecure",
              description =
                  "disable TLS and authentication: anyone who can connect has full access")
          boolean insecure)
      throws Exception {
    Map<String, String> environment = LocalNodes.environment(profile); // or it is refused
    return alone(() -> start(profile, environment, s3, insecure));
  }

  /** Two that start the same nodes at once would each know half of them afterwards. */
  private int alone(Callable<Integer> action) throws Exception {
    Files.createDirectories(directory);
    try (RandomAccessFile file = new RandomAccessFile(directory.resolve(LOCK).toFile(), "rw")) {
      file.getChannel().lock(); // until it is closed
      return action.call();
    }
  }

  private int start(String profile, Map<String, String> environment, boolean s3, boolean insecure)
      throws Exception {
    long begin = System.nanoTime();
    LocalCluster cluster =
        LocalNodes.complete(
            LocalCluster.standard(directory.toAbsolutePath(), environment), profile);
    if (!insecure) {
      cluster.secure();
    } else if (Files.exists(LocalCluster.certificates(directory))) {
      throw new IllegalArgumentException(
          "cannot use --insecure: this cluster has certificates; stop it (sandstore "
              + "cluster down) and delete "
              + LocalCluster.certificates(directory));
    }
    cluster.startAll();
    String primary = cluster.awaitPrimary(cluster.names().size(), Duration.ofSeconds(60));
    refuseOthers(cluster, Profile.named(profile).name());
    System.out.printf(
        "three nodes at %s, primary %s, after %.1f s%n",
        cluster.seeds(), primary, (System.nanoTime() - begin) / 1e9);
    System.out.println(
        LocalCluster.clientCertificates(directory.toAbsolutePath())
            .map(own -> "TLS required; client certificate: SANDSTORE_CERTS=" + own)
            .orElse(Certificates.NONE));
    System.out.println("dashboard: " + cluster.dashboard(primary));
    if (s3) {
      LocalGateway gateway = new LocalGateway(directory.toAbsolutePath());
      gateway.start(LocalGateway.ADDRESS, cluster.seeds());
      System.out.println(
          "S3: http://%s, key and secret in %s".formatted(LocalGateway.ADDRESS, gateway.keys()));
    }
    return 0;
  }

  /** Nodes that ran already may be of another profile than was asked for. */
  private static void refuseOthers(LocalCluster cluster, String profile) throws IOException {
    try (SandstoreClient client = cluster.client()) {
      for (ClusterStatus.Entry node : client.status().getNodesList()) {
        String runs = node.getStatus().getProfile();
        if (!runs.equals(profile)) {
          throw new IllegalArgumentException(
              "%s is running with profile '%s', not '%s': stop the cluster, then use another --dir"
                      .formatted(node.getName(), runs, profile)
                  + " or delete its data (sandstore cluster down --wipe)");
        }
      }
    }
  }

  @Command(
      description = "Stop the cluster. Its data is kept unless --wipe is given.",
      mixinStandardHelpOptions = true)
  int down(
      @Option(names = "--wipe", description = "also delete data, logs and certificates")
          boolean wipe)
      throws Exception {
    if (!Files.isDirectory(directory)) {
      System.out.println("there is no cluster in " + directory);
      return 0;
    }
    return alone(() -> stop(wipe));
  }

  private int stop(boolean wipe) throws IOException {
    LocalCluster cluster = LocalCluster.standard(directory.toAbsolutePath(), Map.of());
    LocalGateway gateway = new LocalGateway(directory.toAbsolutePath());
    gateway.stop();
    cluster.stopAll();
    for (String name : cluster.names()) {
      Path data = cluster.data(name);
      if (Files.isDirectory(data) && NodeCommand.isInUse(data)) {
        throw new FileSystemException(
            data.toString(),
            null,
            "in use by a node that 'sandstore cluster up' did not start; stop that process first");
      }
    }
    if (wipe) {
      Files.delete(directory.resolve(LOCK));
      gateway.wipe();
      cluster.wipe();
    }
    boolean kept = Files.exists(directory);
    System.out.println(
        kept ? "stopped; the data is in " + directory : "stopped; the data was deleted");
    return 0;
  }
}
