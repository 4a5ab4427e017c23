package io.sandstore.experiment.internal.runner;

import io.sandstore.bench.BarChart;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Replaces the placeholders in Markdown with results. docs/internals/benchmarking.md has the
 * syntax. Not thread-safe.
 */
final class Template {

  private static final Pattern SECTION =
      Pattern.compile("(?s)\\{\\{if; (.*?)}}\n(.*?)\\{\\{end}}\n");
  private static final Pattern PLACEHOLDER = Pattern.compile("\\{\\{(.*?)}}");

  private final List<Result> results;
  private final Map<String, String> plots = new TreeMap<>();

  Template(List<Result> results) {
    this.results = results;
  }

  /** Throws IllegalArgumentException if a placeholder is malformed or has no value. */
  String fill(String text) {
    String selected =
        SECTION.matcher(text).replaceAll(found -> hasResult(found.group(1)) ? "$2" : "");
    return PLACEHOLDER
        .matcher(selected)
        .replaceAll(found -> Matcher.quoteReplacement(expand(found.group(1))));
  }

  /** Returns the SVG of each plot in the texts filled so far, by its path relative to the page. */
  Map<String, String> plots() {
    return plots;
  }

  private String expand(String placeholder) {
    List<String> parts = List.of(placeholder.split("; "));
    if (parts.size() == 4 && parts.getFirst().equals("plot")) {
      return plot(List.of(parts.get(1).split(", ")), parts.get(2), parts.get(3));
    }
    if (parts.size() != 3) {
      throw new IllegalArgumentException("malformed placeholder {{" + placeholder + "}}");
    }
    if (parts.getFirst().equals("setup")) {
      return result(parts.get(1)).fact(parts.get(2));
    }
    Result result = result(parts.getFirst());
    return List.of(parts.get(2).split(", ")).stream()
        .map(column -> cell(result, parts.get(1), column))
        .collect(Collectors.joining(" | "));
  }

  private boolean hasResult(String step) {
    return results.stream().anyMatch(result -> result.name().equals(step));
  }

  private Result result(String step) {
    return results.stream()
        .filter(result -> result.name().equals(step))
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "the step " + step + " has no result: run 'make benchmarks'"));
  }

  private static String cell(Result result, String label, String column) {
    if (column.contains("/")) {
      return number(ratio(result, label, column));
    }
    return column.endsWith("~")
        ? range(result, label, column.substring(0, column.length() - 1)).text(Template::number)
        : number(range(result, label, column).median());
  }

  private static double ratio(Result result, String label, String column) {
    String own = column.substring(0, column.indexOf('/'));
    String other = column.substring(column.indexOf('/') + 1);
    double baseline = range(result, label, other).median();
    if (baseline == 0) {
      throw new IllegalArgumentException(
          "the step %s has no ratio for '%s': %s measured 0"
              .formatted(result.name(), label, other));
    }
    return range(result, label, own).median() / baseline;
  }

  private static Range range(Result result, String label, String peer) {
    boolean only = peer.equals("*") && result.peers().size() == 1;
    Range range = result.range(label, only ? result.peers().getFirst() : peer);
    if (range.isEmpty()) {
      throw new IllegalArgumentException(
          "the step %s has no value of '%s' for %s".formatted(result.name(), label, peer));
    }
    return range;
  }

  /** Plots one ratio for each metric of the last step, with one series per step. */
  private String plot(List<String> steps, String column, String title) {
    List<String> labels = result(steps.getLast()).labels();
    List<BarChart.Series> series = new ArrayList<>();
    for (String step : steps) {
      List<Double> ratios = labels.stream().map(each -> ratio(result(step), each, column)).toList();
      series.add(BarChart.series(step, ratios));
    }
    List<String> names = labels.stream().map(each -> each.replaceFirst(", [^,]*$", "")).toList();
    String path = "figures/benchmarks-" + steps.getFirst() + ".svg";
    plots.put(path, new BarChart(title, "ratio", true, names, series, OptionalDouble.of(1)).svg());
    return "![" + title + "](" + path + ")";
  }

  private static String number(double value) {
    return String.format(
        Locale.ROOT,
        value >= 100 ? "%,.0f" : value >= 10 ? "%.1f" : value >= 0.1 ? "%.2f" : "%.3f",
        value);
  }
}
