package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.text.Escapes;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The options that select a command's cluster and certificate. Thread-safe once parsed. */
public final class Seeds {

  /** A command with operands that can look like a URL without naming a cluster. */
  public interface Operands {
    /** Returns the operands that may select the cluster. */
    List<String> selectingCluster();
  }

  /** Leaves time for the JVM's start and for {@link Reachability} within two seconds. */
  private static final Duration CHECK_AFTER = Duration.ofMillis(400);

  private static final List<String> LOCAL_ADDRESSES =
      IntStream.rangeClosed(1, LocalCluster.NODES_MAX)
          .mapToObj(i -> "127.0.0.1:" + (9070 + i))
          .toList();

  private enum Source {
    ARGUMENTS,
    VARIABLE,
    CONTEXT,
    LOCAL
  }

  private record Choice(Source source, List<String> addresses, Optional<Context> context) {
    /** Returns true if the user has typed no address. */
    boolean isImplicit() {
      return source == Source.LOCAL || source == Source.CONTEXT;
    }
  }

  @Option(
      names = {"-t", "--target"},
      paramLabel = "HOST[:PORT][,...]",
      description =
          "addresses of some or all nodes, by default on port 9070 (default: $SANDSTORE_SEEDS, "
              + "else the context of 'sandstore context use', else the local cluster of 'make up', else the current context)")
  String seeds = "";

  @Option(
      names = "--certs",
      paramLabel = "DIR",
      description =
          "this client's certificate directory (default: $SANDSTORE_CERTS, else the context's)")
  String certs = "";

  @Option(
      names = "--context",
      paramLabel = "NAME",
      description = "use this cluster of 'sandstore context list' (default: $SANDSTORE_CONTEXT)")
  String context = "";

  @Spec(Spec.Target.MIXEE)
  CommandSpec command = CommandSpec.create();

  /** Tests replace it. */
  DefaultCluster defaults = DefaultCluster.ofProcess();

  private final Set<String> warned = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean watching = new AtomicBoolean();
  private final AtomicBoolean reported = new AtomicBoolean();

  private @Nullable Choice choice;

  /**
   * Returns the cluster's addresses: from the arguments, else the environment, else the local
   * cluster or the current context.
   *
   * @throws IllegalArgumentException if none is valid, or two arguments have none in common
   */
  public String text() {
    return String.join(",", choice().addresses);
  }

  /** Returns the context that selects the cluster, if one does. */
  public Optional<Context> context() {
    return choice().context;
  }

  /** Returns the name of the context that selects the cluster, if one does. */
  public Optional<String> contextName() {
    return choice().context.map(Context::name);
  }

  /** Chooses once, so that a running server does not follow 'sandstore context use'. */
  private synchronized Choice choice() {
    if (choice == null) {
      choice = choose();
    }
    return choice;
  }

  private Choice choose() {
    Optional<Context> named =
        context.isEmpty() ? Optional.empty() : Optional.of(defaults.context(context));
    List<List<String>> given = new ArrayList<>();
    if (!seeds.isEmpty()) {
      given.add(addresses("--target (-t)", seeds));
    }
    given.addAll(addressesInUrls());
    named.ifPresent(each -> given.add(each.addresses()));
    if (given.isEmpty()) {
      return chooseWithoutArguments();
    }
    List<String> chosen = given.getFirst();
    for (List<String> other : given) {
      if (Collections.disjoint(chosen, other)) {
        throw new IllegalArgumentException(
            "a command uses one cluster, but its arguments name both %s and %s"
                .formatted(String.join(",", chosen), String.join(",", other)));
      }
    }
    return new Choice(named.isPresent() ? Source.CONTEXT : Source.ARGUMENTS, chosen, named);
  }

