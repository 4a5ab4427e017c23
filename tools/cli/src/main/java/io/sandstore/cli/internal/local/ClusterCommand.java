package io.sandstore.cli.internal.local;

import io.sandstore.cli.internal.admin.DataDirectory;
import io.sandstore.cli.internal.connection.DefaultCluster;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.serve.BucketOptions;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** The local cluster behind {@code make up} and {@code make down}. */
@Command(
    description = "Run a local cluster of three to nine nodes for development and testing.",
    synopsisSubcommandLabel = "(up | down)")
public final class ClusterCommand {

  private static final String LOCK = "lock";
  private static final Path DEFAULT_DIRECTORY = Path.of(".cluster");

  @Option(
      names = "--dir",
      scope = ScopeType.INHERIT,
      description = "directory for data, logs and certificates (default: ${DEFAULT-VALUE})",
      defaultValue = ".cluster")
  Path directory = DEFAULT_DIRECTORY;

  @Spec @Nullable CommandSpec spec;

  /** The nodes listen on the next ports. Tests change it. */
  int basePort = 9070;

  private LocalCluster cluster(Path home, Map<String, String> environment) {
    return new LocalCluster(home.toAbsolutePath(), basePort, environment).withPages();
  }

  @Command(
      description =
          "Start the nodes that are not running and wait for a primary. Clients need a "
              + "certificate from the cluster's directory; $SANDSTORE_CERTS selects one.")
  int up(
      @Option(
              names = LocalNodes.OPTION,
              description = LocalNodes.DESCRIPTION,
              defaultValue = "raft")
          String requestedProfile,
      @Option(names = "--s3", description = "also start an S3 gateway at " + LocalGateway.ADDRESS)
          boolean s3,
      @Option(
              names = "--insecure",
              description =
                  "disable TLS and authentication: anyone who can connect has full access")
          boolean insecure,
      @Option(
              names = "--https",
              description =
                  "serve the dashboards and S3 over HTTPS, with the certificate in "
                      + "SANDSTORE_HTTP_CERT or else one from the cluster's CA")
          boolean https,
      @Option(
              names = "--heap",
              paramLabel = "SIZE",
              description =
                  "Java heap of each node, such as 2GiB (default: SANDSTORE_HEAP, else the size "
                      + "that this cluster last had, else 364MiB)")
          @Nullable String heap,
      @Mixin BucketOptions buckets,
      @Mixin LocalSize clusterSize)
      throws Exception {
    Optional<String> successor =
        new StartSettings(directory).successor(Profile.named(requestedProfile).name());
    successor.ifPresent(name -> System.out.println("this cluster was changed to profile " + name));
    String profile = successor.orElse(requestedProfile);
    List<String> gatewayOptions = buckets.arguments();
    if (!s3 && !gatewayOptions.isEmpty()) {
      throw new IllegalArgumentException(
          gatewayOptions.getFirst() + " needs a gateway: add --s3, or S3=1 with make");
    }
    Map<String, String> caller = new HashMap<>(System.getenv());
    String size = heap == null ? Seeds.environment(NodeMemory.HEAP) : heap;
    if (heap != null || !size.isEmpty()) {
      String source = heap == null ? NodeMemory.HEAP : "--heap";
      caller.put(NodeMemory.HEAP, NodeMemory.heapMebibytes(source, size) + "MiB");
    }
    if (https && Seeds.environment(LocalCluster.HTTP_CERT).isEmpty()) {
      if (insecure) {
        throw new IllegalArgumentException(
            "--https with --insecure needs SANDSTORE_HTTP_CERT, because the cluster has no CA");
      }
      caller.put(LocalCluster.HTTP_CERT, ownHttpsCertificate().toString());
    }
    LocalNodes.warnings(profile, caller).forEach(Output::warn);
    Map<String, String> environment = LocalNodes.environment(profile, 0, caller);
    clusterSize.validate(cluster(directory, environment), Profile.named(profile));
    clusterSize.validateDisks(cluster(directory, environment), Profile.named(profile));
    return alone(
        directory,
        () -> {
          new LocalGateway(cluster(directory, Map.of())).requireApplicable(gatewayOptions);
          reconcile(environment, LocalNodes.chosen(profile, caller), Output::warn);
          return start(profile, environment, s3, gatewayOptions, insecure, clusterSize);
        });
  }

