package io.sandstore.cli;

import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.Addresses;
import io.sandstore.testkit.LocalCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import picocli.CommandLine.Option;

/** Where the cluster is. */
final class Seeds {

  /** Where 'cluster up' keeps what it has, unless it is told. */
  private static final Path LOCAL = Path.of(".cluster");

  private static final List<String> LOCAL_ADDRESSES =
      IntStream.rangeClosed(1, LocalCluster.NODES_MAX)
          .mapToObj(i -> "127.0.0.1:" + (9070 + i))
          .toList();

  @Option(
      names = {"-t", "--target"},
      paramLabel = "HOST:PORT[,...]",
      description =
          "addresses of some or all nodes (default: $SANDSTORE_SEEDS, else the local cluster of "
              + "'make up')")
  String seeds = "";

  @Option(
      names = "--certs",
      paramLabel = "DIR",
      description = "this client's certificate directory (default: $SANDSTORE_CERTS)")
  String certs = "";

  String text() {
    if (!seeds.isEmpty()) {
      return seeds;
    }
    String fromEnvironment = environment("SANDSTORE_SEEDS");
    return fromEnvironment.isEmpty() ? LocalCluster.SEEDS : fromEnvironment;
  }

  /** A machine whose links are as the nodes there take them. */
  Host host(int buffers) {
    return JvmHost.create(buffers, Telemetry.NONE, certificates().map(Certificates::new));
  }

  /**
   * Those that are named, or else, for the local cluster, those that it made: here, or in the
   * checkout that this program is of.
   */
  Optional<Path> certificates() {
    String named = certs.isEmpty() ? environment(Certificates.VARIABLE) : certs;
    if (!named.isEmpty()) {
      return Optional.of(Path.of(named));
    }
    if (!LOCAL_ADDRESSES.containsAll(Addresses.split(text()))) {
      return Optional.empty();
    }
    Path checkout = Path.of(System.getProperty("sandstore.checkout", ""));
    return LocalCluster.clientCertificates(
        Files.isDirectory(LOCAL) ? LOCAL : checkout.resolve(LOCAL));
  }

  static String environment(String name) {
    String value = System.getenv(name);
    return value == null ? "" : value.strip();
  }
}
