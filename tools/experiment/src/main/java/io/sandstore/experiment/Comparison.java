package io.sandstore.experiment;

import java.util.List;
import java.util.Locale;
import org.hipparchus.distribution.continuous.TDistribution;
import org.hipparchus.stat.descriptive.StreamingStatistics;

/**
 * The throughput of one side relative to another in one operation, with a confidence interval:
 * Student's t interval of the logarithms of the rounds' ratios (decision 136).
 *
 * @param ratio the geometric mean of {@code one} divided by {@code other}
 * @param rounds in which both sides have an undisturbed run
 */
record Comparison(
    Turn.Pair one,
    Turn.Pair other,
    String operation,
    double ratio,
    double low,
    double high,
    int rounds) {

  static final int FEWEST_ROUNDS = 3;

  /** The probability that any interval of an experiment ever misses the true ratio. */
  static final double ERROR_RATE = 0.05;

  /** Sides are equal if the interval lies between this factor and its inverse. */
  static final double MARGIN = 1.1;

  /** Rates are counts, so a few rounds can agree exactly by chance. */
  private static final double SMALLEST_DEVIATION = 0.01;

  enum Verdict {
    FASTER,
    SLOWER,
    EQUAL,
    UNDECIDED
  }

  /**
   * @param ratios one for each round, at least two
   * @param intervals the number of intervals that share {@link #ERROR_RATE}
   */
  static Comparison of(
      Turn.Pair one, Turn.Pair other, String operation, List<Double> ratios, int intervals) {
    StreamingStatistics logs = new StreamingStatistics();
    ratios.forEach(ratio -> logs.addValue(Math.log(ratio)));
    int rounds = ratios.size();
    double quantile =
        new TDistribution(rounds - 1).inverseCumulativeProbability(1 - ERROR_RATE / intervals / 2);
    double deviation = Math.max(logs.getStandardDeviation(), SMALLEST_DEVIATION);
    double factor = Math.exp(quantile * deviation / Math.sqrt(rounds));
    double ratio = Math.exp(logs.getMean());
    return new Comparison(one, other, operation, ratio, ratio / factor, ratio * factor, rounds);
  }

  Verdict verdict() {
    if (low > 1) {
      return Verdict.FASTER;
    }
    if (high < 1) {
      return Verdict.SLOWER;
    }
    return low > 1 / MARGIN && high < MARGIN ? Verdict.EQUAL : Verdict.UNDECIDED;
  }

  boolean isDifferent() {
    return verdict() == Verdict.FASTER || verdict() == Verdict.SLOWER;
  }

  /** Returns the operation, the ratio and the interval. */
  String text() {
    return String.format(Locale.ROOT, "%s %.2f times (%.2f to %.2f)", operation, ratio, low, high);
  }
}
