package io.sandstore.bench.internal.load;

import java.util.List;

/**
 * How much of each resource a phase used. Each value is a fraction, or {@link #UNMEASURED}.
 *
 * @param disk of the time in which the device had a request in flight
 * @param cpu of all processors of the nodes' machine, including steal and other programs
 * @param throttled of the scheduler periods in which a node reached its container's CPU limit, for
 *     the node with the most
 * @param loadCpu of the load generator's processors that it used
 * @param roundTrip an operation's round trips on the idle link divided by the mean latency;
 *     unmeasured for streams, which have many requests in flight, and without a link
 * @param bandwidth of the link's measured throughput, if that is known
 */
public record Usage(
    double disk, double cpu, double throttled, double loadCpu, double roundTrip, double bandwidth) {

  public static final double UNMEASURED = -1;

  public static final Usage UNKNOWN =
      new Usage(UNMEASURED, UNMEASURED, UNMEASURED, UNMEASURED, UNMEASURED, UNMEASURED);

  /** The default period of a container's CPU limit. */
  private static final int PERIOD_MILLIS = 100;

  /** Computes the shares from the counters' increase, without those of a link. */
  static Usage of(Counters spent) {
    long millis = spent.get("millis");
    if (millis <= 0) {
      return UNKNOWN;
    }
    // Many kernels count a whole tick as busy for a short request. The sum of all requests'
    // times is exact, and the device cannot have been busy for longer.
    long busyMillis = Math.min(spent.get("busy-millis"), spent.get("request-millis"));
    long throttled =
        spent.values().entrySet().stream()
            .filter(counter -> counter.getKey().startsWith("throttled-"))
            .mapToLong(counter -> counter.getValue())
            .max()
            .orElse(0);
    return new Usage(
        spent.values().containsKey("busy-millis") ? share(busyMillis, millis) : UNMEASURED,
        share(spent.get("cpu-all") - spent.get("cpu-idle"), spent.get("cpu-all")),
        share(throttled * PERIOD_MILLIS, millis),
        share(spent.get("load-cpu-millis"), millis * Runtime.getRuntime().availableProcessors()),
        UNMEASURED,
        UNMEASURED);
  }

  private static double share(long part, long whole) {
    return whole <= 0 ? UNMEASURED : Math.clamp((double) part / whole, 0, 1);
  }

  Usage withLink(double roundTripShare, double bandwidthShare) {
    return new Usage(disk, cpu, throttled, loadCpu, roundTripShare, bandwidthShare);
  }

  /** Returns the values in the order of their declaration. */
  public List<Double> shares() {
    return List.of(disk, cpu, throttled, loadCpu, roundTrip, bandwidth);
  }
}
