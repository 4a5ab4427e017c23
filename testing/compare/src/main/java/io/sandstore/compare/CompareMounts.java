package io.sandstore.compare;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code make compare WORKLOADS=...}: everyday file workloads on mounts, in alternating rounds. */
@Command(
    name = "mounts",
    description =
        "Run file workloads on a local directory, Sand Store's mounts and SeaweedFS in alternating "
            + "rounds, and print medians and ratios. Needs root. "
            + "See docs/internals/benchmarking.md.",
    mixinStandardHelpOptions = true)
final class CompareMounts implements Callable<Integer> {

  private static final int MAX_SCALE = 100;

  private enum Peer {
    LOCAL,
    MOUNT,
    MOUNT_WRITEBACK,
    SEAWEEDFS;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Option(names = "--peers", split = ",", description = "${COMPLETION-CANDIDATES} (default: all)")
  private Set<Peer> peers = EnumSet.allOf(Peer.class);

  @Option(
      names = "--workloads",
      split = ",",
      description = "${COMPLETION-CANDIDATES} (default: all)")
  private Set<Workload> workloads = EnumSet.allOf(Workload.class);

  @Option(
      names = "--scale",
      description = "factor for file counts and the sizes of large files (default: 1)")
  private double scale = 1;

  @Mixin private final Comparison comparison = new Comparison();

  @Option(names = "--csv", description = "file for each measured rate (default: ${DEFAULT-VALUE})")
  private Path csv = Path.of("target/compare-mounts.csv");

  @Override
  public Integer call() throws Exception {
    comparison.checkOptions(scale, MAX_SCALE, peers, workloads);
    requireMachine();
    try (Writer rows = Files.newBufferedWriter(csv);
        Rig rig = new Rig(comparison.directory.resolve("mounts").toAbsolutePath())) {
      Map<String, Comparison.Rates> runs = new LinkedHashMap<>();
      start(rig)
          .forEach((peer, runner) -> runs.put(peer.toString(), i -> runner.round(i, workloads)));
      comparison.run(
          "compare-mounts", runs, rows, Peer.SEAWEEDFS.toString(), Peer.LOCAL.toString());
    }
    return 0;
  }

  private void requireMachine() throws IOException {
    if (!peers.equals(Set.of(Peer.LOCAL))) {
      Rig.requireRoot();
    }
    if (peers.contains(Peer.SEAWEEDFS)) {
      new SeaweedContender(false).requireMachine();
    }
    if (workloads.contains(Workload.GIT_CLONE)) {
      Rig.requireInstalled("git", "git");
    }
    if (workloads.contains(Workload.NPM_INSTALL)) {
      Rig.requireOnPath("npm", "add Node.js to PATH; see docs/internals/benchmarking.md");
    }
  }

  /** Starts all peers. They keep running between rounds, so that the JVMs stay warm. */
  private Map<Peer, WorkloadRunner> start(Rig rig) throws IOException, InterruptedException {
    Commands commands = new Commands(rig.path("home"));
    WorkloadInputs inputs = new WorkloadInputs(rig.path("inputs"), scale, workloads, commands);
    Map<Peer, WorkloadRunner> runners = new EnumMap<>(Peer.class);
    if (peers.contains(Peer.LOCAL)) {
      Path root = new LocalContender().mount(rig);
      runners.put(Peer.LOCAL, new WorkloadRunner(root, root, inputs, commands));
    }
    List<Peer> ours = peers.stream().filter(p -> p != Peer.LOCAL && p != Peer.SEAWEEDFS).toList();
    if (!ours.isEmpty()) {
      DefaultCluster cluster = new DefaultCluster(rig, comparison.profile);
      for (Peer peer : ours) {
        Path point = cluster.mount(peer.toString(), peer == Peer.MOUNT_WRITEBACK);
        Path root = Files.createDirectory(point.resolve(peer.toString()));
        runners.put(peer, new WorkloadRunner(root, cluster.storage(), inputs, commands));
      }
    }
    if (peers.contains(Peer.SEAWEEDFS)) {
      Path root = Files.createDirectory(new SeaweedContender(false).mount(rig).resolve("work"));
      Path storage = rig.path(SeaweedContender.STORAGE);
      runners.put(Peer.SEAWEEDFS, new WorkloadRunner(root, storage, inputs, commands));
    }
    return runners;
  }
}
