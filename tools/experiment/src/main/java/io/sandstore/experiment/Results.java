package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Usage;
import io.sandstore.experiment.internal.runner.Range;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** The turns of an experiment, asked for figures. */
record Results(Plan plan, List<Turn> turns) {

  /** Above this share of stolen time a turn says more of the machine than of the store. */
  static final double MUCH_STOLEN = 5;

  /** Names of what was measured, in its order. */
  List<String> phases() {
    Set<String> names = new LinkedHashSet<>();
    turns.forEach(turn -> turn.phases().forEach(phase -> names.add(phase.name())));
    return List.copyOf(names);
  }

  /** Returns the runs of a side's figures: disturbed ones only if no other has any. */
  List<Turn> of(Turn.Pair pair) {
    List<Turn> undisturbed = undisturbed(pair);
    return undisturbed.stream().anyMatch(turn -> !rates(turn).isEmpty())
        ? undisturbed
        : turns.stream().filter(turn -> turn.side().equals(pair)).toList();
  }

  /** Pairs that have figures. */
  List<Turn.Pair> measured() {
    return plan.pairs().stream()
        .filter(pair -> of(pair).stream().anyMatch(turn -> !rates(turn).isEmpty()))
        .toList();
  }

  Range range(Turn.Pair pair, String phase, ToDoubleFunction<PhaseResult> figure) {
    List<Double> values = new ArrayList<>();
    for (Turn turn : of(pair)) {
      phase(turn, phase).ifPresent(p -> values.add(figure.applyAsDouble(p)));
    }
    return Range.of(values);
  }

  /** Returns the median of each share over the rounds. */
  Usage usage(Turn.Pair pair, String phase) {
    ToDoubleFunction<ToDoubleFunction<Usage>> median =
        share -> range(pair, phase, result -> share.applyAsDouble(result.usage())).median();
    return new Usage(
        median.applyAsDouble(Usage::disk),
        median.applyAsDouble(Usage::cpu),
        median.applyAsDouble(Usage::throttled),
        median.applyAsDouble(Usage::loadCpu),
        median.applyAsDouble(Usage::roundTrip),
        median.applyAsDouble(Usage::bandwidth));
  }

  /** Returns the limit of a phase. That of a workload's metric is unknown. */
  Limit limit(Turn.Pair pair, String operation) {
    return Limit.of(usage(pair, operation));
  }

  private static Optional<PhaseResult> phase(Turn turn, String name) {
    return turn.phases().stream().filter(phase -> phase.name().equals(name)).findFirst();
  }

  Range control(Turn.Pair pair, String name, ToDoubleFunction<Turn.Control> figure) {
    return Range.of(
        of(pair).stream()
            .flatMap(turn -> turn.controls().stream())
            .filter(control -> control.name().equals(name))
            .map(figure::applyAsDouble)
            .toList());
  }

  Range outage(Turn.Pair pair) {
    return Range.of(
        of(pair).stream()
            .filter(turn -> turn.outage().millis() >= 0)
            .map(turn -> (double) turn.outage().millis())
            .toList());
  }

  Range start(Turn.Pair pair) {
    return Range.of(
        of(pair).stream()
            .filter(turn -> turn.startMillis() >= 0)
            .map(turn -> (double) turn.startMillis())
            .toList());
  }

  /** Acknowledged writes around the kill, in the last turn that has any. */
  List<Integer> timeline(Turn.Pair pair) {
    return of(pair).stream()
        .map(turn -> turn.outage().perTenth())
        .filter(tenths -> !tenths.isEmpty())
        .reduce((first, last) -> last)
        .orElse(List.of());
  }

  /** Returns the throughput of each phase and each headline metric, by name. */
  private static Map<String, Double> rates(Turn turn) {
    Map<String, Double> rates = new LinkedHashMap<>();
    turn.phases().forEach(phase -> rates.putIfAbsent(phase.name(), rate(phase)));
    turn.workloads()
        .forEach(
            result ->
                result.headlines().forEach((name, metric) -> rates.put(name, metric.value())));
    return rates;
  }

  /** Returns the names of all phases and headline metrics. */
  List<String> operations() {
    return turns.stream().flatMap(turn -> rates(turn).keySet().stream()).distinct().toList();
  }

  Range throughput(Turn.Pair pair, String operation) {
    return Range.of(
        of(pair).stream().flatMap(turn -> Stream.ofNullable(rates(turn).get(operation))).toList());
  }

  /** Returns the labels of a workload's metrics. */
  List<String> labels(String workload) {
    return metrics(turns, workload).map(WorkloadResult.Metric::label).distinct().toList();
  }

  Range metric(Turn.Pair pair, String workload, String label) {
    return Range.of(
        metrics(of(pair), workload)
            .filter(metric -> metric.label().equals(label))
            .map(WorkloadResult.Metric::value)
            .toList());
  }

  private static Stream<WorkloadResult.Metric> metrics(List<Turn> turns, String workload) {
    return turns.stream()
        .flatMap(turn -> turn.workloads().stream())
        .filter(result -> result.workload().equals(workload))
        .flatMap(result -> result.metrics().stream());
  }

  /** MB/s where bytes moved, else operations a second. */
  static double rate(PhaseResult phase) {
    return phase.userBytes() > 0 ? phase.megabytes() : phase.rate();
  }

  String unit(String operation) {
    return turns.stream()
        .flatMap(turn -> turn.workloads().stream())
        .flatMap(result -> Stream.ofNullable(result.headlines().get(operation)))
        .map(WorkloadResult.Metric::unit)
        .findFirst()
        .orElseGet(() -> phaseUnit(operation));
  }

  private String phaseUnit(String phase) {
    return turns.stream()
            .flatMap(turn -> phase(turn, phase).stream())
            .anyMatch(p -> p.userBytes() > 0)
        ? "MB/s"
        : "/s";
  }

  /**
   * Returns the rate of one side divided by that of another, for each round in which neither was
   * disturbed. Drift between rounds cancels out.
   */
  List<Double> ratios(Turn.Pair one, Turn.Pair other, String operation) {
    List<Double> ratios = new ArrayList<>();
    List<Turn> others = undisturbed(other);
    for (Turn turn : undisturbed(one)) {
      for (Turn against : others) {
        if (turn.round() == against.round()) {
          double above = rates(turn).getOrDefault(operation, 0.0);
          double below = rates(against).getOrDefault(operation, 0.0);
          if (above > 0 && below > 0) {
            ratios.add(above / below);
          }
        }
      }
    }
    return ratios;
  }

  /** Returns the runs of a side that can support a claim. */
  List<Turn> undisturbed(Turn.Pair pair) {
    return turns.stream().filter(turn -> turn.side().equals(pair) && !turn.wasDisturbed()).toList();
  }

  List<Comparison> comparisons() {
    return new Comparisons(this).all();
  }

  /** Returns the last round that has a stored run, or 0. */
  int lastRound() {
    return turns.stream().mapToInt(Turn::round).max().orElse(0);
  }

  int lastRound(Turn.Pair pair) {
    return turns.stream()
        .filter(turn -> turn.side().equals(pair))
        .mapToInt(Turn::round)
        .max()
        .orElse(0);
  }

  /** Returns the runs with a phase in which the hypervisor took the processors away. */
  List<Turn> withSteal() {
    return turns.stream()
        .filter(
            turn ->
                turn.phases().stream().anyMatch(phase -> phase.stolenPercent() > MUCH_STOLEN)
                    || turn.workloads().stream()
                        .anyMatch(result -> result.stolenPercent() > MUCH_STOLEN))
        .toList();
  }
}
