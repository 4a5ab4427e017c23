package io.sandstore.cli.internal.top;

import java.util.Locale;

/** Formats the numbers of both views. */
final class Figures {

  private Figures() {}

  static String rate(long count, long nanos) {
    double rate = count * 1e9 / nanos;
    return String.format(Locale.ROOT, rate > 0 && rate < 10 ? "%.1f" : "%.0f", rate);
  }

  static String millis(double nanos) {
    return String.format(Locale.ROOT, nanos < 1e7 ? "%.2f" : "%.0f", nanos / 1e6);
  }

  static String percent(double share) {
    return Math.round(100 * share) + "%";
  }
}
