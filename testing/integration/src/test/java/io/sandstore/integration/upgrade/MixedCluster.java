package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalEtcd;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;

/** Nodes on loopback of which each can run a different release. Not thread-safe. */
final class MixedCluster implements AutoCloseable {

  private static final Map<String, String> FREQUENT_SNAPSHOTS =
      Map.of("SANDSTORE_SNAPSHOT_MB", "1", "SANDSTORE_SEGMENT_MB", "4");

  private final Path directory;
  private final Map<String, String> settings;
  private final Map<String, String> addresses = new TreeMap<>();
  private final Map<String, Child> nodes = new TreeMap<>();
  private final List<Child> children = new ArrayList<>();
  private final List<SandstoreClient> clients = new ArrayList<>();

  /** Below the ephemeral range, so that no outgoing connection takes a stopped node's port. */
  private int nextPort = 10_000 + (int) (ProcessHandle.current().pid() % 90) * 10;

  MixedCluster(Path directory, int size, Map<String, String> settings) throws IOException {
    this.directory = directory;
    this.settings = settings;
    for (int i = 0; i < size; i++) {
      addresses.put("node-" + i, freeAddress());
    }
  }

  /** Returns three nodes, not started yet, that take a snapshot after each MiB of log. */
  static MixedCluster ofThree(Path directory, String profile) throws IOException {
    Map<String, String> settings = new HashMap<>(FREQUENT_SNAPSHOTS);
    settings.put("SANDSTORE_PROFILE", profile);
    if (profile.equals("flash") || profile.equals("large")) {
      settings.put("SANDSTORE_BLOCK_SEGMENT_MB", "8");
    }
    return new MixedCluster(directory, 3, settings);
  }

  /** Returns three nodes of the profile {@code chain}, not started yet, that use this etcd. */
  static MixedCluster ofChain(Path directory, LocalEtcd etcd) throws IOException {
    return new MixedCluster(
        directory, 3, Map.of("SANDSTORE_PROFILE", "chain", "SANDSTORE_ETCD", etcd.endpoint()));
  }

  String freeAddress() throws IOException {
    for (int last = nextPort + 100; ; nextPort++) {
      try {
        new ServerSocket(nextPort, 1, InetAddress.getByName("127.0.0.1")).close();
        return "127.0.0.1:" + nextPort++;
      } catch (BindException e) {
        if (nextPort == last) {
          throw e;
        }
      }
    }
  }

  List<String> names() {
    return List.copyOf(addresses.keySet());
  }

  // --- Processes ---

  /** Creates certificates for the nodes, the admin and the user {@code ann}; before any start. */
  void enableTls(Release release) throws Exception {
    String certs = directory.resolve("certs").toString();
    String all = String.join(",", names());
    run(release, "certs", "create", certs, "--node", all, "--client", "admin");
    run(release, "certs", "create", certs, "--client", "ann", "--role", "user");
  }

  private Optional<Path> certificates(String name) {
    return Optional.of(directory.resolve("certs").resolve(name)).filter(Files::isDirectory);
  }

  /** Returns the variables with which a client of the given name reaches this cluster. */
  Map<String, String> environmentOf(String client) {
    Map<String, String> environment = new HashMap<>();
    environment.put("SANDSTORE_SEEDS", String.join(",", addresses.values()));
    certificates(client).ifPresent(path -> environment.put("SANDSTORE_CERTS", path.toString()));
    return environment;
  }

  /** Starts a process that ends with this cluster at the latest. */
  Child spawn(String label, ProcessBuilder builder) throws IOException {
    Child child = Child.start(builder, directory.resolve(children.size() + "-" + label + ".log"));
    children.add(child);
    return child;
  }

  /** Runs a command of a release as the admin, and returns its output if it succeeds. */
  String run(Release release, String... arguments) throws Exception {
    return spawn(arguments[0], release.command(environmentOf("admin"), arguments)).awaitSuccess();
  }

  /** Creates a file of one block with the command line of a release. */
  void put(Release release, String path) throws Exception {
    Path local = Files.write(directory.resolve("upload"), ClientProgram.content(path, 300_000));
    run(release, "put", local.toString(), path);
  }

  /** Starts the nodes that are not running, and waits until all are ready. */
  void startAll(Release release) throws Exception {
    startAllExcept("", release);
  }

  void startAllExcept(String missing, Release release) throws Exception {
    for (String name : names()) {
      if (!name.equals(missing) && !nodes.containsKey(name)) {
        start(name, release);
      }
    }
    awaitReady();
  }

  /** Ends a node with SIGKILL. */
  void kill(String name) {
    nodes.remove(name).close();
  }

  private void start(String name, Release release) throws IOException {
    Map<String, String> environment = new HashMap<>(settings);
    environment.put("SANDSTORE_NAME", name);
    environment.put("SANDSTORE_LISTEN", addresses.get(name));
    environment.put("SANDSTORE_DATA_DIR", directory.resolve(name).toString());
    environment.put(
        "SANDSTORE_MEMBERS",
        addresses.entrySet().stream().map(Object::toString).collect(Collectors.joining(",")));
    certificates(name).ifPresent(path -> environment.put("SANDSTORE_CERTS", path.toString()));
    if (release.version().equals(Release.CURRENT.version())) { // Earlier ones ignore its offers.
      environment.put("SANDSTORE_SOCKET_DIR", directory.toString());
    }
    ProcessBuilder builder = release.command(environment, "node");
    if (release.supportsTls() && certificates(name).isEmpty()) {
      builder.command().add("--insecure");
    }
    nodes.put(name, spawn(name + "-" + release.version(), builder));
  }

