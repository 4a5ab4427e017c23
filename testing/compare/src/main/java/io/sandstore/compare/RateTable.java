package io.sandstore.compare;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Collects the rates of all rounds, and formats their medians and ratios as Markdown tables. */
final class RateTable {

  /** A workload, which its {@code toString} names. */
  interface Row {
    String unit();
  }

  private final Map<Row, Map<String, List<Double>>> rates = new LinkedHashMap<>();

  void add(Row workload, String peer, double rate) {
    rates
        .computeIfAbsent(workload, _ -> new HashMap<>())
        .computeIfAbsent(peer, _ -> new ArrayList<>())
        .add(rate);
  }

  /** Formats the medians, and then the ratios to each baseline that is one of the peers. */
  String report(List<String> peers, List<String> baselines) {
    StringBuilder report = new StringBuilder("\n").append(medians(peers));
    for (String baseline : baselines) {
      List<String> others = peers.stream().filter(peer -> !peer.equals(baseline)).toList();
      if (peers.contains(baseline) && !others.isEmpty()) {
        report.append('\n').append(ratios(others, baseline));
      }
    }
    return report.toString();
  }

  /** Formats the median, the minimum and the maximum of each peer. */
  private String medians(List<String> peers) {
    StringBuilder table = header("Median (range)", peers);
    rates.forEach(
        (workload, byPeer) ->
            table.append(
                row(
                    workload + ", " + workload.unit(),
                    peers,
                    p -> range(requireNonNull(byPeer.get(p))))));
    return table.toString();
  }

  /** Formats each peer's median divided by that of the baseline. */
  private String ratios(List<String> peers, String baseline) {
    StringBuilder table = header("Relative to " + baseline, peers);
    rates.forEach(
        (workload, byPeer) -> {
          double base = median(requireNonNull(byPeer.get(baseline)));
          Function<String, String> ratio =
              peer ->
                  base == 0
                      ? "-"
                      : String.format(
                          Locale.ROOT, "%.3f", median(requireNonNull(byPeer.get(peer))) / base);
          table.append(row(workload.toString(), peers, ratio));
        });
    return table.toString();
  }

  private static StringBuilder header(String title, List<String> peers) {
    return new StringBuilder(row(title, peers, peer -> peer)).append(row("-", peers, _ -> "-"));
  }

  private static String row(String title, List<String> peers, Function<String, String> cell) {
    return peers.stream()
        .map(cell)
        .collect(Collectors.joining(" | ", "| " + title + " | ", " |\n"));
  }

  private static String range(List<Double> values) {
    return String.format(
        Locale.ROOT,
        "%,.0f (%,.0f to %,.0f)",
        median(values),
        Collections.min(values),
        Collections.max(values));
  }

  private static double median(List<Double> values) {
    List<Double> sorted = values.stream().sorted().toList();
    return (sorted.get((sorted.size() - 1) / 2) + sorted.get(sorted.size() / 2)) / 2;
  }
}
