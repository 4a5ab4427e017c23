package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.experiment.internal.runner.Range;
import io.sandstore.experiment.internal.runner.Table;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Formats a report as one HTML page that loads nothing else.
 *
 * @param fingerprint the facts about the setup, by name
 */
record ReportPage(Results results, Map<String, String> fingerprint) {

  private static final String SCRIPT = "/META-INF/resources/webjars/echarts/5.5.0/echarts.min.js";

  String html() throws IOException {
    StringBuilder body = new StringBuilder();
    body.append("<ul class=findings>");
    Findings.of(results).forEach(s -> body.append("<li>").append(escape(s)).append("</li>"));
    body.append("</ul><div class=sweep>");
    SweepPlots.of(results).forEach(plot -> body.append(plot.svg()));
    body.append("</div><div id=plots></div>");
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
    body.append("<h2>Measured on</h2><dl>");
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
    for (String phase : swept ? List.<String>of() : results.operations()) {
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
        Objects.requireNonNull(ReportPage.class.getResourceAsStream(name), "missing: " + name)) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static String escape(String text) {
    return text.replace("&", "&amp;")
        .replace("<", "&lt;")
        .replace(">", "&gt;")
        .replace("\"", "&quot;");
  }
}
