package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.Addresses;
import io.sandstore.testkit.LocalCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Where the cluster is. */
public final class Seeds {

  /** A command with operands that can look like a URL without naming a cluster. */
  public interface Operands {
    /** Returns the operands that may select the cluster. */
    List<String> selectingCluster();
  }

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

  @Spec(Spec.Target.MIXEE)
  CommandSpec command = CommandSpec.create();

  private final Set<String> warned = ConcurrentHashMap.newKeySet();

  /**
   * Returns the addresses from --target or the command's URLs, else from the environment.
   *
   * @throws IllegalArgumentException if none is valid, or two arguments have none in common
   */
  public String text() {
    List<String> chosen = seeds.isEmpty() ? List.of() : addresses("--target (-t)", seeds);
    for (List<String> named : addressesInUrls()) {
      if (chosen.isEmpty()) {
        chosen = named;
      } else if (Collections.disjoint(chosen, named)) {
        throw new IllegalArgumentException(
            "a command uses one cluster, but its arguments name both %s and %s"
                .formatted(String.join(",", chosen), String.join(",", named)));
      }
    }
    if (chosen.isEmpty()) {
      String variable = environment("SANDSTORE_SEEDS");
      chosen = addresses("SANDSTORE_SEEDS", variable.isEmpty() ? LocalCluster.SEEDS : variable);
    }
    return String.join(",", chosen);
  }

  private List<String> addresses(String source, String text) {
    return Location.addresses(source, text, this::warnOnce);
  }

  private void warnOnce(String warning) {
    if (warned.add(warning)) {
      Output.warn(warning);
    }
  }

  /** Searches the operands, and the options whose value is labeled DIR or PATH. */
  private List<List<String>> addressesInUrls() {
    CommandSpec whole =
        command.commandLine() == null ? command : command.commandLine().getCommandSpec();
    Stream<String> values =
        whole.userObject() instanceof Operands operands
            ? operands.selectingCluster().stream()
            : whole.args().stream()
                .filter(arg -> arg.isPositional() || arg.paramLabel().matches("(DIR|PATH).*"))
                .flatMap(arg -> arg.originalStringValues().stream());
    return values
        .filter(Location::isUrl)
        .map(url -> Location.parse(url).seeds())
        .filter(addresses -> !addresses.isEmpty())
        .toList();
  }

  /** A machine whose links are as the nodes there take them. */
  public Host host(int buffers) {
    return JvmHost.create(buffers, Telemetry.NONE, certificates().map(Certificates::new));
  }

  /**
   * Those that are named, or else, for the local cluster, those that it made: here, or in the
   * checkout that this program is of.
   */
  public Optional<Path> certificates() {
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

  public static String environment(String name) {
    String value = System.getenv(name);
    return value == null ? "" : value.strip();
  }
}
