package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.experiment.internal.runner.Range;
import io.sandstore.experiment.internal.runner.Table;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/** Writes what was measured as one page without calls outside, as Markdown, and as CSV. */
final class Report {

  private static final String SCRIPT = "/META-INF/resources/webjars/echarts/5.5.0/echarts.min.js";

  private final Results results;
  private final List<Turn.Pair> pairs;

  private Report(Results results) {
    this.results = results;
    this.pairs = results.measured();
  }

  /** Writes report.html, report.md and results.csv; returns the page. */
  static Path write(Path directory) throws IOException {
    Results results = new Results(Plan.read(directory), Plan.turns(directory));
    Report report = new Report(results);
    Path page = directory.resolve("report.html");
    Files.writeString(page, report.html());
    Files.writeString(directory.resolve("report.md"), report.markdown());
    Files.writeString(
        directory.resolve("results.csv"),
        results.plan().hasWorkloads() ? report.workloadCsv() : report.csv());
    return page;
  }

  /** As people read it: three digits or more. */
  static String number(double value) {
    return String.format(
        Locale.ROOT, value >= 100 ? "%,.0f" : value >= 10 ? "%.1f" : "%.2f", value);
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
      String title, Function<String, String> unit, ToDoubleFunction<Turn.Phase> figure) {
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

  private Table ceilings() {
    List<List<String>> rows = new ArrayList<>();
    rows.add(control("sequential write, MB/s", "seq-write", Turn.Control::megabytes));
    rows.add(control("sequential read, direct I/O, MB/s", "seq-read", Turn.Control::megabytes));
    rows.add(control("random 4 KiB reads, direct I/O, /s", "random-read", Turn.Control::rate));
    rows.add(control("4 KiB writes with fsync, concurrency 1, /s", "fsync", Turn.Control::rate));
    rows.add(
        row(
            "Sand Store sequential write (three replicas) relative to the first row",
            pair -> {
              Range store = results.range(pair, "seq-write x1", Turn.Phase::megabytes);
              Range disk = results.control(pair, "seq-write", Turn.Control::megabytes);
              return store.isEmpty() || disk.median() == 0
                  ? ""
                  : Math.round(300 * store.median() / disk.median()) + " %";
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

  private List<Table> tables() {
    if (results.plan().hasWorkloads()) {
      return results.plan().workloads().names().stream()
          .map(this::workload)
          .filter(table -> !table.rows().isEmpty())
          .toList();
    }
    List<Table> tables = new ArrayList<>();
    tables.add(phases("Rates", phase -> ", " + results.unit(phase), Results::rate));
    tables.add(phases("Median latency, ms", phase -> "", Turn.Phase::p50));
    tables.add(phases("99th percentile, ms", phase -> "", Turn.Phase::p99));
    tables.add(others());
    tables.add(
        phases(
            "Write amplification: device bytes per file byte (3 for three replicas)",
            phase -> "",
            Turn.Phase::amplification));
    tables.add(
        phases(
            "Device flushes per operation",
            phase -> "",
            phase -> (double) phase.flushes() / phase.operations()));
    tables.add(
        phases(
            "CPU time of the three nodes per operation, µs",
            phase -> "",
            Turn.Phase::processorMicros));
    tables.add(ceilings());
    tables.removeIf(table -> table.rows().isEmpty());
    return tables;
  }

  /** What was asked and what it was asked of. */
  private Map<String, String> fingerprint() {
    Plan plan = results.plan();
    Map<String, String> all = new LinkedHashMap<>(plan.machine());
    all.put(
        "turns",
        plan.hasWorkloads()
            ? "%d rounds of %d combinations, with TLS and HTTPS; (local) is a directory on the same substrate"
                .formatted(plan.rounds(), plan.pairs().size())
            : "%d rounds of %d combinations; %d s per phase after %d s of warm-up"
                .formatted(
                    plan.rounds(), plan.pairs().size(), plan.seconds(), plan.warmUpSeconds()));
    for (Turn turn : results.turns()) {
      turn.facts().forEach((name, fact) -> all.put(turn.substrate() + " " + name, fact));
      turn.workloads().stream()
          .filter(result -> result.skipped().isEmpty())
          .forEach(result -> all.put("workload " + result.workload(), result.parameters()));
    }
    return all;
  }

  private String markdown() {
    StringBuilder out = new StringBuilder("# " + results.plan().question() + "\n\n");
    Findings.of(results).forEach(sentence -> out.append("- ").append(sentence).append('\n'));
    tables().forEach(table -> out.append(table.markdown()));
    out.append("\n## Measured on\n\n");
    fingerprint().forEach((k, v) -> out.append("- ").append(k).append(": ").append(v).append('\n'));
    return out.toString();
  }

  private String csv() {
    StringBuilder out =
        new StringBuilder(
            "round,profile,substrate,operation,concurrency,ops_per_s,mb_per_s,p50_ms,p95_ms,p99_ms,"
                + "p999_ms,errors,operations,user_bytes,device_bytes,device_flushes,"
                + "processor_us_per_op,stolen_percent\n");
    for (Turn turn : results.turns()) {
      for (Turn.Phase p : turn.phases()) {
        out.append(
            String.format(
                Locale.ROOT,
                "%d,%s,%s,%s,%d,%.1f,%.2f,%.3f,%.3f,%.3f,%.3f,%d,%d,%d,%d,%d,%.1f,%.1f%n",
                turn.round(),
                turn.profile(),
                turn.substrate(),
                p.name(),
                p.concurrency(),
                p.rate(),
                p.megabytes(),
                p.p50(),
                p.p95(),
                p.p99(),
                p.p999(),
                p.errors(),
                p.operations(),
                p.userBytes(),
                p.writtenBytes(),
                p.flushes(),
                p.processorMicros(),
                p.stolenPercent()));
      }
    }
    return out.toString();
  }

  private String workloadCsv() {
    StringBuilder out =
        new StringBuilder("round,profile,substrate,workload,metric,unit,value,stolen_percent\n");
    for (Turn turn : results.turns()) {
      for (WorkloadResult result : turn.workloads()) {
        for (WorkloadResult.Metric metric : result.metrics()) {
          out.append(
              String.format(
                  Locale.ROOT,
                  "%d,%s,%s,%s,%s,%s,%.3f,%.1f%n",
                  turn.round(),
                  turn.profile(),
                  turn.substrate(),
                  result.workload(),
                  metric.name(),
                  metric.unit(),
                  metric.value(),
                  result.stolenPercent()));
        }
      }
    }
    return out.toString();
  }

  private String html() throws IOException {
    StringBuilder body = new StringBuilder();
    body.append("<ul class=findings>");
    Findings.of(results).forEach(s -> body.append("<li>").append(escape(s)).append("</li>"));
    body.append("</ul><div id=plots></div>");
    for (Table table : tables()) {
      body.append("<h2>").append(escape(table.title())).append("</h2><div class=wide><table><tr>");
      table.head().forEach(cell -> body.append("<th>").append(escape(cell)).append("</th>"));
      body.append("</tr>");
      for (List<String> row : table.rows()) {
        body.append("<tr>");
        row.forEach(cell -> body.append("<td>").append(escape(cell)).append("</td>"));
        body.append("</tr>");
      }
      body.append("</table></div>");
    }
    body.append("<h2>Measured on</h2><dl>");
    fingerprint()
        .forEach(
            (name, fact) ->
                body.append("<dt>%s</dt><dd>%s</dd>".formatted(escape(name), escape(fact))));
    body.append("</dl>");
    return resource("/report.html")
        .replace("{{title}}", escape(results.plan().question()))
        .replace("{{subtitle}}", escape("Sand Store, experiment " + results.plan().id()))
        .replace("{{body}}", body)
        .replace("{{data}}", data())
        .replace("{{echarts}}", resource(SCRIPT));
  }

  /** What the plots are drawn of. */
  private String data() throws IOException {
    List<Map<String, Object>> bars = new ArrayList<>();
    List<Map<String, Object>> latencies = new ArrayList<>();
    for (String phase : results.operations()) {
      bars.add(
          Map.of(
              "title",
              phase + ", " + results.unit(phase),
              "values",
              pairs.stream().map(p -> triple(results.throughput(p, phase))).toList()));
    }
    for (String phase : results.phases()) {
      latencies.add(
          Map.of(
              "title",
              phase + ", ms",
              "values",
              pairs.stream()
                  .map(
                      p ->
                          List.of(
                              results.range(p, phase, Turn.Phase::p50).median(),
                              results.range(p, phase, Turn.Phase::p95).median(),
                              results.range(p, phase, Turn.Phase::p99).median(),
                              results.range(p, phase, Turn.Phase::p999).median()))
                  .toList()));
    }
    Map<String, Object> all =
        Map.of(
            "pairs",
            pairs.stream().map(Turn.Pair::toString).toList(),
            "bars",
            bars,
            "latencies",
            latencies,
            "timelines",
            pairs.stream().map(results::timeline).toList());
    // A name that closes the script's element must not.
    return new ObjectMapper().writeValueAsString(all).replace("</", "<\\/");
  }

  private static List<Double> triple(Range range) {
    return List.of(range.median(), range.least(), range.greatest());
  }

  private static String resource(String name) throws IOException {
    try (InputStream in =
        Objects.requireNonNull(Report.class.getResourceAsStream(name), "missing: " + name)) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  static String escape(String text) {
    return text.replace("&", "&amp;")
        .replace("<", "&lt;")
        .replace(">", "&gt;")
        .replace("\"", "&quot;");
  }
}
