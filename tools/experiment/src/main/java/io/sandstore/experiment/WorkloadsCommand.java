package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Runs machine learning workloads on one cluster, which stays warm between the rounds. */
@Command(
    name = "workloads",
    description =
        "Benchmark machine learning workloads on one cluster with default settings, in one "
            + "warm-up round and three measured rounds.",
    mixinStandardHelpOptions = true)
final class WorkloadsCommand implements Callable<Integer> {

  private static final String PROFILE = "raft";
  private static final int BASE_PORT = 9370;

  @Parameters(
      arity = "1..*",
      paramLabel = "NAME",
      description = "training, checkpoint or model-load")
  List<String> names = List.of();

  @Option(
      names = {"-W", "--workload-option"},
      paramLabel = "NAME=VALUE",
      description = "option of the workloads; see docs/reference/experiments.md")
  Map<String, String> options = new LinkedHashMap<>();

  @Override
  public Integer call() throws Exception {
    WorkloadPlan plan = WorkloadPlan.of(names, options, 0);
    LocalWorkloadCluster.requireFuse();
    plan.check(Python.workloads());
    Path home = Files.createDirectories(Checkout.resolve("target/sandstore-experiment-workloads"));
    Runner runner = new Runner("workloads", home);
    Disk disk = new Disk(Shell.HERE, home, Substrate.read(Checkout.resolve("substrates"), "plain"));
    WorkloadCluster cluster =
        new LocalWorkloadCluster(disk, BASE_PORT, PROFILE, 0, Optional.empty());
    // Runs after the last round, after a failure and at Ctrl-C.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(cluster, disk)));
    LocalWorkloadCluster.stopLeftovers(disk);
    disk.make(Mkfs.LOCAL, Optional.empty(), 0);
    cluster.start();
    for (String name : plan.names()) {
      List<String> command = plan.arguments(name, List.of("--rounds=1"));
      runner.run(
          new Runner.Rounds(1, 3),
          PROFILE,
          (_, run) -> store(WorkloadResult.parse(cluster.run(command), 0), run));
    }
    System.out.print(runner.tables());
    return 0;
  }

  private static void store(WorkloadResult result, Run run) throws IOException {
    if (!result.skipped().isEmpty()) {
      throw new IOException(result.summary());
    }
    for (WorkloadResult.Metric metric : result.metrics()) {
      run.record(result.workload() + " " + metric.name(), metric.unit(), metric.value());
    }
  }

  private static void remove(WorkloadCluster cluster, Disk disk) {
    try (disk) {
      cluster.close();
    } catch (IOException e) {
      System.err.println("experiment: cleanup failed: " + ErrorText.of(e));
    }
  }
}
