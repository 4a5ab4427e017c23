package io.sandstore.bench.internal.load;

import io.sandstore.bench.StageTimes;
import io.sandstore.host.Stage;
import java.util.EnumMap;
import java.util.Map;

/**
 * Where the time of a phase's mean operation went, in milliseconds.
 *
 * <p>Two stages are differences. {@code CLIENT} is the latency minus the time for which the calling
 * thread waited, and {@code NETWORK} is the round trips minus the time in the nodes. So the stages
 * add up to the latency if an operation waits for exactly its own requests, one at a time.
 *
 * @param latency the mean; 0 if unknown
 * @param requests per operation
 * @param measured the total of each stage divided by the number of operations
 */
public record Stages(double latency, double requests, Map<Stage, Double> measured) {

  public static final Stages UNKNOWN = new Stages(0, 0, Map.of());

  /**
   * @param client the increase of the load generator's sums
   * @param nodes the increase of the nodes' sums in the same time
   */
  static Stages of(StageMeter.Sums client, StageTimes.Spent nodes) {
    if (client.operations() == 0) {
      return UNKNOWN;
    }
    double divisor = 1e6 * client.operations();
    Map<Stage, Double> millis = new EnumMap<>(Stage.class);
    millis.put(Stage.CLIENT, Math.max(0, client.latency() - client.waited()) / divisor);
    millis.put(Stage.NETWORK, Math.max(0, client.roundTrips() - nodes.totalNanos()) / divisor);
    Stage.IN_NODES.forEach(stage -> millis.put(stage, nodes.nanos(stage) / divisor));
    return new Stages(
        client.latency() / divisor, (double) client.requests() / client.operations(), millis);
  }

  public boolean known() {
    return latency > 0;
  }

  public double measured(Stage stage) {
    return measured.getOrDefault(stage, 0.0);
  }

  /**
   * Returns the sum of the measured stages relative to the latency. It is above 1 if an operation's
   * requests overlap, and below 1 if operations share a request.
   */
  public double coverage() {
    return known() ? sum() / latency : 0;
  }

  /** Returns a stage's part of the latency. The wait is divided as the requests' time is. */
  public double part(Stage stage) {
    double client = measured(Stage.CLIENT);
    double outside = sum() - client;
    if (outside <= 0) {
      return stage == Stage.CLIENT ? latency : 0;
    }
    return stage == Stage.CLIENT ? client : measured(stage) * (latency - client) / outside;
  }

  private double sum() {
    return measured.values().stream().mapToDouble(Double::doubleValue).sum();
  }
}
