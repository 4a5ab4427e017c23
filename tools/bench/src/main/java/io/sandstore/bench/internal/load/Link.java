package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * The network between a load generator and the nodes.
 *
 * @param roundTripMillis the median of pings, one at a time
 * @param megabytes per second of reads from the nodes' page cache; 0 if a busy thread may have
 *     limited them instead of the link
 */
record Link(double roundTripMillis, double megabytes) {

  private static final Bench.Shape PINGS = new Bench.Shape(1, Duration.ofSeconds(1), 0);
  private static final Bench.Shape READS = new Bench.Shape(8, Duration.ofSeconds(2), 0);

  /** The share of one processor from which a thread may be saturated. */
  private static final double BUSY = 0.9;

  static Link measure(Bench bench, Shell machine, Placement placement)
      throws IOException, InterruptedException {
    List<Counters> underLoad = new ArrayList<>();
    BenchResult reads =
        bench.run(Bench.Phase.READ, READS, () -> underLoad.add(Counters.read(machine, placement)));
    Counters spent = underLoad.getLast().since(underLoad.getFirst());
    return of(bench.run(Bench.Phase.PING, PINGS).p50(), reads.megabytes(), spent);
  }

  /**
   * @param spent the counters' increase during the reads
   */
  static Link of(double roundTripMillis, double megabytes, Counters spent) {
    long cpuMillis = Math.max(spent.get("node-cpu-millis"), spent.get("load-cpu-millis"));
    return new Link(roundTripMillis, cpuMillis < BUSY * spent.get("millis") ? megabytes : 0);
  }

  /** Returns how many round trips in series an operation takes at least. */
  private static int roundTrips(Bench.Phase phase) {
    return phase == Bench.Phase.SMALL_FILE || phase == Bench.Phase.WRITE ? 2 : 1;
  }

  /** Adds the link's shares of a phase to its usage. */
  Usage addTo(Usage usage, BenchResult result) {
    double latencyMillis = 1e3 * result.concurrency() / result.rate();
    double waitMillis = roundTrips(result.phase()) * roundTripMillis;
    return usage.withLink(
        Load.isStream(result.phase()) ? Usage.UNMEASURED : waitMillis / latencyMillis,
        megabytes > 0 ? result.megabytes() / megabytes : Usage.UNMEASURED);
  }
}
