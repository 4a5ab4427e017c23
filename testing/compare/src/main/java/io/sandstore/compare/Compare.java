package io.sandstore.compare;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.MachineCeilings;
import io.sandstore.experiment.internal.runner.ResultFile;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code make compare}: the same work for Sand Store and its peers, in turns. */
@Command(
    name = "compare",
    description =
        "Measures Sand Store and peers on this machine in turns: each is started with empty disks, "
            + "warmed up, measured and removed, and then the next; all again for each round. "
            + "'sandstore ratios' compares what is in the CSV.",
    subcommands = {
      CompareMounts.class,
      CompareS3.class,
      CompareSlowLink.class,
      CompareDevice.class,
      CompareAgents.class
    },
    mixinStandardHelpOptions = true)
public final class Compare implements Callable<Integer> {

  /** Who takes part. */
  enum Who {
    SANDSTORE,
    SANDSTORE_TLS,
    UNMEASURED,
    ETCD,
    HDFS,
    MOUNT,
    MOUNT_CACHED,
    GLUSTERFS,
    GLUSTERFS_CACHED,
    CEPHFS,
    CEPHFS_CACHED,
    SEAWEEDFS,
    LOCAL;

    private Contender peer(String profile) {
      return switch (this) {
        case SANDSTORE -> new SandstoreContender(profile, Map.of());
        case SANDSTORE_TLS -> new SandstoreContender(profile, Map.of(), true);
        case UNMEASURED -> new SandstoreContender(profile, Map.of("SANDSTORE_METRICS", "off"));
        case ETCD -> new EtcdContender();
        case HDFS -> new HdfsContender();
        case MOUNT, MOUNT_CACHED -> new MountContender(profile, this == MOUNT_CACHED);
        case GLUSTERFS, GLUSTERFS_CACHED -> new GlusterContender(this == GLUSTERFS_CACHED);
        case CEPHFS, CEPHFS_CACHED -> new CephContender(this == CEPHFS_CACHED);
        case SEAWEEDFS -> new SeaweedContender(true);
        case LOCAL -> new LocalContender();
      };
    }

    private boolean hasProfile() {
      return EnumSet.of(SANDSTORE, SANDSTORE_TLS, UNMEASURED, MOUNT, MOUNT_CACHED).contains(this);
    }
  }

  /** One that takes its turn, by the name that its rows have. */
  private record Entrant(String name, Who who, String profile) {
    private Contender peer() {
      return who.peer(profile);
    }
  }

  @Option(
      names = "--peers",
      split = ",",
      description =
          "${COMPLETION-CANDIDATES} (default: ${DEFAULT-VALUE}); only sandstore_tls has TLS and "
              + "local sockets, unmeasured is sandstore without "
              + "its metrics, mount is sandstore through FUSE, local a plain directory; if none of "
              + "ours is named, glusterfs, cephfs and seaweedfs bring the mount")
  List<Who> peers = List.of(Who.SANDSTORE, Who.ETCD, Who.HDFS);

  @Option(
      names = "--profiles",
      split = ",",
      description =
          "of Sand Store; with more than one, each takes part (default: ${DEFAULT-VALUE})")
  List<String> profiles = List.of("raft");

  @Option(names = "--phases", split = ",", description = "${COMPLETION-CANDIDATES}")
  Set<Bench.Phase> phases =
      EnumSet.of(
          Bench.Phase.CREATE,
          Bench.Phase.STAT,
          Bench.Phase.LISTDIR,
          Bench.Phase.SMALL_FILE,
          Bench.Phase.SEQ_WRITE,
          Bench.Phase.SEQ_READ);

  @Option(names = "--concurrency", split = ",", description = "(default: 1,64)")
  List<Integer> concurrencies = List.of(1, 64);

  @Option(names = "--rounds", description = "(default: ${DEFAULT-VALUE})")
  int rounds = 3;

  @Option(names = "--duration", description = "seconds a phase (default: ${DEFAULT-VALUE})")
  int seconds = 10;

  @Option(names = "--warm-up", description = "seconds a peer, of all phases (default: 90)")
  int warmUpSeconds = 90;

  @Option(names = "--dir", description = "where data goes (default: ${DEFAULT-VALUE})")
  Path directory = Path.of("target/compare-data");

  @Option(names = "--csv", description = "(default: ${DEFAULT-VALUE})")
  Path csv = Path.of("target/compare.csv");

  private static final int BLOCK_BYTES = 1 << 20;
  private static final int STOP_SECONDS = 30;

  /** One stream of 1 GiB is the question; many at once would fill the disk. */
  private static final Set<Bench.Phase> ALONE =
      EnumSet.of(Bench.Phase.SEQ_WRITE, Bench.Phase.SEQ_READ);

