package io.sandstore.experiment;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import io.sandstore.bench.SandstoreSubject;
import io.sandstore.client.SandstoreClient;
import io.sandstore.testkit.Failover;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Three fresh nodes of a profile on a fresh substrate: started, measured and hurt. */
final class PairTurn {

  private static final int BLOCK_BYTES = 1 << 20;

  /** One stream of 1 GiB is the question; many at once would fill the disk. */
  private static final Set<Bench.Phase> ALONE =
      EnumSet.of(Bench.Phase.SEQ_WRITE, Bench.Phase.SEQ_READ);

  private final Plan plan;
  private final Disk disk;
  private final Nodes nodes;

  PairTurn(Plan plan, Disk disk, Nodes nodes) {
    this.plan = plan;
    this.disk = disk;
    this.nodes = nodes;
  }

  Turn run(int round, Turn.Pair pair) throws IOException, InterruptedException {
    Map<String, String> facts = new TreeMap<>();
    facts.put("mounted as", disk.mounted());
    if (plan.aged()) {
      facts.put("aged", Aging.age(disk.shell(), disk.directory()));
    }
    List<Turn.Control> controls =
        disk.shell().has("fio")
            ? Fio.measure(disk.shell(), disk.directory(), plan.seconds())
            : List.of();
    long begin = System.nanoTime();
    nodes.start();
    long startMillis = Duration.ofNanos(System.nanoTime() - begin).toMillis();
    List<Turn.Phase> phases = new ArrayList<>();
    Turn.Outage outage;
    try (SandstoreClient client = nodes.client()) {
      try (SandstoreSubject subject = new SandstoreSubject(client, BLOCK_BYTES)) {
        subject.fill(plan.files());
        warmUp(subject);
        for (int concurrency : plan.concurrencies()) {
          for (Bench.Phase phase : plan.phases()) {
            if (concurrency == plan.concurrencies().getFirst() || !ALONE.contains(phase)) {
              phases.add(measure(subject, phase, ALONE.contains(phase) ? 1 : concurrency));
            }
          }
        }
      }
      outage = killPrimary(client);
    }
    String health = disk.health();
    if (!health.isEmpty()) {
      facts.put("drive after %s, round %d".formatted(pair.profile(), round), health);
    }
    return new Turn(
        round,
        pair.profile(),
        pair.substrate(),
        "",
        false,
        startMillis,
        phases,
        controls,
        outage,
        facts,
        List.of());
  }

  private void warmUp(SandstoreSubject subject) throws IOException, InterruptedException {
    if (plan.warmUpSeconds() == 0) {
      return;
    }
    Bench bench = new Bench(subject, BLOCK_BYTES);
    Duration share = Duration.ofSeconds(plan.warmUpSeconds()).dividedBy(plan.phases().size());
    for (Bench.Phase phase : plan.phases()) {
      int concurrency = ALONE.contains(phase) ? 1 : plan.concurrencies().getLast();
      bench.run(phase, new Bench.Shape(concurrency, share, 0));
    }
  }

  private Turn.Phase measure(SandstoreSubject subject, Bench.Phase phase, int concurrency)
      throws IOException, InterruptedException {
    subject.prepare(phase);
    disk.sync();
    CountingSubject counting = new CountingSubject(subject);
    Counters before = Counters.now(disk, nodes);
    Bench.Shape shape = new Bench.Shape(concurrency, Duration.ofSeconds(plan.seconds()), 0);
    BenchResult result = new Bench(counting, BLOCK_BYTES).run(phase, shape);
    disk.sync();
    Counters spent = Counters.now(disk, nodes).since(before);
    long operations = Math.max(1, counting.operations());
    return new Turn.Phase(
        result.name() + " x" + concurrency,
        concurrency,
        result.rate(),
        result.megabytes(),
        result.p50(),
        result.p95(),
        result.p99(),
        result.p999(),
        result.errors(),
        operations,
        counting.bytes(),
        spent.writtenBytes(),
        spent.flushes(),
        spent.processor().toNanos() / 1e3 / operations,
        spent.stolenPercent());
  }

  private Turn.Outage killPrimary(SandstoreClient client) throws IOException, InterruptedException {
    String kill = disk.shell().line("sh", "-c", "kill -9 " + nodes.primaryProcess());
    Failover.Outcome outcome = Failover.measure(client, "/failover", kill);
    return new Turn.Outage(outcome.outageMillis(), outcome.perTenth());
  }
}
