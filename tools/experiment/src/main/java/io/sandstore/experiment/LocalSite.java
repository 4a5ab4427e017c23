package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.host.internal.Digests;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * This machine.
 *
 * @param port nodes take the three behind it
 */
record LocalSite(Path directory, int port) implements Site {

  static final String NODES = "cluster";

  @Override
  public Map<String, String> open(Setup setup) throws IOException {
    if (!setup.workloads().names().isEmpty()) {
      LocalWorkloadCluster.requireFuse();
      setup.workloads().check(Python.workloads());
    }
    for (Version version : setup.versions()) {
      Builds.of(version);
    }
    Files.createDirectories(directory);
    return setup.versions().isEmpty() ? Map.of("build", build(Checkout.resolve(""))) : Map.of();
  }

  /** Identifies the jars that a checkout runs, so that a resume does not mix two builds. */
  static String build(Path checkout) throws IOException {
    MessageDigest digest = Digests.create("SHA-256");
    for (String folder : List.of("tools/cli/target/lib", "extensions")) {
      try (Stream<Path> files = Files.list(checkout.resolve(folder))) {
        for (Path jar : files.filter(file -> file.toString().endsWith(".jar")).sorted().toList()) {
          digest.update(Files.readAllBytes(jar));
        }
      }
    }
    return HexFormat.of().formatHex(digest.digest(), 0, 6);
  }

  @Override
  public boolean isReachable() {
    return true;
  }

  @Override
  public Shell shell() {
    return Shell.HERE;
  }

  @Override
  public Mkfs mkfs() {
    return Mkfs.LOCAL;
  }

  @Override
  public Path home() {
    return directory.resolve("sandstore-experiment-turn");
  }

  @Override
  public String nodesDirectory() {
    return NODES;
  }

  /** Returns a cluster on a substrate, with the disks of its layout. */
  static LocalCluster cluster(Disk disk, int port, Map<String, String> settings) {
    LocalCluster cluster = new LocalCluster(disk.directory().resolve(NODES), port, settings);
    return disk.layout().isEmpty()
        ? cluster
        : cluster.withDisks(
            disk.layout().list(entry -> disk.directory().resolve(entry.name()).toString()));
  }

  @Override
  public Nodes nodes(RunSetup run, Disk disk, OutageWatch watch) throws IOException {
    String profile = run.profile().profile();
    LocalCluster cluster =
        cluster(
                disk,
                port,
                Profile.localEnvironment(profile, Map.of("SANDSTORE_RESERVE_MB", "128")))
            .withEtcd(Profile.named(profile).needsViews());
    System.out.println("the nodes run without TLS");
    return run.version().isEmpty()
        ? new LocalNodes(cluster, disk)
        : new LocalNodes(cluster, disk, new BuiltVersion(Builds.of(run.version().get()), disk));
  }

  @Override
  public WorkloadCluster workloadCluster(RunSetup run, Disk disk, OutageWatch watch)
      throws IOException {
    Optional<BuiltVersion> version =
        run.version().isEmpty()
            ? Optional.empty()
            : Optional.of(new BuiltVersion(Builds.of(run.version().get()), disk));
    return new LocalWorkloadCluster(
        disk, port, run.profile().profile(), run.plan().workloads().memoryMebibytes(), version);
  }

  @Override
  public void stopLeftovers(Disk disk) throws IOException {
    BuiltVersion.loadProcess(disk).stop();
    LocalWorkloadCluster.stopLeftovers(disk);
  }

  @Override
  public void close() {
    // Nothing outlasts a turn here.
  }
}
