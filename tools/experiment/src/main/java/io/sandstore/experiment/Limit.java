package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Usage;

/** The resource that limited a phase. docs/reference/experiments.md lists the thresholds. */
enum Limit {
  DISK("disk"),
  CPU("CPU"),
  NETWORK("network"),
  UNKNOWN("unknown");

  private static final double CPU_SATURATED = 0.85;
  private static final double THROTTLED = 0.25;
  private static final double DISK_BUSY = 0.7;
  private static final double LINK_SATURATED = 0.7;
  private static final double ROUND_TRIP_DOMINATES = 0.5;

  /**
   * An operation can take more round trips than are counted, so from this share on they may
   * dominate.
   */
  private static final double ROUND_TRIP_MATTERS = 0.15;

  /** An operation that is clearly faster than a round trip was served by the client's cache. */
  private static final double CACHED = 1.5;

  private final String word;

  Limit(String word) {
    this.word = word;
  }

  static Limit of(Usage usage) {
    if (Math.max(usage.cpu(), usage.loadCpu()) >= CPU_SATURATED || usage.throttled() >= THROTTLED) {
      return CPU;
    }
    if (usage.roundTrip() > CACHED) {
      return UNKNOWN;
    }
    if (usage.bandwidth() >= LINK_SATURATED || usage.roundTrip() >= ROUND_TRIP_DOMINATES) {
      return NETWORK;
    }
    boolean diskLeads = usage.disk() >= DISK_BUSY && usage.disk() > usage.cpu();
    return diskLeads && usage.roundTrip() < ROUND_TRIP_MATTERS ? DISK : UNKNOWN;
  }

  @Override
  public String toString() {
    return word;
  }
}
