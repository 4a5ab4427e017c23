package io.sandstore.experiment.internal.runner;

import io.sandstore.bench.BenchResult;
import io.sandstore.bench.MachineCeilings;
import java.util.ArrayList;
import java.util.List;

/** Collects the values of one peer in one round. Not thread-safe. */
public final class Run {

  /** The unit of a count of failed operations. */
  static final String ERRORS = "errors";

  private final int index;
  private final int round;
  private final String peer;
  final List<Result.Sample> samples = new ArrayList<>();

  Run(int index, int warmUpRounds, String peer) {
    this.index = index;
    this.round = index + 1 - warmUpRounds;
    this.peer = peer;
  }

  /** Returns the number of earlier rounds, including those of the warm-up. */
  public int index() {
    return index;
  }

  /** Returns the number of a measured round, from 1. */
  public int round() {
    return round;
  }

  public boolean isWarmUp() {
    return round < 1;
  }

  /** Prints a value and keeps it, unless it is not finite, like the rate of an empty period. */
  public void record(String metric, String unit, double value) {
    String when = isWarmUp() ? "warm-up " + (index + 1) : "round " + round;
    System.out.printf("%s: %s: %s: %s %s%n", when, peer, metric, Result.number(value), unit);
    if (Double.isFinite(value)) {
      samples.add(new Result.Sample(round, peer, metric, unit, value));
    }
  }

  /** Records the machine's own limits, which show how its speed drifts. */
  public void record(MachineCeilings machine) {
    record("machine: disk write", "MB/s", machine.diskMegabytes());
    record("machine: fsync", "/s", machine.forces());
    record("machine: loopback", "MB/s", machine.loopbackMegabytes());
  }

  /** Records the throughput of a phase, and its errors if it had any. */
  public void record(BenchResult phase) {
    String metric = phase.name() + " x" + phase.concurrency();
    boolean data = phase.bytes() > 0;
    record(metric, data ? "MB/s" : "/s", data ? phase.megabytes() : phase.rate());
    if (phase.errors() > 0) {
      record(metric, ERRORS, (double) phase.errors());
    }
  }
}
