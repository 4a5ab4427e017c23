package io.sandstore.experiment;

import io.sandstore.bench.BarChart;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Writes an experiment's results as a page, as Markdown and as CSV. */
final class Report {

  private final Results results;
  private final Map<String, String> flameGraphs;

  private Report(Results results, Map<String, String> flameGraphs) {
    this.flameGraphs = flameGraphs;
    this.results = results;
  }

  /**
   * Writes report.html, report.md with its plots, results.csv and any flame graphs; returns the
   * page.
   */
  static Path write(Path directory) throws IOException {
    Results results = new Results(Plan.read(directory), Plan.turns(directory));
    Report report = new Report(results, flameGraphs(results, directory));
    Path page = directory.resolve("report.html");
    Files.writeString(
        page, new ReportPage(results, report.fingerprint(), report.flameGraphs).html());
    List<BarChart> plots = SweepPlots.of(results);
    for (int i = 0; i < plots.size(); i++) {
      Files.writeString(directory.resolve(plotFile(i)), plots.get(i).svg());
    }
    Files.writeString(directory.resolve("report.md"), report.markdown(plots));
    Files.writeString(directory.resolve("results.csv"), new ReportCsv(results).text());
    return page;
  }

  /** An unreadable recording must not cost the report. */
  private static Map<String, String> flameGraphs(Results results, Path directory) {
    try {
      return new FlameGraphs(results, directory).write();
    } catch (IOException | RuntimeException e) {
      System.out.println("  cannot draw the flame graphs of " + directory + ": " + e);
      return Map.of();
    }
  }

  private static String plotFile(int index) {
    return "sweep-" + (index + 1) + ".svg";
  }

  /** As people read it: three digits or more. */
  static String number(double value) {
    return String.format(
        Locale.ROOT, value >= 100 ? "%,.0f" : value >= 10 ? "%.1f" : "%.2f", value);
  }

  /** What was asked and what it was asked of. */
  private Map<String, String> fingerprint() {
    Plan plan = results.plan();
    Map<String, String> all = new LinkedHashMap<>(plan.machine());
    all.put(
        "turns",
        plan.hasWorkloads()
            ? "%d rounds of %d combinations, with TLS and HTTPS; (local) is a directory on the same substrate"
                .formatted(results.lastRound(), plan.pairs().size())
            : "%d rounds of %d combinations; %d s per phase after %d s of warm-up"
                .formatted(
                    results.lastRound(),
                    plan.pairs().size(),
                    plan.seconds(),
                    plan.warmUpSeconds()));
    for (Turn turn : results.turns()) {
      turn.facts().forEach((name, fact) -> all.put(turn.substrate() + " " + name, fact));
      turn.workloads().stream()
          .filter(result -> result.skipped().isEmpty())
          .forEach(result -> all.put("workload " + result.workload(), result.parameters()));
    }
    return all;
  }

  private String markdown(List<BarChart> plots) {
    StringBuilder out = new StringBuilder("# " + results.plan().question() + "\n\n");
    Findings.of(results).forEach(sentence -> out.append("- ").append(sentence).append('\n'));
    for (int i = 0; i < plots.size(); i++) {
      out.append("\n![%s](%s)\n".formatted(plots.get(i).title(), plotFile(i)));
    }
    new ReportTables(results).all().forEach(table -> out.append(table.markdown()));
    if (!flameGraphs.isEmpty()) {
      out.append("\n## Flame graphs\n\n");
      flameGraphs.forEach((title, page) -> out.append("- [%s](%s)\n".formatted(title, page)));
    }
    out.append("\n## Measured on\n\n");
    fingerprint().forEach((k, v) -> out.append("- ").append(k).append(": ").append(v).append('\n'));
    return out.toString();
  }
}
