package io.sandstore.health.internal;

import java.util.Locale;

/** The severity of a condition, or of the worst one. In ascending order. */
public enum Severity {
  /** There is no condition. */
  OK(0),
  /** The cluster works, but needs attention. */
  WARNING(1),
  /** The cluster cannot read, write or replicate some data. */
  CRITICAL(2);

  private final int number;

  Severity(int number) {
    this.number = number;
  }

  /** Returns the value in metrics. */
  public int number() {
    return number;
  }

  /** Returns the name in text, JSON and metrics. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
