package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import java.io.IOException;
import java.time.Duration;

/**
 * The network between a load generator and the nodes.
 *
 * @param roundTripMillis the median of pings, one at a time
 * @param megabytes per second of reads from the nodes' page cache
 */
record Link(double roundTripMillis, double megabytes) {

  private static final Bench.Shape PINGS = new Bench.Shape(1, Duration.ofSeconds(1), 0);
  private static final Bench.Shape READS = new Bench.Shape(8, Duration.ofSeconds(2), 0);

  static Link measure(Bench bench) throws IOException, InterruptedException {
    double megabytes = bench.run(Bench.Phase.READ, READS).megabytes();
    return new Link(bench.run(Bench.Phase.PING, PINGS).p50(), megabytes);
  }

  /** Adds the link's shares of a phase to its usage. */
  Usage addTo(Usage usage, BenchResult result) {
    double perWorkerAndMilli = result.rate() / result.concurrency() / 1e3;
    return usage.withLink(
        Load.isStream(result.phase()) ? Usage.UNMEASURED : roundTripMillis * perWorkerAndMilli,
        megabytes > 0 ? result.megabytes() / megabytes : Usage.UNMEASURED);
  }
}
