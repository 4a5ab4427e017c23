package io.sandstore.experiment;

import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Measures a new substrate by itself, then starts three nodes on it and runs the phases. */
record PairTurn(RunSetup setup, Disk disk, Nodes nodes, OutageWatch watch)
    implements SiteAttempts.Work {

  @Override
  public Turn run(int round) throws IOException, InterruptedException {
    try {
      return measure(round);
    } catch (IOException | IllegalArgumentException e) {
      List<String> problems = new ArrayList<>(List.of(ErrorText.of(e)));
      try {
        problems.addAll(nodes.lastWords());
      } catch (IOException unreadable) {
        problems.add("cannot read the nodes' logs: " + ErrorText.of(unreadable));
      }
      return Turn.without(round, setup.pair(), String.join("; ", problems), false);
    } finally {
      keep();
    }
  }

  /** Does not fail, because that would discard a finished measurement. */
  private void keep() {
    try {
      nodes.keep(setup.directory());
    } catch (IOException e) {
      System.out.println("  cannot keep the nodes' logs: " + ErrorText.of(e));
    }
  }

  private Turn measure(int round) throws IOException, InterruptedException {
    Plan plan = setup.plan();
    Turn.Pair pair = setup.pair();
    Map<String, String> facts = new TreeMap<>();
    facts.put("mounted as", disk.mounted());
    facts.put("device counters", disk.counted());
    if (plan.aged()) {
      facts.put("aged", Aging.age(disk.shell(), disk.directory()));
    }
    List<Turn.Control> controls =
        disk.shell().has("fio")
            ? Fio.measure(disk.shell(), disk.directory(), plan.seconds())
            : List.of();
    long startMillis = start();
    LoadResult result = setup.surroundings().during(() -> nodes.load(plan));
    RunFiles.keep(result, disk.shell(), setup.directory());
    String health = health();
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
        result.phases(),
        controls,
        new Turn.Outage(result.failover().outageMillis(), result.failover().perTenth()),
        facts,
        List.of());
  }

  /** Does not fail, because that would discard a finished measurement. */
  private String health() {
    try {
      return disk.health();
    } catch (IOException e) {
      return "unknown: " + ErrorText.of(e);
    }
  }

  /** Returns the milliseconds that it took, or -1 if they include an outage. */
  private long start() throws IOException, InterruptedException {
    long outages = watch.outages();
    long begin = System.nanoTime();
    nodes.start();
    long millis = Duration.ofNanos(System.nanoTime() - begin).toMillis();
    return watch.outages() == outages ? millis : -1;
  }

  @Override
  public void close() throws IOException {
    nodes.close();
  }
}
