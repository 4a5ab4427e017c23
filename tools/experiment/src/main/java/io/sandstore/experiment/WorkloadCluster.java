package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Three nodes with TLS, an HTTPS gateway, a mount, and the program that uses them. Any thread may
 * close it, and nothing starts after that.
 */
final class WorkloadCluster implements AutoCloseable {

  private static final String SANDSTORE = Checkout.resolve("bin/sandstore").toString();
  private static final String ACCESS_KEY = "experiment";
  private static final String DIRECTORY = "cluster";
  private static final String PROGRAM = "program";
  private static final String MOUNT = "mount";
  private static final Duration START_LIMIT = Duration.ofSeconds(90);
  private static final Duration RUN_LIMIT = Duration.ofHours(2);

  private final Path directory;
  private final LocalCluster cluster;
  private final LocalNodes nodes;
  private final String gatewayAddress;
  private final String secret = UUID.randomUUID().toString();
  private boolean closed;

  WorkloadCluster(Disk disk, int port, String profile, int memoryMebibytes) {
    Profile parsed = Profile.named(profile);
    Map<String, String> settings =
        Profile.localEnvironment(profile, Map.of("SANDSTORE_RESERVE_MB", "128"));
    if (memoryMebibytes > 0
        && parsed.keys().stream().anyMatch(key -> key.name().equals(NodeMemory.BLOCKS))) {
      settings.put(NodeMemory.BLOCKS, Integer.toString(memoryMebibytes));
    }
    directory = disk.directory().resolve(DIRECTORY);
    cluster = new LocalCluster(directory, port, settings).withEtcd(parsed.needsViews());
    nodes = new LocalNodes(cluster, disk);
    gatewayAddress = "127.0.0.1:" + (port + 4);
  }

  static void requireFuse() throws IOException {
    if (!Files.isWritable(Path.of("/dev/fuse"))
        || !(Shell.HERE.run("id", "-u").equals("0") || Shell.HERE.has("fusermount3"))) {
      throw new IllegalArgumentException(
          "workloads need FUSE: Linux with a writable /dev/fuse, and root or fusermount3");
    }
  }

  Nodes nodes() {
    return nodes;
  }

  /** Returns a writable directory on the mount. */
  Path mounted() {
    return directory.resolve(MOUNT);
  }

  /** Returns a directory on the substrate for the control. */
  Path local() {
    return directory.resolve("local");
  }

  void start() throws IOException, InterruptedException {
    synchronized (this) {
      requireOpen();
      Files.createDirectories(directory);
      cluster.secure();
      cluster.issueHttpsCertificate();
    }
    nodes.start();
    try (SandstoreClient client = cluster.client()) {
      int uid = (Integer) Files.getAttribute(directory, "unix:uid");
      int gid = (Integer) Files.getAttribute(directory, "unix:gid");
      client.setattr("/", AttributeChange.NONE.withOwner(uid, gid));
    }
    Path certificate = LocalCluster.httpsCertificate(directory);
    serve(
        LocalServer.gateway(directory, this::adminCommand),
        List.of("--listen=" + gatewayAddress, "--tls-cert=" + certificate));
    serve(LocalServer.mount(directory, this::adminCommand, mounted()), List.of());
  }

  private void serve(LocalServer server, List<String> options)
      throws IOException, InterruptedException {
    synchronized (this) {
      requireOpen();
      server.start(options);
    }
    server.awaitReady(START_LIMIT);
  }

  private ProcessBuilder adminCommand(List<String> arguments) {
    return sandstore(
        arguments,
        Map.of(
            "SANDSTORE_SEEDS",
            cluster.seeds(),
            "SANDSTORE_CERTS",
            LocalCluster.clientCertificates(directory).orElseThrow().toString(),
            "SANDSTORE_S3_KEYS",
            ACCESS_KEY + " " + secret));
  }

  /** Uses the launcher, whose JVM options are part of what is measured. */
  private static ProcessBuilder sandstore(List<String> arguments, Map<String, String> variables) {
    return ChildProcess.isolated(
        Stream.concat(Stream.of(SANDSTORE), arguments.stream()).toList(), variables);
  }

  /** Runs a client of the gateway and returns the last line of its output. */
  String run(List<String> command) throws IOException, InterruptedException {
    ChildProcess child = new ChildProcess(directory, PROGRAM);
    Process process =
        launch(
            child,
            command,
            Map.of(
                "AWS_ENDPOINT_URL",
                "https://" + gatewayAddress,
                "AWS_ACCESS_KEY_ID",
                ACCESS_KEY,
                "AWS_SECRET_ACCESS_KEY",
                secret,
                "AWS_CA_BUNDLE",
                LocalCluster.httpsCertificate(directory).resolve("ca.pem").toString(),
                "AWS_EC2_METADATA_DISABLED",
                "true"));
    if (!process.waitFor(RUN_LIMIT)) {
      throw child.failure("timed out after " + RUN_LIMIT.toMinutes() + " minutes");
    }
    if (process.exitValue() != 0) {
      throw child.failure("exited with status " + process.exitValue());
    }
    return child.output().lines().reduce("", (previous, line) -> line);
  }

  private synchronized Process launch(
      ChildProcess child, List<String> command, Map<String, String> environment)
      throws IOException {
    requireOpen();
    return child.start(command, environment);
  }

  private void requireOpen() throws IOException {
    if (closed) {
      throw new IOException("interrupted");
    }
  }

  /** Stops all processes and deletes their data. */
  @Override
  public synchronized void close() throws IOException {
    closed = true;
    try (nodes) {
      stopClients(directory);
    }
    LocalCluster.wipe(directory);
  }

  /** Stops the processes of an experiment that was killed. */
  static void stopLeftovers(Disk disk) throws IOException {
    Path directory = disk.directory().resolve(DIRECTORY);
    stopClients(directory);
    LocalCluster.standard(directory, Map.of()).stopAll();
  }

  private static void stopClients(Path directory) throws IOException {
    LocalServer.Program program = arguments -> sandstore(arguments, Map.of());
    new ChildProcess(directory, PROGRAM).stop();
    LocalServer.mount(directory, program, directory.resolve(MOUNT)).stop();
    LocalServer.gateway(directory, program).stop();
  }
}
