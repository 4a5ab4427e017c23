package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class WorkloadPlanTest {

  @Test
  void repeatedNamesRunOnceAndOptionsBecomeFlags() {
    Experiment parsed = parse("--workloads=kvcache,training,kvcache", "-W", "step-ms=50");
    WorkloadPlan plan = WorkloadPlan.of(parsed.workloads, parsed.workloadOptions, 0);
    assertThat(plan.names()).containsExactly("kvcache", "training");
    assertThat(plan.flags()).containsExactly("--step-ms=50");
  }

  @Test
  void unknownWorkloadIsRejectedWithTheChoices() {
    assertRejected("'train': choose from training, checkpoint", "--workloads=train");
  }

  @Test
  void optionsWithoutWorkloadsAreRejected() {
    assertRejected("need --workloads", "-W", "samples=1");
    assertRejected("need --workloads", "--memory=64");
  }

  @Test
  void controlCannotBeMovedOffTheSubstrate() {
    assertRejected("cannot set local", "--workloads=training", "-W", "local=elsewhere");
  }

  private static Experiment parse(String... arguments) {
    return CommandLine.populateCommand(new Experiment(), arguments);
  }

  private static void assertRejected(String message, String... arguments) {
    assertThatThrownBy(parse(arguments)::call)
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }
}
