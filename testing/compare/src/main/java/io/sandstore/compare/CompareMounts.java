package io.sandstore.compare;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code make compare WORKLOADS=...}: everyday file workloads on mounts, in alternating rounds. */
@Command(
    name = "mounts",
    description =
        "Run file workloads on a local directory, Sand Store's mounts and SeaweedFS in alternating "
            + "rounds, and print medians and ratios. Needs root. See docs/benchmarks.md.",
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

  @Option(names = "--profile", description = "Sand Store's profile (default: ${DEFAULT-VALUE})")
  private String profile = "raft";

  @Option(names = "--rounds", description = "measured rounds (default: ${DEFAULT-VALUE})")
  private int rounds = 3;

  @Option(
      names = "--warm-up-rounds",
      description = "earlier rounds that do not count (default: ${DEFAULT-VALUE})")
  private int warmUpRounds = 1;

  @Option(names = "--dir", description = "directory for all data (default: ${DEFAULT-VALUE})")
  private Path directory = Path.of("target/compare-data");

  @Option(names = "--csv", description = "file for each measured rate (default: ${DEFAULT-VALUE})")
  private Path csv = Path.of("target/compare-mounts.csv");

  @Override
  public Integer call() throws IOException, InterruptedException {
    checkOptions();
    requireMachine();
    try (Writer rows = Files.newBufferedWriter(csv);
        Rig rig = new Rig(directory.resolve("mounts").toAbsolutePath())) {
      rows.write("round,peer,workload,unit,rate\n");
      print(measure(start(rig), rows));
    }
    return 0;
  }

  private void checkOptions() throws IOException {
    if (!(scale > 0 && scale <= MAX_SCALE)) {
      throw new IOException(
          "--scale must be above 0 and at most %d, not %s".formatted(MAX_SCALE, scale));
    }
    if (rounds < 1) {
      throw new IOException("--rounds must be at least 1, not " + rounds);
    }
    if (warmUpRounds < 0) {
      throw new IOException("--warm-up-rounds must be at least 0, not " + warmUpRounds);
    }
    if (peers.isEmpty() || workloads.isEmpty()) {
      throw new IOException("--peers and --workloads each need at least one name");
    }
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
      Rig.requireOnPath("npm", "add Node.js to PATH; see docs/benchmarks.md");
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
      DefaultCluster cluster = new DefaultCluster(rig, profile);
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

  private RateTable measure(Map<Peer, WorkloadRunner> runners, Writer rows)
      throws IOException, InterruptedException {
    RateTable table = new RateTable();
    List<Map.Entry<Peer, WorkloadRunner>> order = new ArrayList<>(runners.entrySet());
    for (int i = 0; i < warmUpRounds + rounds; i++) {
      int round = i + 1 - warmUpRounds;
      String label = round > 0 ? "round " + round : "warm-up " + (i + 1);
      for (Map.Entry<Peer, WorkloadRunner> turn : order) {
        Peer peer = turn.getKey();
        for (Map.Entry<Workload, Double> result : turn.getValue().round(i, workloads).entrySet()) {
          Workload workload = result.getKey();
          String rate = String.format(Locale.ROOT, "%.1f", result.getValue());
          System.out.printf("%s: %s: %s: %s %s%n", label, peer, workload, rate, workload.unit());
          if (round > 0) {
            table.add(workload, peer.toString(), result.getValue());
            rows.write("%s,%s,%s,%s,%s\n".formatted(round, peer, workload, workload.unit(), rate));
            rows.flush();
          }
        }
      }
      Collections.rotate(order, -1);
    }
    return table;
  }

  private void print(RateTable table) {
    List<String> names = peers.stream().sorted().map(Peer::toString).toList();
    System.out.print("\n" + table.medians(names));
    for (Peer baseline : List.of(Peer.SEAWEEDFS, Peer.LOCAL)) {
      List<String> others = names.stream().filter(n -> !n.equals(baseline.toString())).toList();
      if (peers.contains(baseline) && !others.isEmpty()) {
        System.out.print("\n" + table.ratios(others, baseline.toString()));
      }
    }
  }
}