  /** Stops a node and starts it on the same data with another release. */
  void replace(String name, Release release) throws Exception {
    nodes.remove(name).terminate();
    start(name, release);
    awaitReady();
  }

  /** Stops all nodes, then starts them on the same data with another release. */
  void restartAll(Release release) throws Exception {
    for (String name : names()) {
      nodes.remove(name).terminate();
    }
    startAll(release);
  }

  /** Like {@link #replace}, but keeps the node down until it needs the primary's snapshot. */
  void replaceAfterCompaction(String name, Release release) throws Exception {
    nodes.remove(name).terminate();
    long lastIndex =
        statuses().values().stream().mapToLong(NodeStatus::getLastIndex).max().orElse(0);
    fillLogUntil(
        "the log is compacted beyond " + name,
        () -> statuses().values().stream().allMatch(node -> node.getFirstIndex() > lastIndex + 1));
    start(name, release);
    awaitReady();
    await(name + " installs a snapshot", () -> nodes.get(name).output().contains("installing the"));
  }

  // --- State ---

  /** Returns an admin's client of the current release, which is closed with this cluster. */
  SandstoreClient client() {
    if (clients.isEmpty()) {
      ClientConfig config =
          ClientConfig.of(String.join(",", addresses.values()))
              .withTimeout(Duration.ofSeconds(60))
              .withInlineBytes(ClientProgram.INLINE_BYTES);
      Optional<Certificates> admin = certificates("admin").map(Certificates::new);
      clients.add(new SandstoreClient(JvmHost.create(16, Telemetry.NONE, admin), config));
    }
    return clients.getFirst();
  }

  /** Returns the status of every node that has been started and not stopped, by name. */
  Map<String, NodeStatus> statuses() throws Exception {
    Map<String, NodeStatus> statuses = new TreeMap<>();
    await(
        "every running node reports its status",
        () -> {
          statuses.clear();
          for (ClusterStatus.Entry entry : client().status().getNodesList()) {
            if (entry.hasStatus() && nodes.containsKey(entry.getStatus().getName())) {
              statuses.put(entry.getStatus().getName(), entry.getStatus());
            }
          }
          return statuses.size() == nodes.size();
        });
    return statuses;
  }

  /** Returns the feature level, once all running nodes report the same one. */
  int level() throws Exception {
    Set<Integer> levels = new HashSet<>();
    await(
        "all nodes are at one feature level",
        () -> {
          levels.clear();
          statuses().values().forEach(node -> levels.add(node.getFeatureLevel()));
          return levels.size() == 1;
        });
    return levels.iterator().next();
  }

  /** A node that cannot read its log rejoins under a new id, which would hide a bad format. */
  List<Long> memberIds() throws Exception {
    return statuses().values().stream().map(NodeStatus::getMemberId).toList();
  }

  private void awaitReady() throws Exception {
    await("all nodes are ready", () -> statuses().values().stream().allMatch(NodeStatus::getReady));
  }

  /** Makes a node the primary, so that queries are answered from its copy of the namespace. */
  void makePrimary(String name) throws Exception {
    await(
        name + " is the primary",
        () -> {
          String primary = statuses().get(name).getPrimary();
          if (!primary.isEmpty() && !primary.equals(name)) {
            try {
              client().askToStepAside(addresses.get(primary), name);
            } catch (IOException e) {
              System.err.println("retrying the transfer to " + name + ": " + e.getMessage());
            }
          }
          return primary.equals(name);
        });
  }

  /** Returns once every node has written a snapshot that it started after this call. */
  void takeSnapshots() throws Exception {
    Map<String, NodeStatus> before = statuses();
    fillLogUntil(
        "every node takes a snapshot",
        () ->
            statuses().values().stream()
                .allMatch(
                    now -> now.getSnapshots() >= before.get(now.getName()).getSnapshots() + 2));
  }

  private void fillLogUntil(String goal, Callable<Boolean> reached) throws Exception {
    try (SandFile file =
        client().open("/filler", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0600)) {
      await(
          goal,
          () -> {
            for (int i = 0; i < 20; i++) {
              file.write(ByteBuffer.allocate(ClientProgram.INLINE_BYTES), 0);
              file.fsync();
            }
            return reached.call();
          });
    }
    client().unlink("/filler");
  }

  /** Polls a condition, and fails as soon as a node exits. */
  void await(String goal, Callable<Boolean> reached) throws Exception {
    long deadline = System.nanoTime() + Child.LIMIT.toNanos();
    while (true) {
      for (Child node : nodes.values()) {
        node.assertRunning();
      }
      if (reached.call()) {
        return;
      }
      assertThat(deadline - System.nanoTime()).as("time left until %s", goal).isPositive();
      Thread.sleep(100);
    }
  }

  @Override
  public void close() throws IOException {
    try {
      for (SandstoreClient client : clients) {
        client.close();
      }
    } finally {
      children.forEach(Child::close);
    }
  }
}
