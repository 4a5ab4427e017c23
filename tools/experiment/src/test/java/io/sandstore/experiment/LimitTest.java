package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.internal.load.Usage;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LimitTest {

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "busy disk,                     0.9, 0.3,  0,   0.1,  -1,   -1,   DISK",
    "busy disk across a fast link,  0.9, 0.3,  0,   0.1,  0.05, 0.1,  DISK",
    "busy disk and saturated CPU,   1,   0.9,  0,   0.1,  -1,   -1,   CPU",
    "node at its container's limit, 0.9, 0.3,  0.6, 0.1,  -1,   -1,   CPU",
    "saturated workstation,         0.2, 0.3,  0,   0.95, 0.3,  0.1,  CPU",
    "round trips,                   0.9, 0.3,  0,   0.1,  0.6,  0,    NETWORK",
    "full link,                     0.3, 0.3,  0,   0.1,  -1,   0.95, NETWORK",
    "both link and disk matter,     0.9, 0.3,  0,   0.1,  0.3,  0,    UNKNOWN",
    "served by the client's cache,  0,   0.1,  0,   0.4,  90,   0,    UNKNOWN",
    "nothing is saturated,          0.4, 0.4,  0,   0.1,  -1,   -1,   UNKNOWN",
    "CPU is busier than the disk,   0.75, 0.8, 0,   0.1,  -1,   -1,   UNKNOWN",
    "no counters,                   -1,  -1,   -1,  -1,   -1,   -1,   UNKNOWN"
  })
  void limitFollowsFromTheCounters(
      String name,
      double disk,
      double cpu,
      double throttled,
      double loadCpu,
      double roundTrip,
      double bandwidth,
      Limit expected) {
    assertThat(Limit.of(new Usage(disk, cpu, throttled, loadCpu, roundTrip, bandwidth)))
        .as(name)
        .isEqualTo(expected);
  }
}
