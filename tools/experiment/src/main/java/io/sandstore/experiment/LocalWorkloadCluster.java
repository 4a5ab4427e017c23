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
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/** A cluster for a workload whose nodes, gateway and mount are processes of this machine. */
final class LocalWorkloadCluster implements WorkloadCluster {

  private static final Path SANDSTORE = Checkout.resolve("bin/sandstore");
  private static final String ACCESS_KEY = "experiment";
  private static final String DIRECTORY = "cluster";
  private static final String PROGRAM = "program";
  private static final String MOUNT = "mount";
  private static final Duration START_LIMIT = Duration.ofSeconds(90);

  private final Path directory;
  private final Path launcher;
  private final LocalCluster cluster;
  private final LocalNodes nodes;
  private final String gatewayAddress;
  private final String secret = UUID.randomUUID().toString();
  private boolean closed;

  /**
   * @param version runs in place of the checkout's build
   */
  LocalWorkloadCluster(
      Disk disk, int port, String profile, int memoryMebibytes, Optional<BuiltVersion> version) {
    Profile parsed = Profile.named(profile);
    Map<String, String> settings =
        Profile.localEnvironment(profile, Map.of("SANDSTORE_RESERVE_MB", "128"));
    if (memoryMebibytes > 0
        && parsed.keys().stream().anyMatch(key -> key.name().equals(NodeMemory.BLOCKS))) {
      settings.put(NodeMemory.BLOCKS, Integer.toString(memoryMebibytes));
    }
    directory = disk.directory().resolve(DIRECTORY);
    cluster = new LocalCluster(directory, port, settings).withEtcd(parsed.needsViews());
    nodes =
        version.isPresent()
            ? new LocalNodes(cluster, disk, version.get())
            : new LocalNodes(cluster, disk);
    launcher = version.map(BuiltVersion::launcher).orElse(SANDSTORE);
    gatewayAddress = "127.0.0.1:" + (port + 4);
  }

  static void requireFuse() throws IOException {
    if (!Files.isWritable(Path.of("/dev/fuse"))
        || !(Shell.HERE.run("id", "-u").equals("0") || Shell.HERE.has("fusermount3"))) {
      throw new IllegalArgumentException(
          "workloads need FUSE: Linux with a writable /dev/fuse, and root or fusermount3");
    }
  }

  @Override
  public Nodes nodes() {
    return nodes;
  }

  @Override
  public void start() throws IOException, InterruptedException {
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
    serve(LocalServer.mount(directory, this::adminCommand, directory.resolve(MOUNT)), List.of());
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
        launcher,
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
  private static ProcessBuilder sandstore(
      Path launcher, List<String> arguments, Map<String, String> variables) {
    return ChildProcess.isolated(
        Stream.concat(Stream.of(launcher.toString()), arguments.stream()).toList(), variables);
  }

  @Override
  public String run(List<String> arguments) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(Python.workloads().prefix());
    command.addAll(arguments);
    command.add("--mount=" + directory.resolve(MOUNT));
    command.add("--local=" + directory.resolve("local"));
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
    LocalServer.Program program = arguments -> sandstore(SANDSTORE, arguments, Map.of());
    new ChildProcess(directory, PROGRAM).stop();
    LocalServer.mount(directory, program, directory.resolve(MOUNT)).stop();
    LocalServer.gateway(directory, program).stop();
  }
}
