package io.sandstore.experiment;

import io.sandstore.bench.internal.load.PhaseResult;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Performs the runs of a plan that have no result yet. It stores each result before it cleans up,
 * and repeats a run that an outage or other programs have affected. It adds rounds until the
 * comparisons are decided.
 */
final class Conductor {

  static final int ATTEMPTS = 3;

  private static final String OUTAGE = "this computer slept or lost the cluster";

  /** One attempt at a run. Closing it removes its nodes and substrate, and can be retried. */
  interface Attempt extends AutoCloseable {

    /** Returns the measurements, or the reason why there are none. */
    Turn measure() throws InterruptedException;

    @Override
    void close() throws IOException;
  }

  /** Creates attempts, without starting anything. */
  @FunctionalInterface
  interface Attempts {
    Attempt of(int round, Turn.Pair pair) throws IOException;

    /** Probes the services that an attempt needs besides the site. */
    default boolean canStart() {
      return true;
    }
  }

  private final Plan plan;
  private final Path directory;
  private final Attempts attempts;
  private final OutageWatch watch;
  private final Cleanup cleanup;

  /** Set if all attempts at the last run were disturbed, so that repeating is futile. */
  private boolean machineStaysBusy;

  Conductor(Plan plan, Path directory, Attempts attempts, OutageWatch watch, Cleanup cleanup) {
    this.plan = plan;
    this.directory = directory;
    this.attempts = attempts;
    this.watch = watch;
    this.cleanup = cleanup;
  }

  /**
   * @throws IOException if the site stays unreachable, or a run cannot be cleaned up
   */
  void run() throws IOException, InterruptedException {
    List<Runner.Slot<Turn.Pair>> slots = Runner.schedule(plan.maxRounds(), plan.pairs());
    String total = (plan.maxRounds() > plan.rounds() ? "at most " : "") + slots.size();
    for (int i = 0; i < slots.size(); i++) {
      int round = slots.get(i).index() + 1;
      Turn.Pair pair = slots.get(i).peer();
      if (i % plan.pairs().size() == 0
          && !new Comparisons(new Results(plan, Plan.turns(directory))).needs(round)) {
        return;
      }
      if (!Plan.isFinished(directory, round, pair)) {
        System.out.printf("run %d of %s: %s%n", i + 1, total, pair);
        run(round, pair);
      }
    }
  }

  private void run(int round, Turn.Pair pair) throws IOException, InterruptedException {
    for (int number = 1; number <= ATTEMPTS; number++) {
      watch.awaitSite();
      watch.await("Docker or the registry", attempts::canStart);
      long outages = watch.outages();
      Attempt attempt = attempts.of(round, pair);
      try {
        Turn turn = attempt.measure();
        if (cleanup.hasStarted()) {
          throw new IOException("interrupted");
        }
        // A load in a pod does not depend on this computer.
        if ((plan.loadInPod() && turn.problem().isEmpty()) || watch.outages() == outages) {
          if (!turn.wasDisturbed() || machineStaysBusy || number == ATTEMPTS) {
            machineStaysBusy = turn.wasDisturbed();
            store(turn);
            return;
          }
          System.out.println("  " + disturbance(turn) + "; repeating the run");
        } else if (number == ATTEMPTS) {
          store(Turn.without(round, pair, OUTAGE + " in all " + ATTEMPTS + " attempts", false));
        } else {
          System.out.println("  " + OUTAGE + "; repeating the run");
        }
      } finally {
        if (!cleanup.hasStarted()) {
          close(attempt);
        }
      }
    }
  }

  private void store(Turn turn) throws IOException {
    Plan.keep(directory, turn);
    Report.write(directory);
    System.out.println("  " + summary(turn));
    if (turn.wasDisturbed()) {
      System.out.println("  " + disturbance(turn) + ", so this run supports no claim");
    }
  }

  private static String disturbance(Turn turn) {
    return "other programs took %d %% of the CPU"
        .formatted(Math.round(turn.conditions().othersPercent()));
  }

  private void close(Attempt attempt) throws IOException, InterruptedException {
    for (int number = 1; ; number++) {
      watch.awaitSite();
      try {
        attempt.close();
        return;
      } catch (IOException e) {
        if (number == ATTEMPTS || cleanup.hasStarted()) {
          throw e;
        }
        System.out.println("  retrying the cleanup: " + ErrorText.of(e));
      }
    }
  }

  private static String summary(Turn turn) {
    if (!turn.problem().isEmpty()) {
      return (turn.skipped() ? "skipped: " : "FAILED: ") + turn.problem();
    }
    if (!turn.workloads().isEmpty()) {
      return String.join("\n  ", turn.workloads().stream().map(WorkloadResult::summary).toList());
    }
    return String.join(", ", turn.phases().stream().map(Conductor::summary).toList());
  }

  private static String summary(PhaseResult phase) {
    return "%s %s%s (limit: %s)"
        .formatted(
            phase.name(),
            Report.number(Results.rate(phase)),
            phase.userBytes() > 0 ? " MB/s" : "/s",
            Limit.of(phase.usage()));
  }
}
