package io.sandstore.experiment;

import java.util.ArrayList;
import java.util.List;

/** Compares the sides of an experiment, and decides whether it needs another round. */
record Comparisons(Results results) {

  /** Two sides that differ in one respect. */
  record Match(Turn.Pair one, Turn.Pair other) {}

  List<Match> matches() {
    List<Turn.Pair> sides = results.measured();
    List<Match> matches = new ArrayList<>();
    for (int i = 0; i < sides.size(); i++) {
      for (int j = 0; j < i; j++) {
        if (Sides.isComparable(results.plan(), sides.get(i), sides.get(j))) {
          matches.add(new Match(sides.get(i), sides.get(j)));
        }
      }
    }
    return matches;
  }

  /**
   * Returns the rows that have enough rounds. The error rate is divided among all rows and all
   * rounds after which the experiment may stop (Bonferroni), so earlier rounds yield none.
   */
  List<Comparison> all() {
    Plan plan = results.plan();
    List<Match> matches = matches();
    List<String> operations = results.operations();
    int looks = plan.maxRounds() - plan.rounds() + 1;
    int intervals = matches.size() * operations.size() * looks;
    List<Comparison> all = new ArrayList<>();
    for (Match match : matches) {
      if (Math.min(results.lastRound(match.one), results.lastRound(match.other)) < plan.rounds()) {
        continue;
      }
      for (String operation : operations) {
        List<Double> ratios = results.ratios(match.one, match.other, operation);
        if (ratios.size() >= Comparison.FEWEST_ROUNDS) {
          all.add(Comparison.of(match.one, match.other, operation, ratios, intervals));
        }
      }
    }
    return all;
  }

  /** Returns true if the experiment should run this round, given the results of earlier ones. */
  boolean needs(int round) {
    if (round <= results.plan().rounds()) {
      return true;
    }
    if (round > results.plan().maxRounds()) {
      return false;
    }
    if (round <= results.lastRound()) {
      return true; // A resume completes a round that has started.
    }
    List<Comparison> decided =
        all().stream().filter(row -> row.verdict() != Comparison.Verdict.UNDECIDED).toList();
    // A row that gained nothing in two rounds has a failing side or a busy machine.
    Results recent =
        new Results(
            results.plan(),
            results.turns().stream().filter(turn -> turn.round() >= round - 2).toList());
    for (Match match : matches()) {
      for (String operation : results.operations()) {
        if (!recent.ratios(match.one, match.other, operation).isEmpty()
            && decided.stream().noneMatch(row -> isOf(row, match, operation))) {
          return true;
        }
      }
    }
    return false;
  }

  private static boolean isOf(Comparison row, Match match, String operation) {
    return match.equals(new Match(row.one(), row.other())) && row.operation().equals(operation);
  }
}
