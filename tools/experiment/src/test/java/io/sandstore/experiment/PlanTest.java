package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PlanTest {

  private static final Path SHIPPED = Path.of("../../substrates");
  private static final Path FORMATS = Path.of("src/test/resources/formats");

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
            "",
            0,
            List.of(),
            false)
        .write(directory);
    assertThat(Plan.read(directory).substrate("ext4", SHIPPED)).isEqualTo(mine);
  }

  @ParameterizedTest
  @ValueSource(strings = {"experiment-v1", "experiment-v2", "experiment-v3"})
  void storedExperimentIsReadAndItsRunCountsAsFinished(String name) throws Exception {
    Path fixture = FORMATS.resolve(name);
    Plan plan = Plan.read(fixture);
    assertThat(plan.profiles()).containsExactly("raft");
    assertThat(Plan.isFinished(fixture, 1, plan.pairs().getFirst())).isTrue();
    assertThat(Plan.turns(fixture).getFirst().phases().getFirst().rate()).isEqualTo(500);
  }

  @Test
  void planAndRunAreWrittenAsInTheFixture() throws Exception {
    Path fixture = FORMATS.resolve("experiment-v3");
    Plan.read(fixture).write(directory);
    Plan.keep(directory, Plan.turns(fixture).getFirst());
    ObjectMapper json = new ObjectMapper();
    for (String file :
        List.of("plan.json", "turns/001-raft_SANDSTORE_BUFFERS_8-ext4-6e3fe511.json")) {
      assertThat(json.readTree(directory.resolve(file).toFile()))
          .isEqualTo(json.readTree(fixture.resolve(file).toFile()));
    }
  }

  @Test
  void planOfALaterVersionIsRejected() throws Exception {
    Files.writeString(directory.resolve("plan.json"), "{\"version\": 4, \"new\": 1}");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Plan.read(directory))
        .withMessageContaining("has version 4, but this release reads up to 3");
  }

  @Test
  void aPlanOfBeforeGoesOnWithThoseThatAreShipped() throws Exception {
    Files.writeString(directory.resolve("plan.json"), "{\"id\": \"1\", \"rounds\": 3}");
    assertThat(Plan.read(directory).substrate("xfs", SHIPPED).type()).isEqualTo("xfs");
  }
}
