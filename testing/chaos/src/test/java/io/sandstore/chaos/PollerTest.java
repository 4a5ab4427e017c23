package io.sandstore.chaos;

import static io.sandstore.chaos.Operation.Kind.MKDIR;
import static io.sandstore.chaos.Operation.Kind.NAMES;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A directory is created between the times 50 and 60, while a poller lists its parent. */
class PollerTest {

  private final Partition<?> partition = new Partition<>("/tree", new TreeModel());

  private Checker.Verdict checkWithNameVisibleFrom(int visible) {
    partition.add(new Operation(0, MKDIR, "a", "", 1, Optional.of(Operation.OK), 50, 60));
    Poller poller = new Poller(List.of(new Poller.Read(partition, NAMES, "", 0)));
    for (long at = 0; at < 100; at += 2) {
      String seen = Operation.saw(at < visible ? "" : "a/ ");
      poller.add(0, new Operation(1, NAMES, "", "", 0, Optional.of(seen), at, at + 1));
    }
    poller.finish();
    return partition.check();
  }

  @Test
  void onlyTheEndsOfEachSeriesAreRecorded() {
    assertThat(checkWithNameVisibleFrom(62)).isEqualTo(Checker.Verdict.LINEARIZABLE);
    assertThat(partition.operations())
        .extracting(Operation::calledNanos)
        .containsExactly(50L, 0L, 60L, 62L, 98L);
  }

  @Test
  void oneStaleReadIsAViolation() {
    assertThat(checkWithNameVisibleFrom(64)).isEqualTo(Checker.Verdict.VIOLATION);
  }

  @Test
  void staleReadsUntilTheEndAreAViolation() {
    assertThat(checkWithNameVisibleFrom(100)).isEqualTo(Checker.Verdict.VIOLATION);
  }
}