  public static void main(String[] args) {
    Thread main = Thread.currentThread();
    CompletableFuture<Integer> status = new CompletableFuture<>();
    // At Ctrl-C: no row of a peer that is being taken down, and some time to remove what is open.
    Runnable stop =
        () -> {
          main.interrupt();
          status.completeOnTimeout(1, STOP_SECONDS, TimeUnit.SECONDS).join();
        };
    Runtime.getRuntime().addShutdownHook(new Thread(stop));
    status.complete(
        new CommandLine(new Compare())
            .setCaseInsensitiveEnumValuesAllowed(true)
            .setExecutionExceptionHandler((failure, _, _) -> explain(failure))
            .execute(args));
    System.exit(status.join());
  }

  private static int explain(Exception failure) {
    // The messages of the JDK's own kinds are often a bare path.
    boolean worded =
        failure.getClass() == IOException.class
            || failure.getClass() == IllegalArgumentException.class;
    if (!worded && failure instanceof RuntimeException bug) {
      throw bug;
    }
    System.err.println("compare: " + (worded ? failure.getMessage() : failure));
    return 1;
  }

  @Override
  public Integer call() throws Exception {
    Rounds schedule = new Rounds(0, rounds);
    List<Entrant> entrants = entrants();
    for (Entrant entrant : entrants) {
      try (Contender peer = entrant.peer()) {
        peer.requireMachine();
        System.out.printf("%s: %s%n", entrant.name(), peer.guarantees());
      }
    }
    Files.createDirectories(directory);
    Files.deleteIfExists(csv);
    Files.writeString(csv, BenchResult.CSV_HEADER + "\n");
    Runner runner = new Runner("compare", directory, "etcd", "hdfs");
    runner.compare(schedule, entrants, Entrant::name, this::startAndMeasure);
    System.out.print(runner.tables());
    return 0;
  }

  private void startAndMeasure(Entrant entrant, Run run) throws IOException, InterruptedException {
    MachineCeilings machine = MachineCeilings.measure(directory);
    ResultFile.writeAtomically(csv.resolveSibling(csv.getFileName() + ".machine.json"), machine);
    run.record(machine);
    try (Contender peer = entrant.peer()) {
      peer.start(directory.resolve(entrant.name()).toAbsolutePath());
      measure(entrant.name(), peer, machine, run);
    }
  }

  private List<Who> peersAndOurs() {
    List<Who> all = new ArrayList<>(peers);
    if (peers.stream().noneMatch(Who::hasProfile)) {
      if (peers.contains(Who.GLUSTERFS)
          || peers.contains(Who.CEPHFS)
          || peers.contains(Who.SEAWEEDFS)) {
        all.add(Who.MOUNT);
      }
      if (peers.contains(Who.GLUSTERFS_CACHED) || peers.contains(Who.CEPHFS_CACHED)) {
        all.add(Who.MOUNT_CACHED);
      }
    }
    return all;
  }

  private List<Entrant> entrants() {
    List<Entrant> all = new ArrayList<>();
    for (Who who : peersAndOurs()) {
      String name = who.name().toLowerCase(Locale.ROOT);
      if (!who.hasProfile()) {
        all.add(new Entrant(name, who, ""));
      } else {
        for (String profile : profiles) {
          all.add(new Entrant(profiles.size() == 1 ? name : name + "-" + profile, who, profile));
        }
      }
    }
    return all;
  }

  private void measure(String name, Contender peer, MachineCeilings machine, Run run)
      throws IOException, InterruptedException {
    try (Bench.Subject subject = peer.connect(BLOCK_BYTES)) {
      Bench bench = new Bench(subject, BLOCK_BYTES);
      List<Bench.Phase> mine = phases.stream().filter(peer.phases()::contains).toList();
      for (Bench.Phase phase : mine) {
        int concurrency = ALONE.contains(phase) ? 1 : concurrencies.getLast();
        Duration share = Duration.ofSeconds(warmUpSeconds).dividedBy(mine.size());
        bench.run(phase, new Bench.Shape(concurrency, share, 0));
      }
      List<BenchResult> results = new ArrayList<>();
      System.out.println(BenchResult.HEADER);
      for (int concurrency : concurrencies) {
        for (Bench.Phase phase : mine) {
          if (ALONE.contains(phase) && concurrency > 1) {
            continue;
          }
          Duration duration = Duration.ofSeconds(seconds);
          BenchResult result = bench.run(phase, new Bench.Shape(concurrency, duration, 0));
          System.out.println(result.row(machine));
          Files.writeString(csv, result.csv(name, machine) + "\n", StandardOpenOption.APPEND);
          results.add(result);
        }
      }
      for (BenchResult result : results) {
        run.record(result);
        if (result.concurrency() == 1) {
          run.record(result.name() + " x1 p50", "ms", result.p50());
          run.record(result.name() + " x1 p99", "ms", result.p99());
        }
      }
    }
  }
}
