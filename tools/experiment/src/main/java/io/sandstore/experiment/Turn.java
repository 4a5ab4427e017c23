package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * One pair's turn in one round, as it is kept.
 *
 * @param problem why there are no figures, or not all; empty: there are
 * @param skipped true if it was not even tried
 * @param startMillis from no process to three nodes that serve
 * @param facts what was found out about the substrate
 * @param workloads none in a run of phases, or of an older release
 * @param version its label; empty unless the experiment compares versions
 */
record Turn(
    int round,
    String profile,
    String substrate,
    String problem,
    boolean skipped,
    long startMillis,
    List<PhaseResult> phases,
    List<Control> controls,
    Outage outage,
    Map<String, String> facts,
    List<WorkloadResult> workloads,
    String version,
    Conditions conditions) {

  Turn {
    workloads = Objects.requireNonNullElse(workloads, List.of());
    version = Objects.requireNonNullElse(version, "");
    conditions = Objects.requireNonNullElse(conditions, Conditions.UNKNOWN);
  }

  /** Creates a run that {@link #under} completes. */
  Turn(
      int round,
      String profile,
      String substrate,
      String problem,
      boolean skipped,
      long startMillis,
      List<PhaseResult> phases,
      List<Control> controls,
      Outage outage,
      Map<String, String> facts,
      List<WorkloadResult> workloads) {
    this(
        round,
        profile,
        substrate,
        problem,
        skipped,
        startMillis,
        phases,
        controls,
        outage,
        facts,
        workloads,
        "",
        Conditions.UNKNOWN);
  }

  /** Returns this run with its version's label and its conditions. */
  Turn under(String label, Conditions measured) {
    return new Turn(
        round,
        profile,
        substrate,
        problem,
        skipped,
        startMillis,
        phases,
        controls,
        outage,
        facts,
        workloads,
        label,
        measured);
  }

  /** Returns true if other programs took so much CPU time that the run supports no claim. */
  boolean wasDisturbed() {
    return conditions.othersPercent() > Conditions.OTHERS_PERCENT_MAX;
  }

  Pair side() {
    return new Pair(profile, substrate, version);
  }

  /** What the substrate does by itself, by fio. */
  record Control(String name, double rate, double megabytes, double p50, double p99) {}

  /**
   * Writes while the primary was killed.
   *
   * @param perTenth acknowledged in each 100 ms, from two seconds before the kill on
   */
  record Outage(long millis, List<Integer> perTenth) {
    static final Outage NONE = new Outage(-1, List.of());
  }

  String pair() {
    return side().toString();
  }

  static Turn without(int round, Pair pair, String problem, boolean skipped) {
    return new Turn(
        round,
        pair.profile(),
        pair.substrate(),
        problem,
        skipped,
        -1,
        List.of(),
        List.of(),
        Outage.NONE,
        Map.of(),
        List.of(),
        pair.version(),
        Conditions.UNKNOWN);
  }

  /**
   * One side of an experiment.
   *
   * @param version its label; empty unless the experiment compares versions
   */
  record Pair(String profile, String substrate, String version) {

    Pair {
      version = Objects.requireNonNullElse(version, "");
    }

    Pair(String profile, String substrate) {
      this(profile, substrate, "");
    }

    @Override
    public String toString() {
      return profile + " on " + substrate + (version.isEmpty() ? "" : " at " + version);
    }
  }
}
