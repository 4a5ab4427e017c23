package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes with three disks each, under all other faults as well. */
@Tag("long")
@Tag("disks")
class DiskSimulationTest {

  private static final int SEEDS = Integer.getInteger("disks.seeds", 300);
  private static final int STEPS = 30_000;

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash"})
  void faultsOfDisksLoseNothing(String profile) throws Exception {
    Map<Long, String> results;
    try (SeedWorkers workers = new SeedWorkers(Runtime.getRuntime().availableProcessors())) {
      results = workers.run(profile + DiskFaults.SUFFIX, 1, SEEDS, STEPS);
    }
    assertThat(results).hasSize(SEEDS);
    assertThat(results.values().stream().filter(result -> result.startsWith("FAILED")))
        .as("replay one with: make sim SEED=... STEPS=%d PROFILE=%s+disks", STEPS, profile)
        .isEmpty();
    assertThat(String.join(";", results.values()))
        .contains("unmounted disk", "replaced disk", "swapped disks", "drained disk", "added disk");
  }
}