  private Choice chooseWithoutArguments() {
    String addresses = defaults.variable(DefaultCluster.SEEDS_VARIABLE);
    String name = defaults.variable(DefaultCluster.CONTEXT_VARIABLE);
    if (!addresses.isEmpty()) {
      if (!name.isEmpty()) {
        warnOnce("ignoring SANDSTORE_CONTEXT, because SANDSTORE_SEEDS is set");
      }
      return new Choice(
          Source.VARIABLE, addresses(DefaultCluster.SEEDS_VARIABLE, addresses), Optional.empty());
    }
    Optional<Context> found =
        name.isEmpty()
            ? defaults.currentContext(namedCertificates())
            : Optional.of(defaults.context(name));
    return found.isPresent()
        ? new Choice(Source.CONTEXT, found.get().addresses(), found)
        : new Choice(Source.LOCAL, defaults.addresses(), found);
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

  /** Returns a host that uses the client's certificates, and calls {@link #watch}. */
  public Host host(int buffers) {
    Host host = JvmHost.create(buffers, Telemetry.NONE, certificates().map(Certificates::new));
    watch();
    return host;
  }

  /**
   * Returns the certificate directory: that of an option, else of the variable, else of the context
   * or the local cluster.
   */
  public Optional<Path> certificates() {
    if (certs.isEmpty() && !context.isEmpty() && contextCertificates().isPresent()) {
      return contextCertificates();
    }
    if (!namedCertificates().isEmpty()) {
      return Optional.of(Path.of(namedCertificates()));
    }
    if (contextCertificates().isPresent() || !LOCAL_ADDRESSES.containsAll(choice().addresses)) {
      return contextCertificates();
    }
    return defaults.directory().flatMap(LocalCluster::clientCertificates);
  }

  private String namedCertificates() {
    return certs.isEmpty() ? defaults.variable(Certificates.VARIABLE) : certs;
  }

  private Optional<Path> contextCertificates() {
    return choice().context.flatMap(defaults::certificates);
  }

  /**
   * Tells the user which cluster a command is about to change. A script gets the line only if it
   * uses a context, so that the output of other scripts stays the same.
   */
  public void announce() {
    Choice chosen = choice();
    if (chosen.context.isPresent()) {
      Output.error("using cluster %s at %s".formatted(chosen.context.get().name(), text()));
    } else if (chosen.source != Source.ARGUMENTS && Output.isTerminal()) {
      String kind = chosen.source == Source.LOCAL ? "local cluster" : "cluster of SANDSTORE_SEEDS";
      Output.error("using the %s at %s".formatted(kind, text()));
    }
  }

  /**
   * Prints a notice after about a second if nothing listens at any of the addresses. The command
   * keeps waiting, because the cluster may be starting. A script that gives addresses gets no
   * notice, so that its output stays the same.
   */
  public void watch() {
    if ((choice().isImplicit() || Output.isTerminal()) && !watching.getAndSet(true)) {
      Thread.ofPlatform()
          .daemon()
          .name("cluster-check")
          .start(() -> check(CHECK_AFTER, "; waiting for it (Ctrl-C to stop)"));
    }
  }

  private void check(Duration delay, String suffix) {
    Choice chosen = choice();
    try {
      Thread.sleep(delay);
      if (!reported.get() && !Reachability.any(chosen.addresses)) {
        reportAbsence(chosen, suffix);
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Cancels {@link #watch} at the end of a command.
   *
   * @param unavailable the command has failed to reach the cluster, perhaps before the notice
   */
  void stopWatching(boolean unavailable) {
    if (unavailable && choice().isImplicit()) {
      check(Duration.ZERO, "");
    }
    reported.set(true);
  }

  private void reportAbsence(Choice chosen, String suffix) {
    String silent = "no node responds at " + String.join(",", chosen.addresses);
    String notice =
        switch (chosen.source) {
          case LOCAL -> defaults.absence();
          case CONTEXT ->
              "%s, the target of %s: start its nodes, or see 'sandstore context list'"
                  .formatted(silent, chosen.context.orElseThrow());
          case VARIABLE -> silent + ": start the nodes, or correct SANDSTORE_SEEDS";
          case ARGUMENTS -> silent + ": start the nodes, or correct the address";
        };
    if (!reported.getAndSet(true)) {
      Output.error(Escapes.value(notice) + suffix);
    }
  }

  public static String environment(String name) {
    String value = System.getenv(name);
    return value == null ? "" : value.strip();
  }
}
