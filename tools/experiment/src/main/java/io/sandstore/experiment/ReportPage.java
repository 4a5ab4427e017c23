package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.experiment.internal.runner.Range;
import io.sandstore.experiment.internal.runner.Table;
import io.sandstore.host.Stage;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Formats a report as one HTML page that loads nothing else.
 *
 * @param fingerprint the facts about the setup, by name
 * @param flameGraphs the relative paths of their pages, by title
 */
record ReportPage(
    Results results, Map<String, String> fingerprint, Map<String, String> flameGraphs) {

  private static final String SCRIPT = "/echarts/dist/echarts.min.js";

  String html() throws IOException {
    StringBuilder body = new StringBuilder();
    body.append("<ul class=findings>");
    Findings.of(results).forEach(s -> body.append("<li>").append(escape(s)).append("</li>"));
    body.append("</ul><div class=sweep>");
    SweepPlots.of(results).forEach(plot -> body.append(plot.svg()));
    body.append("</div><div id=rows></div>");
    if (!flameGraphs.isEmpty()) {
      body.append("<h2>Flame graphs of the nodes' Java code</h2><ul>");
      flameGraphs.forEach(
          (title, page) ->
              body.append("<li><a href=\"%s\">%s</a></li>".formatted(page, escape(title))));
      body.append("</ul>");
    }
    // A workload has only its tables.
    body.append(results.plan().hasWorkloads() ? "<details open>" : "<details>");
    body.append("<summary>All measurements</summary><div id=plots></div>");
    for (Table table : new ReportTables(results).all()) {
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
    body.append("</details><h2>Measured on</h2><dl>");
    fingerprint.forEach(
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
    List<Turn.Pair> pairs = results.measured();
    List<Map<String, Object>> bars = new ArrayList<>();
    List<Map<String, Object>> latencies = new ArrayList<>();
    boolean swept = !results.plan().sweep().variants().isEmpty(); // Its plots show the rates.
    for (String phase : results.operations()) {
      bars.add(
          Map.of(
              "name",
              phase,
              "title",
              phase + ", " + results.unit(phase),
              "values",
              swept
                  ? List.of()
                  : pairs.stream().map(p -> triple(results.throughput(p, phase))).toList(),
              "stages",
              pairs.stream().map(p -> stages(p, phase)).toList()));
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
                              results.range(p, phase, PhaseResult::p50).median(),
                              results.range(p, phase, PhaseResult::p95).median(),
                              results.range(p, phase, PhaseResult::p99).median(),
                              results.range(p, phase, PhaseResult::p999).median()))
                  .toList()));
    }
    Map<String, Object> all =
        Map.of(
            "pairs",
            pairs.stream().map(Turn.Pair::toString).toList(),
            "stages",
            Arrays.stream(Stage.values()).map(Stage::label).toList(),
            "bars",
            bars,
            "latencies",
            latencies,
            "timelines",
            pairs.stream().map(results::timeline).toList());
    // A name that closes the script's element must not.
    return new ObjectMapper().writeValueAsString(all).replace("</", "<\\/");
  }

  /** Returns an empty map for a side without stages. */
  private Map<String, Object> stages(Turn.Pair side, String phase) {
    return StageFindings.bar(results, side, phase)
        .map(
            bar ->
                Map.<String, Object>of(
                    "millis",
                    Arrays.stream(Stage.values()).map(bar::millis).toList(),
                    "scaled",
                    bar.isScaled()))
        .orElse(Map.of());
  }

  private static List<Double> triple(Range range) {
    return List.of(range.median(), range.least(), range.greatest());
  }

  private static String resource(String name) throws IOException {
    try (InputStream in =
        Objects.requireNonNull(ReportPage.class.getResourceAsStream(name), "missing: " + name)) {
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
