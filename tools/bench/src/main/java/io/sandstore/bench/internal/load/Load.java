package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.SandstoreSubject;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.Failover;
import io.sandstore.host.Host;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.zip.GZIPOutputStream;

/**
 * Warms up a cluster, measures each phase with the counters of its machine, and kills its primary.
 */
public final class Load {

  static final int BLOCK_BYTES = 1 << 20;

  /** Nodes delete a block 5 s after it was released, and check for that once a second. */
  private static final Duration DELETION_TIME = Duration.ofSeconds(7);

  private final LoadPlan plan;
  private final SandstoreClient client;
  private final StageMeter meter;
  private final Shell machine;
  private final Placement placement;
  private Optional<Link> link = Optional.empty();

  private Load(
      LoadPlan plan, SandstoreClient client, StageMeter meter, Shell machine, Placement placement) {
    this.meter = meter;
    this.plan = plan;
    this.client = client;
    this.machine = machine;
    this.placement = placement;
  }

  /** Streams run alone, because several files of 1 GiB would fill the disk. */
  static boolean isStream(Bench.Phase phase) {
    return phase == Bench.Phase.SEQ_WRITE || phase == Bench.Phase.SEQ_READ;
  }

  /**
   * Runs a plan through a client of its own.
   *
   * @param seeds addresses of nodes, separated by commas
   * @param machine of the nodes; unless it is {@link Shell#HERE}, the link to it is measured too
   */
  public static LoadResult run(
      LoadPlan plan, Host host, String seeds, Shell machine, Placement placement)
      throws IOException, InterruptedException {
    StageMeter meter = new StageMeter();
    try (SandstoreClient client =
        new SandstoreClient(meter.observe(host), ClientConfig.of(seeds))) {
      return new Load(plan, client, meter, machine, placement).run();
    }
  }

  private LoadResult run() throws IOException, InterruptedException {
    List<PhaseResult> phases = new ArrayList<>();
    Recordings recorder = new Recordings(machine, placement);
    Map<String, String> recordings;
    Map<String, byte[]> metrics;
    try (SandstoreSubject subject = new SandstoreSubject(client, BLOCK_BYTES)) {
      subject.fill(plan.files());
      warmUp(subject);
      if (!machine.equals(Shell.HERE)) {
        link = Optional.of(Link.measure(new Bench(subject, BLOCK_BYTES), machine, placement));
      }
      if (plan.recorded()) {
        recorder.start();
      }
      for (int concurrency : plan.concurrencies()) {
        for (Bench.Phase phase : plan.phases()) {
          if (concurrency == plan.concurrencies().getFirst() || !isStream(phase)) {
            phases.add(measure(subject, phase, isStream(phase) ? 1 : concurrency));
            freeSpace(subject);
          }
        }
      }
      if (plan.coldReads()) {
        ColdReads reads = new ColdReads(client, meter, subject.largeFile(), machine, placement);
        phases.add(measure(reads, Bench.Phase.SEQ_READ, 1));
        for (int concurrency : plan.concurrencies()) {
          phases.add(measure(reads, Bench.Phase.READ, concurrency));
        }
      }
      recordings = plan.recorded() ? recorder.stop() : Map.of();
      metrics = compressedMetrics();
    }
    String kill = machine.line("sh", "-c", "kill -9 " + primaryProcess());
    return new LoadResult(phases, Failover.measure(client, "/failover", kill), metrics, recordings);
  }

  private Map<String, byte[]> compressedMetrics() throws IOException {
    Map<String, byte[]> metrics = new TreeMap<>();
    for (ClusterStatus.Entry node : client.members().metrics().getNodesList()) {
      if (!node.getStatus().getMetrics().isEmpty()) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(bytes)) {
          node.getStatus().getMetricsBytes().writeTo(out);
        }
        metrics.put(node.getName(), bytes.toByteArray());
      }
    }
    return metrics;
  }

  private void warmUp(SandstoreSubject subject) throws IOException, InterruptedException {
    if (plan.warmUpSeconds() == 0) {
      return;
    }
    Bench bench = new Bench(subject, BLOCK_BYTES);
    Duration share = Duration.ofSeconds(plan.warmUpSeconds()).dividedBy(plan.phases().size());
    for (Bench.Phase phase : plan.phases()) {
      int concurrency = isStream(phase) ? 1 : plan.concurrencies().getLast();
      bench.run(phase, new Bench.Shape(concurrency, share, 0));
      freeSpace(subject);
    }
  }

  /** Keeps the files of several phases from adding up, and their deletion out of the next phase. */
  private static void freeSpace(SandstoreSubject subject) throws IOException, InterruptedException {
    if (subject.discardWritten()) {
      Thread.sleep(DELETION_TIME);
    }
  }

  private PhaseResult measure(SandstoreSubject subject, Bench.Phase phase, int concurrency)
      throws IOException, InterruptedException {
    subject.prepare(phase);
    CountingSubject counting = new CountingSubject(subject, meter);
    Bench.Shape shape = new Bench.Shape(concurrency, Duration.ofSeconds(plan.seconds()), 0);
    List<Counters> underLoad = new ArrayList<>();
    StageMeter.Reading start = meter.read(client);
    Counters before = syncAndCount();
    BenchResult timed =
        new Bench(counting, BLOCK_BYTES)
            .run(phase, shape, () -> underLoad.add(Counters.read(machine, placement)));
    Counters spent = syncAndCount().since(before);
    Usage usage = usage(underLoad.getLast().since(underLoad.getFirst()), timed);
    return PhaseResult.of(
        timed.name(),
        timed,
        counting.operations(),
        counting.bytes(),
        spent,
        usage,
        meter.read(client).since(start));
  }

  private PhaseResult measure(ColdReads reads, Bench.Phase phase, int concurrency)
      throws IOException, InterruptedException {
    StageMeter.Reading start = meter.read(client);
    ColdReads.Result result = reads.run(phase, concurrency, Duration.ofSeconds(plan.seconds()));
    BenchResult timed = result.timed();
    return PhaseResult.of(
        PhaseResult.COLD + timed.name(),
        timed,
        timed.operations(),
        timed.bytes(),
        result.spent(),
        usage(result.spent(), timed),
        meter.read(client).since(start));
  }

  /** Syncs first, so that the device's counters include all that was written. */
  private Counters syncAndCount() throws IOException {
    machine.run("sync", "-f", placement.mount());
    return Counters.read(machine, placement);
  }

  private Usage usage(Counters spent, BenchResult timed) {
    Usage usage = Usage.of(spent);
    return link.map(measured -> measured.addTo(usage, timed)).orElse(usage);
  }

  private long primaryProcess() throws IOException {
    return client.status().getNodesList().stream()
        .map(ClusterStatus.Entry::getStatus)
        .filter(node -> !node.getPrimary().isEmpty())
        .max(Comparator.comparingLong(NodeStatus::getTerm))
        .map(node -> placement.processes().get(node.getPrimary()))
        .orElseThrow(() -> new IOException("the cluster has no primary"));
  }
}
