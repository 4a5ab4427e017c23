package io.sandstore.bench.internal.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.StageTimes;
import io.sandstore.host.Stage;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StagesTest {

  private static final long MS = 1_000_000;

  @Test
  void operationsWithOneRequestEachKeepTheMeasuredTimes() {
    Stages stages =
        Stages.of(
            new StageMeter.Sums(2, 20 * MS, 16 * MS, 2, 16 * MS),
            new StageTimes.Spent(2, Map.of(Stage.FSYNC, 10 * MS)));
    assertThat(stages.coverage()).isEqualTo(1);
    assertThat(stages.part(Stage.CLIENT)).isEqualTo(2);
    assertThat(stages.part(Stage.NETWORK)).isEqualTo(3);
    assertThat(stages.part(Stage.FSYNC)).isEqualTo(5);
  }

  @Test
  void waitForASharedRequestIsDividedAsThatRequestsTime() {
    Stages stages =
        Stages.of(
            new StageMeter.Sums(4, 40 * MS, 32 * MS, 1, 8 * MS),
            new StageTimes.Spent(1, Map.of(Stage.FSYNC, 6 * MS)));
    assertThat(stages.coverage()).isEqualTo(0.4);
    assertThat(stages.part(Stage.CLIENT)).isEqualTo(2);
    assertThat(stages.part(Stage.FSYNC)).isEqualTo(6);
  }
}
