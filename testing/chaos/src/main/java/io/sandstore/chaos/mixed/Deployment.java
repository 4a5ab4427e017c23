package io.sandstore.chaos.mixed;

import io.sandstore.client.AccountBook;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.host.Host;
import io.sandstore.host.Subject;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.replication.Profile;
import io.sandstore.testkit.faults.Shell;
import io.sandstore.testkit.faults.SlowDisks;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;

/**
 * One seed's nodes, each on a small tmpfs unless the seed runs a {@link Desk}. Closing it ends all
 * processes and mounts of the seed.
 */
final class Deployment implements AutoCloseable {

  /** Much longer than any fault, so that calls have a definite outcome on a busy machine too. */
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  static final String TIMEOUT_OPTION = "--timeout=" + TIMEOUT.toSeconds();
  static final int RESERVE_MB = 96;
  static final long DISK_BYTES = 1L << 30;

  /** Certificates are valid from this many days ago, so that nodes can start in the past. */
  static final int PAST_DAYS = 100;

  /** Processes are short-lived, so C2 would cost more CPU time than it saves. */
  private static final String NO_C2 = "-XX:TieredStopAtLevel=1";

  private static final Map<String, String> SETTINGS =
      Map.of(
          "SANDSTORE_RESERVE_MB",
          "" + RESERVE_MB,
          "SANDSTORE_SNAPSHOT_MB",
          "4",
          "SANDSTORE_SEGMENT_MB",
          "4",
          "SANDSTORE_BLOCK_SEGMENT_MB",
          "8",
          "SANDSTORE_SCRUB_PERIOD_S",
          "30",
          "SANDSTORE_COLLECT_S",
          "10",
          // The minimum, so that a seed of three minutes packs its small blocks.
          "SANDSTORE_BLOCK_GRACE_S",
          "120");

  final Path directory;
  final Journal journal;
  final boolean durable;

  /** In effect only for a {@link Desk}. */
  final SlowDisks disks;

  /** Starts nodes with the current profile. */
  volatile LocalCluster cluster;

  /** The names of the current members. */
  final List<String> nodes = new CopyOnWriteArrayList<>();

  /** For the mounts and the gateway. */
  final List<String> serverOptions = new ArrayList<>();

  private final Path checkout;
  private final boolean desk;
  private final Map<String, String> featureEnvironment = new TreeMap<>();
  private volatile String profile;
  private final List<Process> processes = new ArrayList<>();
  private final List<Path> mountPoints = new ArrayList<>();
  private final Map<Actor, SandstoreClient> libraries = new ConcurrentHashMap<>();
  private final List<String> profileLines = new ArrayList<>();
  private final List<Action> closers = new CopyOnWriteArrayList<>();

  Deployment(Path checkout, Path directory, Plan plan, Journal journal) throws IOException {
    this.checkout = checkout;
    this.directory = directory;
    this.journal = journal;
    durable = Profile.named(plan.profile()).survivesRestart();
    for (Feature feature : plan.features()) {
      serverOptions.addAll(feature.serverOptions(directory));
      profileLines.addAll(feature.profileLines());
      featureEnvironment.putAll(feature.nodeEnvironment(directory));
    }
    desk = plan.desk();
    disks =
        new SlowDisks(
            directory.resolve("slow-disks"), LocalCluster.standard(directory, Map.of()).names());
    if (desk) {
      disks.addTo(featureEnvironment);
    }
    profile = plan.profile();
    cluster = clusterWith(profile);
  }

  /** Returns the name of a built-in profile, or a file that adds the features' lines to it. */
  String withFeatures(String name) throws IOException {
    if (profileLines.isEmpty()) {
      return name;
    }
    List<String> lines = new ArrayList<>(profileLines);
    Profile base = Profile.named(name);
    base.parts().forEach(part -> lines.add(part.key() + " = " + part.value()));
    Profile.localEnvironment(name, Map.of())
        .forEach(
            (key, value) -> {
              if (base.tuned().contains(key)) {
                lines.add(key + " = " + value);
              }
            });
    Path file = Files.createDirectories(directory).resolve("mixed-" + name + ".conf");
    return Files.write(file, lines).toAbsolutePath().toString();
  }

  private LocalCluster clusterWith(String name) throws IOException {
    Map<String, String> environment =
        new TreeMap<>(Profile.environment(withFeatures(name), desk ? Map.of() : SETTINGS));
    environment.putAll(featureEnvironment);
    return new LocalCluster(directory, 9070, environment)
        .withOptions(NO_C2)
        .withEtcd(Profile.named(name).needsViews());
  }

  String profile() {
    return profile;
  }

  /** Applies to each node from its next start. */
  void useProfile(String name) throws IOException {
    profile = name;
    cluster = clusterWith(name);
  }

  /** Starts three nodes, and creates the users and the tree. */
  void bootstrap() throws Exception {
    // Each certificate takes several JVM starts, so all seeds share them.
    Path shared = directory.resolveSibling("certs");
    if (!Authority.isIn(shared)) {
      Authority.create(shared, "mixed");
    }
    Files.createSymbolicLink(LocalCluster.certificates(directory), shared);
    for (Actor actor : Actor.ALL) {
      certify(actor == Actor.ADMIN ? Subject.Role.ADMIN : Subject.Role.USER, actor.account);
    }
    cluster.issueHttpsCertificate();
    for (String name : cluster.names()) {
      addNode(name);
    }
    awaitHealthy();
    for (Actor user : Actor.USERS) {
      new AccountBook(admin())
          .addUser(user.account, Account.User.newBuilder().setRole("user").setUid(user.uid));
    }
    new JavaClient(Actor.ADMIN, admin()).mkdirShared(Tree.ROOT);
  }

