package io.sandstore.devcluster;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.host.Host;
import io.sandstore.host.Subject;
import io.sandstore.host.Telemetry;
import io.sandstore.host.internal.Digests;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.host.jvm.TcpNetwork;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Three or more nodes on this machine, a JVM each, as a person or a test starts them: the very
 * program that runs anywhere else, on loopback. They are open unless they were made {@link
 * #secure}.
 */
public final class LocalCluster {

  /** Addresses of the cluster that {@code make up} starts. */
  public static final String SEEDS = "127.0.0.1:9071,127.0.0.1:9072,127.0.0.1:9073";

  /** The most nodes: the dashboards' ports start ten above the nodes'. */
  public static final int NODES_MAX = 9;

  private static final List<String> NAMES =
      IntStream.range(0, NODES_MAX).mapToObj(i -> "sandstore-" + i).toList();
  private static final List<String> FOUNDERS = NAMES.subList(0, 3);

  /** A process that was asked to end and does not is killed then. */
  public static final Duration ENDS_WITHIN = Duration.ofSeconds(15);

  /** Name of the client that has a certificate. */
  private static final String CLIENT = "client";

  /** The setting that makes the nodes' HTTP ports serve HTTPS. */
  public static final String HTTP_CERT = "SANDSTORE_HTTP_CERT";

  /** Enough for the JVM's reasons not to start, which end with two lines of boilerplate. */
  private static final int LOG_LINES_SHOWN = 10;

  private static final String HTTPS = "https";

  /** Leaves room for a node's name: Java on macOS binds paths of about 100 bytes at most. */
  private static final int SOCKET_DIR_BYTES_MAX = 80;

  private static final String ETCD = "SANDSTORE_ETCD";

  /** By name: this module must not depend on the command line, which depends on it. */
  static final String PROGRAM = JvmOptions.MAIN_CLASS;

  private final Path directory;
  private final int basePort;
  private final Map<String, String> environment;
  private final boolean pages;
  private final boolean withEtcd;
  private final List<String> options;
  private final Optional<Path> launcher;
  private final String disks;

  /** A node's process, and the length of its log before it started. */
  private record Launch(Process process, long logOffset) {

    /** Returns false if the node was stopped or killed. The JDK learns of an exit with a delay. */
    boolean hasFailed() throws InterruptedException {
      return process.waitFor(Duration.ofSeconds(1))
          && !List.of(0, 128 + 9, 128 + 15).contains(process.exitValue());
    }
  }

  /** The latest start of each node through this object. */
  private final Map<String, Launch> launches = new ConcurrentHashMap<>();

  /**
   * @param directory where data, logs and process ids go
   * @param basePort nodes listen on the ports after it
   * @param environment variables of the nodes beside those that every node needs
   */
  public LocalCluster(Path directory, int basePort, Map<String, String> environment) {
    this(directory, basePort, environment, false, false, List.of(), Optional.empty(), "");
  }

  private LocalCluster(
      Path directory,
      int basePort,
      Map<String, String> environment,
      boolean pages,
      boolean withEtcd,
      List<String> options,
      Optional<Path> launcher,
      String disks) {
    this.disks = disks;
    this.directory = directory;
    this.basePort = basePort;
    this.environment = environment;
    this.pages = pages;
    this.withEtcd = withEtcd;
    this.options = options;
    this.launcher = launcher;
  }

  /**
   * The one at {@link #SEEDS}.
   *
   * @param environment variables of the nodes beside those that every node needs
   */
  public static LocalCluster standard(Path directory, Map<String, String> environment) {
    return new LocalCluster(directory, 9070, environment).withPages();
  }

  /** The same, with probes, metrics and the dashboard ten ports above each node's. */
  public LocalCluster withPages() {
    return new LocalCluster(
        directory, basePort, environment, true, withEtcd, options, launcher, disks);
  }

  /** The same, with more options for the JVM of each node. */
  public LocalCluster withOptions(String... more) {
    return new LocalCluster(
        directory, basePort, environment, pages, withEtcd, List.of(more), launcher, disks);
  }

  /** Returns the same cluster with nodes that another build's {@code bin/sandstore} starts. */
  public LocalCluster withLauncher(Path program) {
    return new LocalCluster(
        directory, basePort, environment, pages, withEtcd, options, Optional.of(program), disks);
  }

  /**
   * The same with an etcd beside the nodes, which starts before the first and stops after the last
   * of them; unless their environment names one.
   *
   * @param needed false: it stays as it is
   */
  public LocalCluster withEtcd(boolean needed) {
    boolean named = !environment.getOrDefault(ETCD, "").isEmpty();
    return new LocalCluster(
        directory, basePort, environment, pages, needed && !named, options, launcher, disks);
  }

  /**
   * Returns the same cluster with disks for the nodes that it starts.
   *
   * @param list a number, or entries with commas: CLASS for {@code disk-N} in the node's directory,
   *     [CLASS=]/DIR for /DIR/NODE, or CLASS=data, each with an optional :SIZE; empty: as before
   * @throws IllegalArgumentException if the list is malformed
   */
  public LocalCluster withDisks(String list) {
    if (!list.isEmpty()) {
      var _ = disksOf(NAMES.getFirst()).setting(list);
    }
    return new LocalCluster(
        directory, basePort, environment, pages, withEtcd, options, launcher, list);
  }

  private LocalDisks disksOf(String name) {
    return new LocalDisks(directory.resolve(name));
  }

  /** Returns the directories for blocks that a node was last started with. */
  public List<Path> disks(String name) throws IOException {
    return disksOf(name).paths();
  }

  private LocalEtcd etcd() {
    return new LocalEtcd(directory.resolve("etcd"), "127.0.0.1");
  }

  /** The directory with the certificates of a cluster that was made secure; there may be none. */
  public static Path certificates(Path directory) {
    return directory.resolve("certs");
  }

  private Path certificates() {
    return certificates(directory);
  }

  /** Whom clients on this machine are; empty: the cluster in this directory is open. */
  public static Optional<Path> clientCertificates(Path directory) {
    Path client = certificates(directory).resolve(CLIENT);
    return Optional.of(client).filter(Files::isDirectory);
  }

  /**
   * Makes certificates, if there are none, with which all nodes that start in this directory speak
   * TLS from now on, and so do clients.
   */
  public void secure() throws IOException {
    boolean before = Authority.isIn(certificates());
    for (String name : names()) {
      if (!before && process(name).isPresent()) {
        throw new IllegalArgumentException(
            "cannot enable TLS: the nodes are running without TLS; stop them first "
                + "(sandstore cluster down), or pass --insecure");
      }
    }
    Authority authority =
        before ? Authority.in(certificates()) : Authority.create(certificates(), "");
    for (String name : names()) {
      authority.issueIfMissing(Subject.Role.NODE, name);
    }
    authority.issueIfMissing(Subject.Role.ADMIN, CLIENT);
  }

  /** Returns the directory of the certificate that {@link #issueHttpsCertificate} issues. */
  public static Path httpsCertificate(Path directory) {
    return certificates(directory).resolve(HTTPS);
  }

  /**
   * Issues a server certificate for loopback unless there is one. Its role grants no access to the
   * cluster. Call {@link #secure} first.
   */
  public void issueHttpsCertificate() throws IOException {
    Authority.in(certificates())
        .naming(List.of("localhost", "127.0.0.1", "::1"))
        .issueIfMissing(Subject.Role.GUEST, HTTPS);
  }

  /** Where the dashboard of a node is, if it has one. */
  public String dashboard(String name) {
    String scheme = environment.getOrDefault(HTTP_CERT, "").isBlank() ? "http" : "https";
    return scheme + "://127.0.0.1:" + pagePort(name) + "/ui";
  }

  private int pagePort(String name) {
    return basePort + 11 + NAMES.indexOf(name);
  }

  /** Returns the three founders and the nodes that were added. */
  public List<String> names() {
    return NAMES.stream()
        .filter(name -> FOUNDERS.contains(name) || Files.isDirectory(directory.resolve(name)))
        .toList();
  }

  /**
   * Starts the first {@code nodes} nodes, with certificates if the cluster has TLS. New ones join
   * it.
   */
  public void grow(int nodes) throws IOException {
    for (String name : NAMES.subList(0, nodes)) {
      if (Authority.isIn(certificates())) {
        Authority.in(certificates()).issueIfMissing(Subject.Role.NODE, name);
      }
      if (process(name).isEmpty()) {
        requireFree(name);
      }
    }
    for (String name : NAMES.subList(0, nodes)) {
      start(name);
    }
  }

  /** Stops a node if it runs, and waits until it has exited. */
  public void stop(String name) throws IOException {
    processFile(name).end(ENDS_WITHIN);
  }

  /** Deletes the data and log of a stopped node that was removed from the cluster. */
  public void discard(String name) throws IOException {
    for (Path disk : disks(name)) {
      wipe(disk);
    }
    wipe(directory.resolve(name));
  }

  public String address(String name) {
    return "127.0.0.1:" + (basePort + 1 + NAMES.indexOf(name));
  }

  public String seeds() {
    return String.join(",", FOUNDERS.stream().map(this::address).toList());
  }

  public Path data(String name) {
    return directory.resolve(name).resolve("data");
  }

  /**
   * Returns the directory of the nodes' Unix sockets, which is in /tmp if the cluster's is long.
   */
  private Path sockets() {
    Path inside = directory.toAbsolutePath().normalize().resolve("sockets");
    return inside.toString().getBytes(StandardCharsets.UTF_8).length <= SOCKET_DIR_BYTES_MAX
        ? inside
        : Path.of(
            "/tmp",
            "sandstore-" + HexFormat.of().formatHex(Digests.sha256(inside.toString()), 0, 8));
  }

  public Path log(String name) {
    return directory.resolve(name).resolve("log");
  }

  /**
   * Starts a node unless it runs; returns at once.
   *
   * @throws IOException if another program has its address: what answers there is not this node
   */
  public void start(String name) throws IOException {
    if (process(name).isPresent()) {
      return;
    }
    requireFree(name);
    Files.createDirectories(data(name));
    ProcessBuilder builder = nodeCommand();
    Map<String, String> env = builder.environment();
    env.put("SANDSTORE_NAME", name);
    env.put("SANDSTORE_LISTEN", address(name));
    env.put("SANDSTORE_DATA_DIR", data(name).toString());
    String ownDisks = disks.isEmpty() ? disksOf(name).last() : disksOf(name).setting(disks);
    if (!disks.isEmpty()) {
      disksOf(name).prepare(ownDisks);
    }
    if (!ownDisks.isEmpty()) {
      env.put("SANDSTORE_DISKS", ownDisks);
    }
    if (Authority.isIn(certificates())) {
      env.put(Certificates.VARIABLE, certificates().resolve(name).toString());
      env.putIfAbsent(TcpNetwork.SOCKET_DIR, sockets().toString());
    } else {
      builder.command().add("--insecure");
    }
    env.put(
        "SANDSTORE_MEMBERS",
        String.join(",", FOUNDERS.stream().map(n -> n + "=" + address(n)).toList()));
    if (!FOUNDERS.contains(name)) {
      env.put("SANDSTORE_ADDRESS", address(name));
    }
    if (pages) {
      env.put("SANDSTORE_HTTP", "127.0.0.1:" + pagePort(name));
    }
    if (withEtcd) {
      etcd().start();
      env.put(ETCD, etcd().endpoint());
    }
    builder.redirectErrorStream(true);
    builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log(name).toFile()));
    long logOffset = log(name).toFile().length();
    Process process = builder.start();
    launches.put(name, new Launch(process, logOffset));
    processFile(name).write(process.toHandle());
  }

  private ProcessBuilder nodeCommand() {
    ProcessBuilder builder = new ProcessBuilder();
    Map<String, String> env = builder.environment();
    env.keySet().removeIf(key -> key.startsWith("SANDSTORE_"));
    env.putAll(environment);
    if (launcher.isPresent()) {
      for (String option : options) {
        env.merge("JDK_JAVA_OPTIONS", '"' + option + '"', (first, next) -> first + " " + next);
      }
      return builder.command(launcher.get().toString(), "node");
    }
    List<String> more = new ArrayList<>(options);
    more.addAll(NodeMemory.options(environment));
    env.remove(NodeMemory.HEAP);
    return builder.command(command(more.toArray(String[]::new)));
  }

  /**
   * This same program on this same JDK, within 512 MiB.
   *
   * @param options more for the JVM
   */
  public static List<String> command(String... options) {
    List<String> jvm = JvmOptions.of("jvm_node", "jvm_dns");
    jvm.addAll(List.of(options));
    List<String> command = JvmOptions.command(jvm, System.getProperty("java.class.path"));
    command.add("node");
    return command;
  }

  /**
   * The option with which a node has room outside its heap for buffers, and for the blocks of a
   * profile that keeps them in memory.
   *
   * @param megabytes SANDSTORE_MEMORY_MB of the node; empty: as many as there are by default
   */
  public static String memory(String megabytes) {
    return NodeMemory.direct(megabytes, "", 0);
  }

  /** Returns the directory of the nodes' data and logs. */
  public Path directory() {
    return directory;
  }

  /** Returns the cluster's S3 gateway, which may not be running. {@link #stopAll} leaves it. */
  public LocalServer gateway() {
    return LocalServer.gateway(directory, this::clientCommand);
  }

  /** Returns a mount of the cluster, which may not be running. {@link #stopAll} leaves it. */
  public LocalServer mount(Path point) {
    return LocalServer.mount(directory, this::clientCommand, point);
  }

  /** Prepares a long-lived command of this same program, as the cluster's admin. */
  public ProcessBuilder clientCommand(List<String> arguments) {
    List<String> command =
        JvmOptions.command(JvmOptions.of("jvm_client_heap"), System.getProperty("java.class.path"));
    command.addAll(arguments);
    ProcessBuilder builder = new ProcessBuilder(command);
    Map<String, String> env = builder.environment();
    env.remove("SANDSTORE_CONTEXT");
    env.put("SANDSTORE_SEEDS", seeds());
    env.put(Certificates.VARIABLE, clientCertificates(directory).map(Path::toString).orElse(""));
    return builder;
  }

  private void requireFree(String name) throws IOException {
    if (isAddressInUse(name)) {
      throw new IOException(
          "cannot start %s: address %s is already in use; if another local cluster has it,"
                  .formatted(name, address(name))
              + " stop that with 'sandstore cluster down --dir DIR'");
    }
  }

  /** Returns true if any process listens on a node's address. */
  public boolean isAddressInUse(String name) throws IOException {
    try {
      new ServerSocket(basePort + 1 + NAMES.indexOf(name), 1, InetAddress.getByName("127.0.0.1"))
          .close();
      return false;
    } catch (BindException e) {
      return true;
    }
  }

  /** Returns true if a node that was started in this directory is running. */
  public boolean isRunning() throws IOException {
    for (String name : names()) {
      if (process(name).isPresent()) {
        return true;
      }
    }
    return false;
  }

  private ProcessFile processFile(String name) {
    return new ProcessFile(directory.resolve(name).resolve("pid"));
  }

  /** The node's process, if it runs. */
  public Optional<ProcessHandle> process(String name) throws IOException {
    return processFile(name).process();
  }

  public void startAll() throws IOException {
    for (String name : names()) {
      start(name);
    }
  }

  /** Kills a node as a power switch would, as far as processes go, and waits until it is gone. */
  public void kill(String name) throws IOException {
    Optional<ProcessHandle> process = process(name);
    if (process.isPresent()) {
      ProcessFile.kill(process.get());
    }
  }

  /** Asks all nodes to stop, and makes them after a while; then the etcd beside them, if any. */
  public void stopAll() throws IOException {
    List<ProcessHandle> processes = new ArrayList<>();
    for (String name : names()) {
      process(name).ifPresent(processes::add);
    }
    processes.forEach(ProcessHandle::destroy);
    for (ProcessHandle process : processes) {
      ProcessFile.awaitEnd(process, ENDS_WITHIN);
    }
    etcd().stop();
  }

  /**
   * Removes data, logs and certificates, and the directory if nothing else is in it: somebody may
   * have named one that has more. The nodes must be stopped.
   */
  public void wipe() throws IOException {
    for (String name : names()) {
      discard(name);
    }
    etcd().wipe();
    wipe(certificates());
    wipeSockets();
    try {
      Files.deleteIfExists(directory);
    } catch (DirectoryNotEmptyException e) {
      // The rest is not ours.
    }
  }

  /**
   * Deletes only the sockets of killed nodes, since another user may have created the directory.
   */
  private void wipeSockets() {
    try {
      for (String name : NAMES) {
        Files.deleteIfExists(sockets().resolve(name + ".sock"));
      }
      Files.deleteIfExists(sockets());
    } catch (IOException e) {
      // The rest is not ours.
    }
  }

  public void wipe(String name) throws IOException {
    for (Path disk : disks(name)) {
      wipe(disk);
      Files.createDirectory(disk);
    }
    wipe(data(name));
  }

  public static void wipe(Path root) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    try (Stream<Path> all = Files.walk(root)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  /** A machine whose links are as the nodes take them. */
  public Host host(int buffers) {
    Optional<Certificates> own = clientCertificates(directory).map(Certificates::new);
    return JvmHost.create(buffers, Telemetry.NONE, own);
  }

  public SandstoreClient client() {
    return new SandstoreClient(host(32), ClientConfig.of(seeds()));
  }

  /** Throws if no node runs, or if fewer than needed do because one has failed by itself. */
  private void failIfTooFewRun(int needed) throws IOException, InterruptedException {
    List<String> down = new ArrayList<>();
    for (String name : names()) {
      if (process(name).isEmpty()) {
        down.add(name);
      }
    }
    int running = names().size() - down.size();
    for (String name : down) {
      Launch launch = launches.get(name);
      if (running < needed && launch != null && launch.hasFailed()) {
        throw new IOException(describeExit(name, launch));
      }
    }
    if (running == 0) {
      List<String> said = Files.readAllLines(log(NAMES.getFirst()));
      throw new IOException(
          "no node is running; last log line of %s: %s"
              .formatted(NAMES.getFirst(), said.isEmpty() ? "none" : said.getLast()));
    }
  }

  private String describeExit(String name, Launch launch) throws IOException {
    List<String> lines;
    try (InputStream in = Files.newInputStream(log(name))) {
      in.skipNBytes(launch.logOffset);
      lines = new String(in.readAllBytes(), StandardCharsets.UTF_8).lines().toList();
    }
    List<String> last = lines.subList(Math.max(0, lines.size() - LOG_LINES_SHOWN), lines.size());
    return "%s exited with status %d; %s ends with:\n%s"
        .formatted(name, launch.process.exitValue(), log(name), String.join("\n", last));
  }

  /**
   * Waits until a primary is known and a number of nodes are ready.
   *
   * @return the primary's name
   */
  public String awaitPrimary(int ready, Duration limit) throws IOException, InterruptedException {
    long end = System.nanoTime() + limit.toNanos();
    try (SandstoreClient client = client()) {
      while (true) {
        List<NodeStatus> up =
            client.status().getNodesList().stream().map(ClusterStatus.Entry::getStatus).toList();
        Optional<NodeStatus> primary =
            up.stream()
                .filter(s -> !s.getName().isEmpty() && s.getPrimary().equals(s.getName()))
                .max(Comparator.comparingLong(NodeStatus::getTerm));
        boolean enough = up.stream().filter(NodeStatus::getReady).count() >= ready;
        if (primary.isPresent() && enough) {
          return primary.get().getName();
        }
        if (System.nanoTime() > end) {
          throw new IOException(
              ("timed out after %d s waiting for a primary and %d ready nodes; see the logs "
                      + "in %s/*/log")
                  .formatted(limit.toSeconds(), ready, directory));
        }
        failIfTooFewRun(ready);
        Thread.sleep(Authority.isIn(certificates()) ? 100 : 50); // each look is a handshake
      }
    }
  }
}
