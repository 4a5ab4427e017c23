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

  private List<Turn> of(Turn.Pair pair) {
    return turns.stream()
        .filter(turn -> turn.profile().equals(pair.profile()))
        .filter(turn -> turn.substrate().equals(pair.substrate()))
        .toList();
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
   * Rates of one pair as shares of another's, round by round: what drifts between rounds is in
   * neither.
   */
  Range ratio(Turn.Pair one, Turn.Pair other, String phase) {
    List<Double> ratios = new ArrayList<>();
    for (Turn turn : of(one)) {
      for (Turn against : of(other)) {
        if (turn.round() == against.round()) {
          Double above = rates(turn).get(phase);
          Double below = rates(against).get(phase);
          if (above != null && below != null && below > 0) {
            ratios.add(above / below);
          }
        }
      }
    }
    return Range.of(ratios);
  }

  /** Turns in which somebody else had the machine. */
  List<Turn> disturbed() {
    return turns.stream()
        .filter(
            turn ->
                turn.phases().stream().anyMatch(phase -> phase.stolenPercent() > MUCH_STOLEN)
                    || turn.workloads().stream()
                        .anyMatch(result -> result.stolenPercent() > MUCH_STOLEN))
        .toList();
  }
}
