package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Membership changes under faults, with up to nine nodes. */
@Tag("long")
@Tag("membership")
class MembershipSimulationTest {

  private static final int SEEDS = Integer.getInteger("membership.seeds", 1000);
  private static final int FIRST = Integer.getInteger("membership.first", 1);

  @Test
  void resizingUnderFaultsLosesNothingAndFinishes() throws Exception {
    Map<Long, String> results;
    try (SeedWorkers workers = new SeedWorkers(Runtime.getRuntime().availableProcessors())) {
      results = workers.run("raft" + Resizer.SUFFIX, FIRST, SEEDS, 0);
    }
    assertThat(results).hasSize(SEEDS);
    assertThat(results.values().stream().filter(result -> result.startsWith("FAILED")))
        .as("replay one with: make sim SEED=... PROFILE=raft+resize")
        .isEmpty();
    String events = String.join(";", results.values());
    assertThat(events).contains("added node");
    if (SEEDS >= 100) {
      assertThat(events)
          .contains(
              "ninth node",
              "demoted",
              "marked out",
              "removed during faults",
              "replace",
              "undrain",
              "set voters");
    }
  }
}
