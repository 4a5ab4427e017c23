package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.CpuTicks;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Runs the workloads for one profile and substrate, each on a new cluster. Any thread may close it.
 */
final class WorkloadTurn implements SiteAttempts.Work {

  private final Plan plan;
  private final Turn.Pair pair;
  private final String profile;
  private final Disk disk;
  private final int port;
  private final Surroundings surroundings;
  private Optional<WorkloadCluster> current = Optional.empty();
  private boolean closed;

  WorkloadTurn(RunSetup run, Disk disk, int port) {
    this.profile = run.profile().profile();
    this.plan = run.plan();
    this.pair = run.pair();
    this.surroundings = run.surroundings();
    this.disk = disk;
    this.port = port;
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
      try (WorkloadCluster cluster = nextCluster()) {
        System.out.println("  running " + name);
        try {
          results.add(measure(name, cluster));
        } catch (IOException e) {
          problems.add(name + ": " + ErrorText.of(e));
          problems.addAll(cluster.nodes().lastWords());
        }
      }
    }
    boolean skipped =
        problems.isEmpty() && results.stream().noneMatch(result -> result.skipped().isEmpty());
    if (skipped) {
      results.forEach(result -> problems.add(result.workload() + " " + result.skipped()));
    }
    return new Turn(
        round,
        pair.profile(),
        pair.substrate(),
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
    List<String> flags =
        List.of(
            "--mount=" + cluster.mounted(),
            "--local=" + cluster.local(),
            "--rounds=1",
            "--seconds=" + plan.seconds(),
            "--warm-up=" + plan.warmUpSeconds());
    CpuTicks before = CpuTicks.now(disk.shell());
    String json =
        surroundings.during(
            () -> cluster.run(Python.find().command(name, flags, plan.workloads())));
    return WorkloadResult.parse(json, CpuTicks.now(disk.shell()).since(before).stealPercent());
  }

  private synchronized WorkloadCluster nextCluster() throws IOException {
    if (closed) {
      throw new IOException("interrupted");
    }
    current =
        Optional.of(new WorkloadCluster(disk, port, profile, plan.workloads().memoryMebibytes()));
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
