package io.sandstore.bench.internal.load;

import io.sandstore.bench.BenchResult;
import io.sandstore.host.Stage;
import java.util.Objects;

/**
 * The measurements of one phase, as stored with an experiment. Latencies are in milliseconds.
 *
 * @param operations all that completed, including those outside the timed interval
 * @param userBytes of these operations
 * @param writtenBytes to the device, by all nodes together
 * @param readBytes from the device; 0 in results of 0.4.0 and earlier
 * @param processorMicros CPU time of all nodes per operation
 * @param stolenPercent CPU steal of the nodes' machine
 * @param usage unknown in results of 0.4.0 and earlier
 * @param stages unknown in results of 0.5.0 and earlier, and for nodes of those releases
 */
public record PhaseResult(
    String name,
    int concurrency,
    double rate,
    double megabytes,
    double p50,
    double p95,
    double p99,
    double p999,
    long errors,
    long operations,
    long userBytes,
    long writtenBytes,
    long readBytes,
    long flushes,
    double processorMicros,
    double stolenPercent,
    Usage usage,
    Stages stages) {

  static final String COLD = "cold-";

  public PhaseResult {
    usage = Objects.requireNonNullElse(usage, Usage.UNKNOWN);
    stages = Objects.requireNonNullElse(stages, Stages.UNKNOWN);
  }

  /**
   * @param spent the counters' increase during {@code operations}
   */
  static PhaseResult of(
      String name,
      BenchResult timed,
      long operations,
      long bytes,
      Counters spent,
      Usage usage,
      Stages stages) {
    long divisor = Math.max(1, operations);
    return new PhaseResult(
        name + " x" + timed.concurrency(),
        timed.concurrency(),
        timed.rate(),
        timed.megabytes(),
        timed.p50(),
        timed.p95(),
        timed.p99(),
        timed.p999(),
        timed.errors(),
        divisor,
        bytes,
        spent.get("written-bytes"),
        spent.get("read-bytes"),
        spent.get("flushes"),
        1e3 * spent.get("node-cpu-millis") / divisor,
        100.0 * spent.get("cpu-steal") / Math.max(1, spent.get("cpu-all")),
        usage,
        stages);
  }

  /** Returns the mean latency that follows from the rate, or 0 if the stages are unknown. */
  public double meanMillis() {
    return stages.known() && rate > 0 ? 1e3 * concurrency / rate : 0;
  }

  /**
   * Returns a stage's part of {@link #meanMillis}. The stages also cover the untimed start of the
   * phase, in which a stream only fills its buffers, so they yield the shares but not the total.
   */
  public double millis(Stage stage) {
    return stages.known() ? meanMillis() * stages.part(stage) / stages.latency() : 0;
  }

  /** Returns the bytes written to the device per file byte, including all replicas. */
  public double amplification() {
    return userBytes == 0 ? 0 : (double) writtenBytes / userBytes;
  }

  /** Returns the bytes read from the device per file byte. */
  public double readAmplification() {
    return userBytes == 0 ? 0 : (double) readBytes / userBytes;
  }

  /** Returns true if all bytes of this phase should have come from the device. */
  public boolean expectsDeviceReads() {
    return name.startsWith(COLD);
  }
}
