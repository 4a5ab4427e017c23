package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.host.Stage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/** Averages a row's stages over the rounds, and names those in which two sides differ. */
final class StageFindings {

  /** Stages are named until they account for this share of a difference. */
  private static final double EXPLAINED = 0.6;

  /**
   * Beyond this deviation of the measured sum, an operation is not a series of its own requests.
   */
  private static final double TOLERANCE = 0.15;

  /** The rounds of one side and operation. Means are used because medians would not add up. */
  record Bar(List<PhaseResult> rounds) {

    double latency() {
      return mean(PhaseResult::meanMillis);
    }

    double millis(Stage stage) {
      return mean(round -> round.millis(stage));
    }

    /** Returns true if requests overlap or are shared, so that the stages are only proportions. */
    boolean isScaled() {
      return Math.abs(mean(round -> round.stages().coverage()) - 1) > TOLERANCE;
    }

    private double mean(ToDoubleFunction<PhaseResult> figure) {
      return rounds.stream().mapToDouble(figure).average().orElseThrow();
    }
  }

  private StageFindings() {}

  /** Returns nothing for a workload, or for a version that reports no stages. */
  static Optional<Bar> bar(Results results, Turn.Pair side, String operation) {
    List<PhaseResult> rounds =
        results.of(side).stream()
            .flatMap(turn -> turn.phases().stream())
            .filter(phase -> phase.name().equals(operation))
            .filter(phase -> phase.meanMillis() > 0)
            .toList();
    return rounds.isEmpty() ? Optional.empty() : Optional.of(new Bar(rounds));
  }

  /** Returns the stages that account for a difference, if the latencies confirm its direction. */
  static Optional<String> cause(Results results, Comparison row) {
    Optional<Bar> one = bar(results, row.one(), row.operation());
    Optional<Bar> other = bar(results, row.other(), row.operation());
    if (!row.isDifferent() || one.isEmpty() || other.isEmpty()) {
      return Optional.empty();
    }
    double gap = one.get().latency() - other.get().latency();
    return gap * (1 - row.ratio()) > 0
        ? Optional.of(cause(one.get(), other.get(), gap))
        : Optional.empty();
  }

  static List<Stage> descending(ToDoubleFunction<Stage> figure) {
    return Arrays.stream(Stage.values())
        .sorted(Comparator.comparingDouble(figure).reversed())
        .toList();
  }

  private static String cause(Bar one, Bar other, double gap) {
    ToDoubleFunction<Stage> share = stage -> (one.millis(stage) - other.millis(stage)) / gap;
    List<String> parts = new ArrayList<>();
    double explained = 0;
    for (Stage stage : descending(share)) {
      if (explained < EXPLAINED) {
        explained += share.applyAsDouble(stage);
        parts.add(
            "%s (%s against %s ms)"
                .formatted(
                    stage.label(),
                    Report.number(one.millis(stage)),
                    Report.number(other.millis(stage))));
      }
    }
    return "%s of the difference is in %s"
        .formatted(
            explained >= 1 ? "all" : Math.round(100 * explained) + " %",
            String.join(" and ", parts));
  }
}
