package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** States an experiment's results in sentences: first the comparisons, then the warnings. */
final class Findings {

  /** The share of a cold read's bytes that the device must have delivered. */
  private static final double FROM_DEVICE = 0.9;

  private final Results results;
  private final List<String> sentences = new ArrayList<>();

  private Findings(Results results) {
    this.results = results;
  }

  static List<String> of(Results results) {
    Findings findings = new Findings(results);
    List<Comparisons.Match> matches = new Comparisons(results).matches();
    List<Comparison> rows = results.comparisons();
    findings.compare(matches, rows);
    findings.warnOfOtherLoad();
    findings.explainUndecided(matches, rows);
    matches.stream()
        .filter(match -> !match.one().substrate().equals(match.other().substrate()))
        .forEach(match -> findings.warnUnlessDiskLimited(match.one(), match.other()));
    findings.warnOfCachedReads();
    findings.warn();
    findings.warnOfWorkloads();
    findings.describeOuterFileSystem();
    return List.copyOf(findings.sentences);
  }

  /** Adds a sentence for each match, starting with those that differ. */
  private void compare(List<Comparisons.Match> matches, List<Comparison> rows) {
    matches.stream()
        .map(
            match ->
                rows.stream()
                    .filter(
                        row -> row.one().equals(match.one()) && row.other().equals(match.other()))
                    .toList())
        .filter(own -> !own.isEmpty())
        .sorted(Comparator.comparing(own -> own.stream().noneMatch(Comparison::isDifferent)))
        .forEach(this::compare);
  }

  private void compare(List<Comparison> rows) {
    List<String> parts = new ArrayList<>();
    for (Comparison.Verdict verdict : Comparison.Verdict.values()) {
      List<String> texts =
          rows.stream().filter(row -> row.verdict() == verdict).map(Comparison::text).toList();
      if (!texts.isEmpty()) {
        parts.add(words(verdict) + ": " + String.join(", ", texts));
      }
    }
    Comparison first = rows.getFirst();
    StringBuilder text =
        new StringBuilder(
            "%s against %s: %s.".formatted(first.one(), first.other(), String.join("; ", parts)));
    for (Comparison row : rows) {
      StageFindings.cause(results, row)
          .ifPresent(cause -> text.append(" In %s, %s.".formatted(row.operation(), cause)));
    }
    sentences.add(text.toString());
  }

  private static String words(Comparison.Verdict verdict) {
    return switch (verdict) {
      case FASTER -> "faster";
      case SLOWER -> "slower";
      case EQUAL -> "equal within %d %%".formatted(Math.round(100 * (Comparison.MARGIN - 1)));
      case UNDECIDED -> "undecided";
    };
  }

  private void explainUndecided(List<Comparisons.Match> matches, List<Comparison> rows) {
    Plan plan = results.plan();
    if (matches.isEmpty()) {
      return;
    }
    if (rows.isEmpty()) {
      sentences.add(
          "Fewer than %d rounds without failures or other load: too few to establish differences."
              .formatted(Math.max(Comparison.FEWEST_ROUNDS, plan.rounds())));
      return;
    }
    boolean open = rows.stream().anyMatch(row -> row.verdict() == Comparison.Verdict.UNDECIDED);
    sentences.add(
        "After %d rounds, all intervals in brackets hold together with %d %% confidence.%s"
            .formatted(
                results.lastRound(),
                Math.round(100 * (1 - Comparison.ERROR_RATE)),
                open ? " An undecided row needs more rounds or a longer --duration." : ""));
  }

  private void warnOfOtherLoad() {
    List<Turn> disturbed = results.turns().stream().filter(Turn::wasDisturbed).toList();
    if (!disturbed.isEmpty()) {
      double most =
          disturbed.stream()
              .mapToDouble(turn -> turn.conditions().othersPercent())
              .max()
              .orElseThrow();
      sentences.add(
          ("Other programs took up to %d %% of the CPU in %d of %d runs. No comparison uses these runs, and the "
                  + "tables show them only for a side that has no others. Stop those programs, and repeat the runs with RESUME=%s.")
              .formatted(
                  Math.round(most), disturbed.size(), results.turns().size(), results.plan().id()));
    }
  }

  private void describeOuterFileSystem() {
    List<String> parts = new ArrayList<>();
    for (String substrate : results.turns().stream().map(Turn::substrate).distinct().toList()) {
      Conditions.Writes image = Conditions.Writes.NONE;
      Conditions.Writes drive = Conditions.Writes.NONE;
      for (Turn turn : results.turns()) {
        if (turn.substrate().equals(substrate)) {
          image = image.plus(turn.conditions().image());
          drive = drive.plus(turn.conditions().drive());
        }
      }
      if (image.bytes() > 0 && image.flushes() > 0) {
        parts.add(
            String.format(
                Locale.ROOT,
                "%.2f times the bytes and %.2f times the flushes that %s issued",
                (double) drive.bytes() / image.bytes(),
                (double) drive.flushes() / image.flushes(),
                substrate));
      }
    }
    if (!parts.isEmpty()) {
      sentences.add(
          ("With the outer file system, which holds the disk image, and any other writers, the drive received %s. "
                  + "--device measures without an image.")
              .formatted(String.join(", and ", parts)));
    }
  }

  private void warnUnlessDiskLimited(Turn.Pair one, Turn.Pair other) {
    List<String> rows = new ArrayList<>();
    for (String operation : results.operations()) {
      Limit first = results.limit(one, operation);
      Limit second = results.limit(other, operation);
      if (!results.ratios(one, other, operation).isEmpty()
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
    int disturbed = results.withSteal().size();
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