  private Path certificate(String name) {
    return LocalCluster.certificates(directory).resolve(name);
  }

  void certify(Subject.Role role, String name) throws IOException {
    if (!Files.exists(certificate(name).resolve("cert.pem"))) {
      journal.log("issue a certificate for " + name);
      Authority.in(directory.resolveSibling("certs"))
          .issue(role, name, "-" + (PAST_DAYS + 1) + "d", 3000);
    }
  }

  void addNode(String name) throws IOException {
    certify(Subject.Role.NODE, name);
    if (!desk) {
      Shell.run(
          List.of(
              "mount",
              "-t",
              "tmpfs",
              "-o",
              "size=" + DISK_BYTES,
              "none",
              mountPoint(cluster.data(name)).toString()));
    }
    startNode(name);
    nodes.add(name);
  }

  synchronized void startNode(String name) throws IOException {
    journal.log("start " + name);
    cluster.start(name);
  }

  /** Waits until all members are ready and all blocks have their replicas. */
  void awaitHealthy() throws Exception {
    journal.await(
        "the cluster is healthy",
        () -> {
          requireRunning();
          MemberView view = new MemberView(admin().status());
          return view.hasPrimary()
              && nodes.stream()
                  .allMatch(
                      name ->
                          view.node(name)
                              .filter(
                                  node -> node.getReady() && node.getUnderReplicatedBlocks() == 0)
                              .isPresent());
        });
  }

  private void requireRunning() throws IOException {
    for (String name : nodes) {
      if (cluster.process(name).isEmpty()) {
        throw new IOException(name + " has exited; see " + cluster.log(name));
      }
    }
  }

  SandstoreClient admin() {
    return library(Actor.ADMIN);
  }

  SandstoreClient library(Actor actor) {
    return libraries.computeIfAbsent(
        actor,
        _ -> {
          SandstoreClient library = connect(host(actor));
          closeAtEnd(library::close);
          return library;
        });
  }

  /** Returns a new host with an actor's certificate. */
  Host host(Actor actor) {
    Certificates own = new Certificates(certificate(actor.account));
    return JvmHost.create(8, Telemetry.NONE, Optional.of(own));
  }

  /** Returns a new client, which the caller closes. */
  SandstoreClient connect(Host host) {
    return new SandstoreClient(host, ClientConfig.of(cluster.seeds()).withTimeout(TIMEOUT));
  }

  void closeAtEnd(Action close) {
    closers.add(close);
  }

  /** Prepares a run of {@code bin/sandstore}. */
  ProcessBuilder command(Actor actor, String... words) {
    ProcessBuilder builder = new ProcessBuilder(checkout.resolve("bin/sandstore").toString());
    builder.command().addAll(List.of(words));
    Map<String, String> environment = builder.environment();
    environment.keySet().removeIf(name -> name.startsWith("SANDSTORE_") || name.startsWith("AWS_"));
    environment.put("AWS_EC2_METADATA_DISABLED", "true");
    environment.put(
        "SANDSTORE_SEEDS", nodes.stream().map(cluster::address).collect(Collectors.joining(",")));
    environment.put(Certificates.VARIABLE, certificate(actor.account).toString());
    environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    environment.put("JDK_JAVA_OPTIONS", NO_C2);
    return builder;
  }

  ProcessBuilder.Redirect log(String name) {
    return ProcessBuilder.Redirect.appendTo(directory.resolve(name + ".log").toFile());
  }

  synchronized Process start(ProcessBuilder command) throws IOException {
    journal.requireOpen();
    processes.removeIf(process -> !process.isAlive());
    processes.add(command.start());
    return processes.getLast();
  }

  /** Returns the program of a gateway or mount that runs with an actor's certificate. */
  LocalServer.Program program(Actor actor) {
    return arguments -> command(actor, arguments.toArray(String[]::new));
  }

  synchronized Process start(LocalServer server, List<String> options) throws IOException {
    journal.requireOpen();
    processes.add(server.start(options));
    return processes.getLast();
  }

  /** Creates a directory that {@link #close} unmounts. */
  synchronized Path mountPoint(Path path) throws IOException {
    mountPoints.add(Files.createDirectories(path));
    return path;
  }

  /** Makes the client processes write their threads' stacks to their logs. */
  synchronized void dumpThreads() {
    processes.forEach(process -> Libc.signal(process.toHandle(), Libc.SIGQUIT));
  }

  @Override
  public synchronized void close() {
    journal.close();
    processes.forEach(process -> process.toHandle().destroyForcibly());
    mountPoints.forEach(Libc::unmount);
    try {
      // A client that cannot reach its cluster would block for its whole timeout.
      List<Thread> closing =
          closers.stream()
              .map(
                  closer ->
                      Thread.startVirtualThread(
                          new FutureTask<>(
                              () -> {
                                closer.run();
                                return true;
                              })))
              .toList();
      for (Thread thread : closing) {
        thread.join(Duration.ofSeconds(2));
      }
      for (String name : cluster.names()) {
        cluster.kill(name);
      }
      cluster.stopAll();
      if (desk && journal.findings() == 0) {
        for (String name : nodes) {
          cluster.wipe(name);
        }
      }
      for (Process process : processes) {
        process.waitFor(TIMEOUT);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
