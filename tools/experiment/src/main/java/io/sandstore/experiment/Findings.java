package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.experiment.internal.runner.Range;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * What an experiment shows, in sentences. A difference is claimed only if the same side is more
 * than 5% faster in every round.
 */
final class Findings {

  /**
   * Every round must exceed this ratio. Agreement on the direction is not enough: equal subjects
   * agree in one of four experiments with three rounds.
   */
  private static final double SMALLEST_RATIO = 1.05;

  private static final int FEWEST_ROUNDS = 3;

  /** The share of a cold read's bytes that the device must have delivered. */
  private static final double FROM_DEVICE = 0.9;

  private final Results results;
  private final List<String> sentences = new ArrayList<>();

  private Findings(Results results) {
    this.results = results;
  }

  static List<String> of(Results results) {
    Findings findings = new Findings(results);
    findings.compare();
    findings.warnOfCachedReads();
    findings.warn();
    findings.warnOfWorkloads();
    return List.copyOf(findings.sentences);
  }

  private void compare() {
    List<Turn.Pair> pairs = results.measured();
    for (int i = 0; i < pairs.size(); i++) {
      for (int j = 0; j < i; j++) {
        Turn.Pair one = pairs.get(i);
        Turn.Pair other = pairs.get(j);
        if (isComparable(one, other)) {
          compare(one, other);
          if (!one.substrate().equals(other.substrate())) {
            warnUnlessDiskLimited(one, other);
          }
        }
      }
    }
  }

  /**
   * Returns true if exactly one of profile, swept value and substrate differs. Swept values are
   * compared only with the first.
   */
  private boolean isComparable(Turn.Pair one, Turn.Pair other) {
    Sweep sweep = results.plan().sweep();
    boolean sameBase = sweep.base(one.profile()).equals(sweep.base(other.profile()));
    boolean sameSubstrate = one.substrate().equals(other.substrate());
    String value = sweep.value(other.profile());
    return sweep.value(one.profile()).equals(value)
        ? sameBase != sameSubstrate
        : sameBase && sameSubstrate && value.equals(sweep.values().getFirst());
  }

  private void warnUnlessDiskLimited(Turn.Pair one, Turn.Pair other) {
    List<String> rows = new ArrayList<>();
    for (String operation : results.operations()) {
      Limit first = results.limit(one, operation);
      Limit second = results.limit(other, operation);
      if (!results.ratio(one, other, operation).isEmpty()
          && (first != Limit.DISK || second != Limit.DISK)) {
        rows.add(
            "%s (%s)".formatted(operation, first == second ? first : first + " and " + second));
      }
    }
    if (!rows.isEmpty()) {
      sentences.add(
          ("Warning: %s against %s was not shown to be limited by the disk in %s. "
                  + "These rows can hide a difference between the file systems.")
              .formatted(one, other, String.join(", ", rows)));
    }
  }

  private void warnOfCachedReads() {
    for (Turn turn : results.turns()) {
      for (PhaseResult phase : turn.phases()) {
        if (phase.expectsDeviceReads() && phase.readAmplification() < FROM_DEVICE) {
          sentences.add(
              ("Warning: round %d, %s: the device's counters show only %d %% of the bytes of %s, "
                      + "so it may have measured a cache.")
                  .formatted(
                      turn.round(),
                      turn.pair(),
                      Math.round(100 * phase.readAmplification()),
                      phase.name()));
        }
      }
    }
  }

  private void compare(Turn.Pair one, Turn.Pair other) {
    List<String> faster = new ArrayList<>();
    List<String> slower = new ArrayList<>();
    List<String> alike = new ArrayList<>();
    for (String phase : results.operations()) {
      Range ratio = results.ratio(one, other, phase);
      if (ratio.turns() < FEWEST_ROUNDS) {
        continue;
      }
      String times =
          String.format(
              Locale.ROOT,
              "%s %.2f times (%.2f to %.2f)",
              phase,
              ratio.median(),
              ratio.least(),
              ratio.greatest());
      if (ratio.least() > SMALLEST_RATIO) {
        faster.add(times);
      } else if (ratio.greatest() < 1 / SMALLEST_RATIO) {
        slower.add(times);
      } else {
        alike.add(phase);
      }
    }
    List<String> parts = new ArrayList<>();
    add(parts, "faster: ", faster);
    add(parts, "slower: ", slower);
    add(parts, "no difference beyond run-to-run variation: ", alike);
    if (!parts.isEmpty()) {
      sentences.add("%s against %s: %s.".formatted(one, other, String.join("; ", parts)));
    }
  }

  private static void add(List<String> parts, String what, List<String> phases) {
    if (!phases.isEmpty()) {
      parts.add(what + String.join(", ", phases));
    }
  }

  private void warnOfWorkloads() {
    Set<String> distinct = new LinkedHashSet<>();
    for (Turn turn : results.turns()) {
      for (WorkloadResult result : turn.workloads()) {
        String subject = "Workload %s, %s: ".formatted(result.workload(), turn.pair());
        if (!result.skipped().isEmpty() && !turn.skipped()) {
          distinct.add(subject + "skipped: " + result.skipped() + ".");
        }
        result.warnings().forEach(warning -> distinct.add(subject + warning + "."));
      }
    }
    sentences.addAll(distinct);
  }

  private void warn() {
    if (results.plan().rounds() < FEWEST_ROUNDS) {
      sentences.add(
          "Fewer than %d rounds: too few to establish differences.".formatted(FEWEST_ROUNDS));
    }
    int disturbed = results.disturbed().size();
    if (disturbed > 0) {
      sentences.add(
          String.format(
              Locale.ROOT,
              "In %d of %d runs CPU steal exceeded %.0f %%, so the results may not be "
                  + "reproducible.",
              disturbed,
              results.turns().size(),
              Results.MUCH_STOLEN));
    }
    for (Turn turn : results.turns()) {
      if (!turn.problem().isEmpty()) {
        sentences.add(
            "Round %d, %s: %s: %s."
                .formatted(
                    turn.round(),
                    turn.pair(),
                    turn.skipped() ? "skipped" : "failed",
                    turn.problem()));
      }
      for (PhaseResult phase : turn.phases()) {
        if (phase.errors() > 0) {
          sentences.add(
              "Round %d, %s: %d operations of %s failed and %d succeeded."
                  .formatted(
                      turn.round(), turn.pair(), phase.errors(), phase.name(), phase.operations()));
        }
      }
    }
  }
}
