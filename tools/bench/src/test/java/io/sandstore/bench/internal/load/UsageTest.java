package io.sandstore.bench.internal.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class UsageTest {

  private static Usage usage(long busyMillis, long requestMillis) {
    return Usage.of(
        new Counters(
            Map.of(
                "millis", 2000L,
                "cpu-all", 400L,
                "cpu-idle", 300L,
                "busy-millis", busyMillis,
                "request-millis", requestMillis,
                "throttled-7", 10L,
                "throttled-8", 2L)));
  }

  private static Counters read(long process) throws IOException {
    return Counters.read(Shell.HERE, new Placement("", "", "", Map.of("node", process)));
  }

  @Test
  void sharesAreRelativeToTheMachinesClock() {
    assertThat(usage(1800, 9000)).isEqualTo(new Usage(0.9, 0.25, 0.5, 0, -1, -1));
  }

  @Test
  void shortRequestsInEveryTickDoNotMakeTheDiskBusy() {
    assertThat(usage(2000, 200).disk()).isEqualTo(0.1);
  }

  @Test
  void systemWithoutCountersHasUnknownUsage() {
    assertThat(Usage.of(new Counters(Map.of("load-cpu-millis", 5L)))).isEqualTo(Usage.UNKNOWN);
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void machineWithoutADeviceHasCpuCountersOnly() throws IOException {
    Counters counters = read(ProcessHandle.current().pid());
    assertThat(counters.get("node-cpu-millis")).isPositive();
    assertThat(Usage.of(counters).cpu()).isBetween(0.0, 1.0);
    assertThat(Usage.of(counters).disk()).isEqualTo(Usage.UNMEASURED);
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void exitedNodeIsAnError() {
    assertThatIOException()
        .isThrownBy(() -> read(Integer.MAX_VALUE))
        .withMessageContaining("has exited");
  }
}