  private Path ownHttpsCertificate() {
    return LocalCluster.httpsCertificate(directory.toAbsolutePath().normalize());
  }

  /**
   * Adds the remembered heap size and HTTPS settings, and reports settings that running nodes do
   * not get.
   */
  void reconcile(Map<String, String> environment, Set<String> chosen, Consumer<String> warnings)
      throws IOException {
    StartSettings last = new StartSettings(directory);
    if (!NodeMemory.isHeapOverridden()) {
      last.heap().ifPresent(size -> environment.putIfAbsent(NodeMemory.HEAP, size));
    }
    if (!cluster(directory, environment).isRunning()) {
      last.write(environment);
      return;
    }
    List<String> changed = last.changed(chosen, environment);
    for (String name : List.of(NodeMemory.HEAP, LocalCluster.HTTP_CERT, LocalNodes.HTTP_KEY)) {
      if (changed.contains(name)) {
        throw new IllegalArgumentException(
            "cannot apply %s=%s to running nodes: stop them first (sandstore cluster down)"
                .formatted(name, environment.get(name)));
      }
    }
    environment.putAll(last.https());
    for (String name : changed) {
      warnings.accept(
          name
              + " is not applied to the nodes that are already running: to change it, stop them first (sandstore cluster down)");
    }
  }

  /** Two that start the same nodes at once would each know half of them afterwards. */
  static int alone(Path directory, Callable<Integer> action) throws Exception {
    Files.createDirectories(directory);
    try (RandomAccessFile file = new RandomAccessFile(directory.resolve(LOCK).toFile(), "rw")) {
      file.getChannel().lock(); // until it is closed
      return action.call();
    }
  }

  private int start(
      String profile,
      Map<String, String> environment,
      boolean s3,
      List<String> gatewayOptions,
      boolean insecure,
      LocalSize size)
      throws Exception {
    long begin = System.nanoTime();
    LocalCluster cluster =
        size.withDisks(LocalNodes.complete(cluster(directory, environment), profile));
    if (!insecure) {
      cluster.secure();
    } else if (Files.exists(LocalCluster.certificates(directory))) {
      throw new IllegalArgumentException(
          "cannot use --insecure: this cluster has certificates; stop it (sandstore "
              + "cluster down) and delete "
              + LocalCluster.certificates(directory));
    }
    String certificate = environment.getOrDefault(LocalCluster.HTTP_CERT, "");
    String key = environment.getOrDefault(LocalNodes.HTTP_KEY, "");
    boolean ownCertificate = certificate.equals(ownHttpsCertificate().toString());
    if (ownCertificate) {
      cluster.issueHttpsCertificate();
    }
    if (!certificate.isEmpty()) {
      ServerCertificate.load(certificate, key, LocalCluster.HTTP_CERT); // fail before nodes do
    }
    String primary = size.start(cluster);
    refuseOthers(cluster, Profile.named(profile).name());
    giveRootDirectoryToUser(cluster);
    primary = size.apply(cluster, primary);
    System.out.printf(
        "%s nodes at %s, primary %s, after %.1f s%n",
        cluster.names().size() == 3 ? "three" : cluster.names().size(),
        cluster.seeds(),
        primary,
        (System.nanoTime() - begin) / 1e9);
    System.out.println(
        LocalCluster.clientCertificates(directory.toAbsolutePath())
            .map(own -> "TLS required; client certificate: SANDSTORE_CERTS=" + own)
            .orElse(Certificates.NONE));
    if (environment.containsKey(NodeMemory.HEAP)) {
      System.out.println("heap of each node: " + environment.get(NodeMemory.HEAP));
    }
    System.out.println("dashboard: " + cluster.dashboard(primary));
    if (ownCertificate) {
      System.out.println(
          "HTTPS clients must trust " + ownHttpsCertificate().resolve(Certificates.AUTHORITIES));
    }
    if (s3) {
      LocalGateway gateway = new LocalGateway(cluster);
      gateway.startForUser(certificate, key, gatewayOptions);
      System.out.println(
          "S3: %s://%s, key and secret in %s"
              .formatted(gateway.scheme(), LocalGateway.ADDRESS, gateway.keySource()));
    }
    DefaultCluster.ofProcess()
        .chosenName()
        .ifPresent(
            name ->
                Output.warn(
                    "commands go to the context %s; for this cluster, run 'sandstore context use --none'"
                        .formatted(name)));
    return 0;
  }

