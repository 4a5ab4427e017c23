package io.sandstore.experiment;

import io.sandstore.bench.BarChart;
import io.sandstore.experiment.internal.runner.Range;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;

/** Plots each operation's throughput by swept value, with a series per profile and substrate. */
final class SweepPlots {

  private SweepPlots() {}

  /** Returns no plots for an experiment without a sweep. */
  static List<BarChart> of(Results results) {
    return results.plan().sweep().variants().isEmpty()
        ? List.of()
        : results.operations().stream().map(operation -> plot(results, operation)).toList();
  }

  private static BarChart plot(Results results, String operation) {
    Sweep sweep = results.plan().sweep();
    // A plan lists the pairs of one profile and substrate in the order of the values.
    Map<Turn.Pair, List<Range>> ranges = new LinkedHashMap<>();
    for (Turn.Pair pair : results.plan().pairs()) {
      ranges
          .computeIfAbsent(
              new Turn.Pair(sweep.base(pair.profile()), pair.substrate(), pair.version()),
              _ -> new ArrayList<>())
          .add(results.throughput(pair, operation));
    }
    List<BarChart.Series> series = new ArrayList<>();
    ranges.forEach(
        (pair, byValue) ->
            series.add(
                new BarChart.Series(
                    pair.toString(),
                    byValue.stream().map(r -> r.isEmpty() ? Double.NaN : r.median()).toList(),
                    byValue.stream().map(Range::least).toList(),
                    byValue.stream().map(Range::greatest).toList())));
    return new BarChart(
        "%s, %s, by %s".formatted(operation, results.unit(operation), sweep.key()),
        "",
        false,
        sweep.values(),
        series,
        OptionalDouble.empty());
  }
}
