package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.CpuTicks;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Runs the workloads for one profile and substrate, each on a new cluster. Any thread may close it.
 */
final class WorkloadTurn implements SiteAttempts.Work {

  private final RunSetup setup;
  private final Plan plan;
  private final Site site;
  private final Disk disk;
  private final OutageWatch watch;
  private Optional<WorkloadCluster> current = Optional.empty();
  private boolean closed;

  WorkloadTurn(RunSetup setup, Site site, Disk disk, OutageWatch watch) {
    this.setup = setup;
    this.plan = setup.plan();
    this.site = site;
    this.disk = disk;
    this.watch = watch;
  }

  @Override
  public Turn run(int round) throws IOException, InterruptedException {
    Map<String, String> facts = new TreeMap<>(Map.of("mounted as", disk.mounted()));
    if (plan.aged()) {
      facts.put("aged", Aging.age(disk.shell(), disk.directory()));
    }
    List<WorkloadResult> results = new ArrayList<>();
    List<String> problems = new ArrayList<>();
    for (String name : plan.workloads().names()) {
      WorkloadCluster cluster = nextCluster();
      System.out.println("  running " + name);
      try {
        results.add(measure(name, cluster));
      } catch (IOException e) {
        problems.add(name + ": " + ErrorText.of(e));
        problems.addAll(cluster.nodes().lastWords());
      }
      keepLogs(name, cluster);
    }
    boolean skipped =
        problems.isEmpty() && results.stream().noneMatch(result -> result.skipped().isEmpty());
    if (skipped) {
      results.forEach(result -> problems.add(result.workload() + " " + result.skipped()));
    }
    return new Turn(
        round,
        setup.pair().profile(),
        setup.pair().substrate(),
        String.join("; ", problems),
        skipped,
        -1,
        List.of(),
        List.of(),
        Turn.Outage.NONE,
        facts,
        results);
  }

  private WorkloadResult measure(String name, WorkloadCluster cluster)
      throws IOException, InterruptedException {
    cluster.start();
    List<String> defaults =
        List.of("--rounds=1", "--seconds=" + plan.seconds(), "--warm-up=" + plan.warmUpSeconds());
    List<String> arguments = plan.workloads().arguments(name, defaults);
    CpuTicks before = CpuTicks.now(disk.shell());
    String json = setup.surroundings().during(() -> cluster.run(arguments));
    return WorkloadResult.parse(json, CpuTicks.now(disk.shell()).since(before).stealPercent());
  }

  /** Does not fail, because that would discard a finished measurement. */
  private void keepLogs(String name, WorkloadCluster cluster) {
    try {
      cluster.nodes().keep(Files.createDirectories(setup.directory().resolve(name)));
    } catch (IOException e) {
      System.out.println("  cannot keep the nodes' logs: " + ErrorText.of(e));
    }
  }

  /** The last cluster stays until {@link #close}, so that the results are stored before that. */
  private synchronized WorkloadCluster nextCluster() throws IOException {
    if (closed) {
      throw new IOException("interrupted");
    }
    if (current.isPresent()) {
      current.get().close();
    }
    current = Optional.of(site.workloadCluster(setup, disk, watch));
    return current.get();
  }

  @Override
  public synchronized void close() throws IOException {
    closed = true;
    if (current.isPresent()) {
      current.get().close();
    }
  }
}