  /** A mount acts with its user's uid, which could create nothing in a directory of uid 0. */
  private void giveRootDirectoryToUser(LocalCluster cluster) throws IOException {
    int uid = (Integer) Files.getAttribute(directory.resolve(LOCK), "unix:uid");
    int gid = (Integer) Files.getAttribute(directory.resolve(LOCK), "unix:gid");
    if (uid == 0) {
      return;
    }
    try (SandstoreClient client = cluster.client()) {
      FileStat root = client.stat("/");
      if (root.uid() == 0 && client.readdir("/", "", 1).entries().isEmpty()) {
        client.setattr("/", AttributeChange.NONE.withOwner(uid, gid));
      }
    } catch (PosixException e) {
      Output.warn("cannot make you the owner of /: " + e.getMessage());
    }
  }

  /** Nodes that ran already may be of another profile than was asked for. */
  private void refuseOthers(LocalCluster cluster, String profile) throws IOException {
    try (SandstoreClient client = cluster.client()) {
      for (ClusterStatus.Entry node : client.status().getNodesList()) {
        String runs = node.getStatus().getProfile();
        if (new StartSettings(directory).successor(runs).isPresent()) {
          Output.warn(node.getName() + " is not converted yet: repeat 'sandstore profile change'");
        } else if (node.hasStatus() && !runs.equals(profile)) {
          throw new IllegalArgumentException(
              "%s is running with profile '%s', not '%s': stop the cluster, then use another --dir"
                      .formatted(node.getName(), runs, profile)
                  + " or delete its data (sandstore cluster down --wipe)");
        }
      }
    }
  }

  @Command(description = "Stop the cluster. Its data is kept unless --wipe is given.")
  int down(
      @Option(names = "--wipe", description = "also delete data, logs and certificates")
          boolean wipe)
      throws Exception {
    boolean exists =
        Stream.concat(Stream.of(LOCK), cluster(directory, Map.of()).names().stream())
            .anyMatch(name -> Files.exists(directory.resolve(name)));
    Optional<String> elsewhere = runningElsewhere();
    if (elsewhere.isPresent() && !(wipe && exists)) {
      throw new PosixException(Errno.EINVAL, elsewhere.get());
    }
    elsewhere.ifPresent(Output::warn);
    if (!exists) {
      System.out.println("there is no cluster in " + directory);
      return 0;
    }
    return alone(directory, () -> stop(wipe));
  }

  /** Without --dir, the user means the cluster that is running, wherever it was started. */
  private Optional<String> runningElsewhere() throws IOException {
    LocalCluster here = cluster(directory, Map.of());
    if (isDirectoryGiven() || here.isRunning()) {
      return Optional.empty();
    }
    for (String name : here.names()) {
      if (here.isAddressInUse(name)) {
        Path checkout = Path.of(System.getProperty("sandstore.checkout", "")).resolve(directory);
        String where = cluster(checkout, Map.of()).isRunning() ? checkout.toString() : "DIR";
        return Optional.of(
            "nothing was stopped: %s is in use, but no node runs in %s; run 'sandstore cluster down --dir %s' with that cluster's directory"
                .formatted(here.address(name), directory.toAbsolutePath(), where));
      }
    }
    return Optional.empty();
  }

  private boolean isDirectoryGiven() {
    ParseResult parsed = spec == null ? null : spec.commandLine().getParseResult();
    return parsed != null
        && (parsed.hasMatchedOption("--dir") || parsed.subcommand().hasMatchedOption("--dir"));
  }

  private int stop(boolean wipe) throws IOException {
    LocalCluster cluster = cluster(directory, Map.of());
    LocalGateway gateway = new LocalGateway(cluster);
    gateway.stop();
    cluster.stopAll();
    for (String name : cluster.names()) {
      Path data = cluster.data(name);
      if (Files.isDirectory(data) && DataDirectory.isInUse(data)) {
        throw new FileSystemException(
            data.toString(),
            null,
            "in use by a node that 'sandstore cluster up' did not start; stop that process first");
      }
    }
    if (wipe) {
      Files.delete(directory.resolve(LOCK));
      new StartSettings(directory).delete();
      gateway.wipe();
      cluster.wipe();
    }
    boolean kept = Files.exists(directory);
    System.out.println(
        kept ? "stopped; the data is in " + directory : "stopped; the data was deleted");
    return 0;
  }
}
