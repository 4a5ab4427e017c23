package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.experiment.internal.runner.Range;
import io.sandstore.experiment.internal.runner.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/** Builds the tables of a report, with a column for each profile and substrate. */
final class ReportTables {

  /** The names of the shares of a usage, in their order. */
  private static final List<String> RESOURCES =
      List.of("disk", "CPU", "throttled", "load's CPU", "round trip", "bandwidth");

  private static final int ALWAYS_SHOWN = 2;

  /** The other shares are shown from this value on. */
  private static final double NOTABLE = 0.15;

  /** A stage is shown from this share of the latency on. */
  private static final double NOTABLE_STAGE = 0.1;

  private final Results results;
  private final List<Turn.Pair> pairs;

  ReportTables(Results results) {
    this.results = results;
    this.pairs = results.measured();
  }

  private static String text(Range range) {
    return range.text(Report::number);
  }

  private List<String> head(String first) {
    List<String> head = new ArrayList<>(List.of(first));
    pairs.forEach(pair -> head.add(pair.toString()));
    return head;
  }

  private List<String> row(String name, Function<Turn.Pair, String> cell) {
    List<String> row = new ArrayList<>(List.of(name));
    pairs.forEach(pair -> row.add(cell.apply(pair)));
    return row;
  }

  private Table phases(
      String title, Function<String, String> unit, ToDoubleFunction<PhaseResult> figure) {
    List<List<String>> rows = new ArrayList<>();
    for (String phase : results.phases()) {
      List<String> row =
          row(phase + unit.apply(phase), pair -> text(results.range(pair, phase, figure)));
      if (pairs.stream().anyMatch(p -> results.range(p, phase, figure).greatest() > 0)) {
        rows.add(row);
      }
    }
    return new Table(title, head("Operation"), rows);
  }

  private static boolean isRead(PhaseResult phase) {
    return phase.name().contains("read");
  }

  private Table stages() {
    List<List<String>> rows = new ArrayList<>();
    for (String phase : results.phases()) {
      if (pairs.stream().anyMatch(pair -> StageFindings.bar(results, pair, phase).isPresent())) {
        rows.add(
            row(
                phase,
                pair ->
                    StageFindings.bar(results, pair, phase)
                        .map(ReportTables::text)
                        .orElse("no stages")));
      }
    }
    return new Table(
        "Mean latency and its largest stages, ms (≈: requests overlap or are shared)",
        head("Operation"),
        rows);
  }

  private static String text(StageFindings.Bar bar) {
    List<String> largest =
        StageFindings.descending(bar::millis).stream()
            .filter(stage -> bar.millis(stage) >= NOTABLE_STAGE * bar.latency())
            .map(stage -> stage.label() + " " + Report.number(bar.millis(stage)))
            .toList();
    return Report.number(bar.latency())
        + (bar.isScaled() ? " ≈ " : ": ")
        + String.join(", ", largest);
  }

  private Table limits() {
    return new Table(
        "Limiting resource, with the median use of each",
        head("Operation"),
        results.phases().stream().map(phase -> row(phase, pair -> limit(pair, phase))).toList());
  }

  private String limit(Turn.Pair pair, String phase) {
    if (results.throughput(pair, phase).isEmpty()) {
      return "";
    }
    List<Double> shares = results.usage(pair, phase).shares();
    List<String> shown = new ArrayList<>();
    for (int i = 0; i < shares.size(); i++) {
      if (shares.get(i) >= (i < ALWAYS_SHOWN ? 0 : NOTABLE)) {
        shown.add("%s %d %%".formatted(RESOURCES.get(i), Math.round(100 * shares.get(i))));
      }
    }
    return results.limit(pair, phase)
        + (shown.isEmpty() ? "" : " (" + String.join(", ", shown) + ")");
  }

  private Table ceilings() {
    List<List<String>> rows = new ArrayList<>();
    rows.add(control("sequential write, MB/s", "seq-write", Turn.Control::megabytes));
    rows.add(control("sequential read, direct I/O, MB/s", "seq-read", Turn.Control::megabytes));
    rows.add(control("random 4 KiB reads, direct I/O, /s", "random-read", Turn.Control::rate));
    rows.add(control("4 KiB writes with fsync, concurrency 1, /s", "fsync", Turn.Control::rate));
    rows.add(
        row(
            "device writes of Sand Store's sequential write relative to the first row",
            pair -> {
              Range store =
                  results.range(
                      pair, "seq-write x1", phase -> phase.megabytes() * phase.amplification());
              Range disk = results.control(pair, "seq-write", Turn.Control::megabytes);
              return store.median() == 0 || disk.median() == 0
                  ? ""
                  : Math.round(100 * store.median() / disk.median()) + " %";
            }));
    rows.removeIf(row -> row.stream().skip(1).allMatch(String::isEmpty));
    return new Table("Substrate baseline (fio)", head("Control"), rows);
  }

  private List<String> control(String title, String name, ToDoubleFunction<Turn.Control> figure) {
    return row(title, pair -> text(results.control(pair, name, figure)));
  }

  private Table others() {
    return new Table(
        "Startup and failover",
        head(""),
        List.of(
            row("time to start three nodes, ms", pair -> text(results.start(pair))),
            row(
                "longest time without an acknowledged write, primary killed, ms",
                pair -> text(results.outage(pair)))));
  }

  private Table workload(String name) {
    return new Table(
        "Workload " + name,
        head("Metric"),
        results.labels(name).stream()
            .map(label -> row(label, pair -> text(results.metric(pair, name, label))))
            .toList());
  }

  List<Table> all() {
    if (results.plan().hasWorkloads()) {
      return results.plan().workloads().names().stream()
          .map(this::workload)
          .filter(table -> !table.rows().isEmpty())
          .toList();
    }
    List<Table> tables = new ArrayList<>();
    tables.add(phases("Rates", phase -> ", " + results.unit(phase), Results::rate));
    tables.add(stages());
    tables.add(limits());
    tables.add(phases("Median latency, ms", phase -> "", PhaseResult::p50));
    tables.add(phases("99th percentile, ms", phase -> "", PhaseResult::p99));
    tables.add(others());
    tables.add(
        phases(
            "Write amplification: device bytes per file byte (3 for three replicas)",
            phase -> "",
            phase -> isRead(phase) ? 0 : phase.amplification()));
    tables.add(
        phases(
            "Device bytes read per file byte (1 or more if all reads reach the device)",
            phase -> "",
            phase -> isRead(phase) ? phase.readAmplification() : 0));
    tables.add(
        phases(
            "Device flushes per operation",
            phase -> "",
            phase -> (double) phase.flushes() / phase.operations()));
    tables.add(
        phases(
            "CPU time of the three nodes per operation, µs",
            phase -> "",
            PhaseResult::processorMicros));
    tables.add(ceilings());
    tables.removeIf(table -> table.rows().isEmpty());
    return tables;
  }
}
