package io.sandstore.bench.internal.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.Bench;
import io.sandstore.bench.BenchResult;
import java.util.Map;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;

class LinkTest {

  /** Takes 50 ms and 1 MB per operation. */
  private static BenchResult result(Bench.Phase phase) {
    return new BenchResult(
        phase, 1, 1, 1, 20, 20_000_000, 0, 50, 50, 50, 50, 50, OptionalDouble.empty(), "");
  }

  private static double bandwidth(long nodeMillis, long loadMillis) {
    var spent =
        Map.of("millis", 2000L, "node-cpu-millis", nodeMillis, "load-cpu-millis", loadMillis);
    return Link.of(1, 20, new Counters(spent))
        .addTo(Usage.UNKNOWN, result(Bench.Phase.READ))
        .bandwidth();
  }

  @Test
  void readsThatABusyThreadMayHaveLimitedDoNotMeasureTheLink() {
    assertThat(bandwidth(500, 500)).isEqualTo(1);
    assertThat(bandwidth(1900, 500)).isEqualTo(Usage.UNMEASURED);
    assertThat(bandwidth(500, 1900)).isEqualTo(Usage.UNMEASURED);
  }

  @Test
  void phaseWithTwoRoundTripsCountsBoth() {
    Link link = new Link(20, 100);
    assertThat(link.addTo(Usage.UNKNOWN, result(Bench.Phase.CREATE)).roundTrip()).isEqualTo(0.4);
    assertThat(link.addTo(Usage.UNKNOWN, result(Bench.Phase.SMALL_FILE)).roundTrip())
        .isEqualTo(0.8);
  }
}
