package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.bench.internal.load.Usage;
import io.sandstore.experiment.internal.runner.Range;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Simulates whole experiments, with their decisions to add rounds, on a machine that drifts. */
class ComparisonsTest {

  private static final int REPORTS = Integer.getInteger("experiment.reports", 200);
  private static final int MAX_ROUNDS = 12;

  private final Random random = new Random(1);

  /** The distributions of a run's rate around 1. */
  enum Noise {
    LOW(random -> Math.exp(0.02 * random.nextGaussian())),
    NORMAL(random -> 1 + 0.1 * random.nextGaussian()),
    /** One run in ten has half the rate. */
    STALLS(random -> (1 + 0.05 * random.nextGaussian()) * (random.nextInt(10) == 0 ? 0.5 : 1));

    @SuppressWarnings("ImmutableEnumChecker") // The functions have no state.
    private final ToDoubleFunction<Random> draw;

    Noise(ToDoubleFunction<Random> draw) {
      this.draw = draw;
    }
  }

  private static Plan plan(int sides, int rounds) {
    List<Turn.Pair> pairs =
        IntStream.range(0, sides).mapToObj(i -> new Turn.Pair("p" + i, "ext4")).toList();
    return new Plan(
        "1",
        "",
        pairs,
        List.of(),
        rounds,
        List.of(),
        List.of(8),
        1,
        0,
        4,
        0,
        false,
        Map.of(),
        WorkloadPlan.NONE,
        Sweep.NONE,
        false,
        false,
        "",
        MAX_ROUNDS,
        List.of(),
        false);
  }

  /** The first side's rates are {@code 1 / factor} of the others'. */
  private Results conduct(Plan plan, int rows, Noise noise, double factor) {
    Results results = new Results(plan, new ArrayList<>());
    for (int round = 1; new Comparisons(results).needs(round); round++) {
      double drift = 1000 * Math.exp(0.3 * random.nextGaussian());
      for (Turn.Pair side : plan.pairs()) {
        double mean = side.equals(plan.pairs().getFirst()) ? drift : drift * factor;
        List<PhaseResult> phases = new ArrayList<>();
        for (int row = 0; row < rows; row++) {
          phases.add(
              FindingsTest.phase(
                  "row" + row, mean * noise.draw.applyAsDouble(random), 0, 0, 0, Usage.UNKNOWN));
        }
        results
            .turns()
            .add(
                new Turn(
                    round,
                    side.profile(),
                    side.substrate(),
                    "",
                    false,
                    0,
                    phases,
                    List.of(),
                    Turn.Outage.NONE,
                    Map.of(),
                    List.of()));
      }
    }
    return results;
  }

  /** Returns the comparisons of the report after a round. */
  private static List<Comparison> until(Results results, int round) {
    List<Turn> turns = results.turns().stream().filter(turn -> turn.round() <= round).toList();
    return new Results(results.plan(), turns).comparisons();
  }

  private static boolean claims(Results results, int round) {
    return until(results, round).stream().anyMatch(Comparison::isDifferent);
  }

  @ParameterizedTest
  @CsvSource({"2,1,NORMAL", "2,11,NORMAL", "4,3,NORMAL", "2,5,STALLS", "2,5,LOW"})
  void atMostFivePercentOfExperimentsOnEqualSidesEverClaimADifference(
      int sides, int rows, Noise noise) {
    int wrong = 0;
    for (int i = 0; i < REPORTS; i++) {
      Results results = conduct(plan(sides, 3), rows, noise, 1);
      if (IntStream.rangeClosed(1, results.lastRound()).anyMatch(round -> claims(results, round))) {
        wrong++;
      }
    }
    System.out.printf(
        "%d sides, %d rows, %s: %d of %d claim a difference%n", sides, rows, noise, wrong, REPORTS);
    assertThat(wrong).isLessThanOrEqualTo(REPORTS / 20);
  }

  @ParameterizedTest
  @CsvSource({"1,NORMAL,1.3,7", "5,NORMAL,1.3,9", "5,NORMAL,0.7,7", "5,LOW,1.3,4"})
  void differenceOfThirtyPercentIsFoundInFewRounds(
      int rows, Noise noise, double factor, int medianRounds) {
    List<Double> firstClaims = new ArrayList<>();
    int found = 0;
    for (int i = 0; i < REPORTS; i++) {
      Results results = conduct(plan(2, 3), rows, noise, factor);
      Comparison row = results.comparisons().getFirst();
      found += row.isDifferent() && (row.ratio() > 1) == (factor > 1) ? 1 : 0;
      firstClaims.add(
          (double)
              IntStream.rangeClosed(1, MAX_ROUNDS)
                  .filter(round -> claimsFirstRow(results, round))
                  .findFirst()
                  .orElse(MAX_ROUNDS + 1));
    }
    double median = Range.of(firstClaims).median();
    System.out.printf(
        "%d rows, %s, %.1f times: found in %d of %d, after %.0f rounds%n",
        rows, noise, factor, found, REPORTS, median);
    assertThat(found).isGreaterThan(REPORTS * 8 / 10);
    assertThat(median).isLessThanOrEqualTo(medianRounds);
  }

  private static boolean claimsFirstRow(Results results, int round) {
    return until(results, round).stream().limit(1).anyMatch(Comparison::isDifferent);
  }

  @Test
  void singleSideAddsNoRounds() {
    assertThat(conduct(plan(1, 3), 5, Noise.NORMAL, 1).lastRound()).isEqualTo(3);
  }

  @Test
  void undecidedComparisonStopsAtTheLimit() {
    assertThat(conduct(plan(2, 3), 5, Noise.NORMAL, 1).lastRound()).isEqualTo(MAX_ROUNDS);
  }

  @Test
  void machineThatStaysBusyAddsNoRounds() {
    Plan plan = plan(2, 3);
    List<Turn> turns = new ArrayList<>();
    for (Turn.Pair side : plan.pairs()) {
      FindingsTest.three(side, 1, 2, 3)
          .forEach(turn -> turns.add(FindingsTest.withOtherLoad(turn, 50)));
    }
    assertThat(new Comparisons(new Results(plan, turns)).needs(4)).isFalse();
  }

  @Test
  void nothingIsClaimedBeforeThePlannedRounds() {
    Results results = conduct(plan(2, 5), 1, Noise.LOW, 10);
    assertThat(results.lastRound()).isEqualTo(5);
    assertThat(claims(results, 5)).isTrue();
    assertThat(claims(results, 4)).isFalse();
  }
}
