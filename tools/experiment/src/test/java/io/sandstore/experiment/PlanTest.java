package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PlanTest {

  private static final Path SHIPPED = Path.of("../../substrates");

  @TempDir Path directory;

  /** Its file may lie anywhere, and have changed since. */
  @Test
  void whoGoesOnHasTheSubstrateThatItBeganWith() throws Exception {
    Substrate mine = Substrate.parse("ext4", List.of("type = ext4", "mkfs = mkfs.ext4 -I 512"));
    new Plan(
            "1",
            "",
            List.of(),
            List.of(mine),
            1,
            List.of(),
            List.of(),
            1,
            0,
            4,
            0,
            false,
            Map.of(),
            WorkloadPlan.NONE,
            Sweep.NONE,
            false,
            false,
            "")
        .write(directory);
    assertThat(Plan.read(directory).substrate("ext4", SHIPPED)).isEqualTo(mine);
  }

  @Test
  void aPlanOfBeforeGoesOnWithThoseThatAreShipped() throws Exception {
    Files.writeString(directory.resolve("plan.json"), "{\"id\": \"1\", \"rounds\": 3}");
    assertThat(Plan.read(directory).substrate("xfs", SHIPPED).type()).isEqualTo("xfs");
  }
}
