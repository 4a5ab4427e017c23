package io.sandstore.experiment;

import io.sandstore.bench.internal.load.DiskLoad;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Compares two layouts of emulated disks, on two clusters that stay warm between the rounds. */
@Command(
    name = "disks",
    description =
        "Benchmark layouts of emulated disks in alternating rounds. Needs root and a C compiler. "
            + "See docs/internals/benchmarking.md.",
    mixinStandardHelpOptions = true)
final class DisksCommand implements Callable<Integer> {

  private static final int BASE_PORT = 9370;
  private static final long SUBSTRATE_BYTES = 9L << 30;
  private static final long FILE_BYTES_PER_DISK = 96L << 20;
  private static final Duration READING = Duration.ofSeconds(2);
  private static final Duration CREATING = Duration.ofSeconds(4);

  /** More than the slow disk takes, and the same on both sides, which then share the CPU alike. */
  private static final int STREAM_MIB_PER_SECOND = 10;

  enum Question {
    /** Four slow disks against one. */
    SCALING("emulated-1-hdd", "emulated-4-hdd", "weighted"),
    /** A fast and a slow disk against two fast ones. */
    CLASSES("emulated-2-ssd", "emulated-ssd-hdd", "by-size");

    private final String baseline;
    private final String other;
    private final String placement;

    Question(String baseline, String other, String placement) {
      this.baseline = baseline;
      this.other = other;
      this.placement = placement;
    }
  }

  @Parameters(
      paramLabel = "QUESTION",
      description =
          "scaling: four disks against one; classes: a fast and a slow disk against two fast ones")
  Question question = Question.SCALING;

  @Option(names = "--profile", description = "a disk profile (default: ${DEFAULT-VALUE})")
  String profile = "raft";

  @Option(names = "--rounds", description = "after the warm-up (default: ${DEFAULT-VALUE})")
  int rounds = 3;

  private record Side(Substrate substrate, Disk disk, LocalCluster cluster) {}

  @Override
  public Integer call() throws Exception {
    Runner.Rounds schedule = new Runner.Rounds(question == Question.CLASSES ? 2 : 1, rounds);
    Path target = Files.createDirectories(Checkout.resolve("target"));
    List<Side> sides =
        List.of(start(target, question.baseline, 0), start(target, question.other, 1));
    Runner runner =
        new Runner("disks: " + question.other + ", " + profile, target, question.baseline);
    runner.compare(schedule, sides, side -> side.substrate.name(), this::measure);
    System.out.print(runner.tables());
    return 0;
  }

  private Side start(Path target, String name, int index) throws IOException, InterruptedException {
    Substrate substrate = Substrate.read(SiteAttempts.SUBSTRATES, name);
    String lacks = substrate.lacks(Shell.HERE);
    if (!lacks.isEmpty()) {
      throw new IllegalArgumentException("cannot emulate disks: " + lacks);
    }
    Disk disk =
        new Disk(Shell.HERE, target.resolve("sandstore-experiment-disks-" + index), substrate);
    Map<String, String> settings =
        new HashMap<>(Profile.localEnvironment(profile, Map.of("SANDSTORE_RESERVE_MB", "128")));
    settings.merge(
        Profile.OPTIONS, "placement:" + question.placement, (own, more) -> own + "," + more);
    LocalCluster cluster = LocalSite.cluster(disk, BASE_PORT + 20 * index, settings);
    // Runs after the last round, after a failure and at Ctrl-C.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(cluster, disk)));
    LocalWorkloadCluster.stopLeftovers(disk);
    disk.make(Mkfs.LOCAL, Optional.empty(), SUBSTRATE_BYTES);
    disk.addLayout(Mkfs.LOCAL, LocalSite.NODES, SUBSTRATE_BYTES);
    new LocalNodes(cluster, disk).start();
    return new Side(substrate, disk, cluster);
  }

  private void measure(Side side, Run run) throws IOException, InterruptedException {
    try (SandstoreClient client =
        new SandstoreClient(side.cluster.host(32), ClientConfig.of(side.cluster.seeds()))) {
      DiskLoad load = new DiskLoad(client, side.disk.placement(Map.of()));
      if (question == Question.SCALING) {
        long bytes = FILE_BYTES_PER_DISK * side.substrate.layout().entries().size();
        store(run, "large writes", "MB/s", load.writeLargeFile(bytes));
        store(run, "cold random reads", "MB/s", load.readCold(READING));
      } else {
        store(run, "small files", "/s", load.createSmallFiles(CREATING, 0));
        store(
            run,
            "small files beside a large write",
            "/s",
            load.createSmallFiles(CREATING, STREAM_MIB_PER_SECOND));
      }
    }
  }

  private static void store(Run run, String name, String unit, DiskLoad.Result result) {
    run.record(name, unit, result.rate());
    run.record(name + ": CPU", "% busy", 100 * result.cpu());
    result.stream().ifPresent(rate -> run.record(name + ": that write", "MB/s", rate));
  }

  private static void remove(LocalCluster cluster, Disk disk) {
    try (disk) {
      cluster.stopAll();
    } catch (IOException e) {
      System.err.println("experiment: cleanup failed: " + ErrorText.of(e));
    }
  }
}
