package io.sandstore.health.internal;

import static io.sandstore.health.internal.Severity.CRITICAL;
import static io.sandstore.health.internal.Severity.WARNING;

import java.util.Locale;

/**
 * The kinds of health conditions, in the order in which they are shown. Scripts and alert rules
 * depend on the labels. Each needs a rule in {@code alerts.yml} and a row in {@code monitoring.md}.
 */
public enum Code {
  NO_PRIMARY(CRITICAL),
  DATA_LOST(CRITICAL),
  DATA_UNAVAILABLE(CRITICAL),
  HEAP_FULL(CRITICAL),
  BLOCK_INDEX_FULL(CRITICAL),
  DISK_FULL(CRITICAL),
  NODE_DEGRADED(CRITICAL),
  NODE_DOWN(WARNING),
  MEMBER_OUT(WARNING),
  DISK_FAILED(WARNING),
  NODE_NOT_READY(WARNING),
  MEMBER_LAGS(WARNING),
  REPLICAS_MISSING(WARNING),
  HEAP_FILLING(WARNING),
  BLOCK_INDEX_FILLING(WARNING),
  DISK_FILLING(WARNING),
  DRAIN_STALLED(WARNING),
  CORRUPTION_FOUND(WARNING),
  SCRUB_OVERDUE(WARNING),
  SCHEDULE_FAILING(WARNING),
  LEVEL_STUCK(WARNING),
  CERTIFICATE_EXPIRING(WARNING),
  INSECURE(WARNING);

  private final Severity severity;

  Code(Severity severity) {
    this.severity = severity;
  }

  public Severity severity() {
    return severity;
  }

  /** Returns the name in text, JSON and metrics. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
