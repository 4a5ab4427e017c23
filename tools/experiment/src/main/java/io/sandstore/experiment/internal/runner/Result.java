package io.sandstore.experiment.internal.runner;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.stream.Stream;

/**
 * All samples of one benchmark, from which its tables are computed.
 *
 * @param setup facts about the machine and the build, by name
 * @param peers the systems or configurations that are compared, in the order of the columns
 * @param baselines peers to which the others get a table of ratios
 */
public record Result(
    String name,
    Map<String, String> setup,
    List<String> peers,
    List<String> baselines,
    List<Sample> samples) {

  /** One value of a measured round. Rounds count from 1. */
  public record Sample(int round, String peer, String metric, String unit, double value) {
    private String label() {
      return metric + ", " + unit;
    }
  }

  /** Formats the setup, the medians, and their ratios to each baseline that took part. */
  public String markdown() {
    StringBuilder out = new StringBuilder("\n# " + name + "\n\n");
    setup.forEach((key, value) -> out.append("- " + key + ": " + value + "\n"));
    out.append(
        table("Median (range)", peers, (label, peer) -> range(label, peer).text(Result::number)));
    for (String baseline : baselines) {
      List<String> others = peers.stream().filter(peer -> !peer.equals(baseline)).toList();
      if (peers.contains(baseline) && !others.isEmpty()) {
        out.append(
            table(
                "Relative to " + baseline,
                others,
                (label, peer) -> ratio(range(label, peer), range(label, baseline))));
      }
    }
    return out.toString();
  }

  private String table(
      String title, List<String> columns, BiFunction<String, String, String> cell) {
    List<List<String>> rows =
        labels().stream()
            .map(label -> row(label, columns.stream().map(peer -> cell.apply(label, peer))))
            .toList();
    return new Table(title, row("Metric", columns.stream()), rows).markdown();
  }

  private static List<String> row(String first, Stream<String> cells) {
    return Stream.concat(Stream.of(first), cells).toList();
  }

  /** Returns each "metric, unit" once, in the order of measurement. */
  List<String> labels() {
    return samples.stream().map(Sample::label).distinct().toList();
  }

  /** Returns a value of the setup, and throws IllegalArgumentException if it is missing. */
  String fact(String key) {
    String value = setup.get(key);
    if (value == null) {
      throw new IllegalArgumentException("the result of %s lacks '%s'".formatted(name, key));
    }
    return value;
  }

  Range range(String label, String peer) {
    return Range.of(
        samples.stream()
            .filter(sample -> sample.peer.equals(peer) && sample.label().equals(label))
            .map(Sample::value)
            .toList());
  }

  private static String ratio(Range own, Range baseline) {
    return own.isEmpty() || baseline.median() == 0 ? "-" : number(own.median() / baseline.median());
  }

  static String number(double value) {
    return String.format(
        Locale.ROOT, value >= 100 ? "%,.0f" : value >= 10 ? "%.1f" : "%.3f", value);
  }
}
