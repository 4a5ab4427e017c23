package io.sandstore.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.replication.BackgroundBudget.Work;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.Simulated;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BackgroundBudgetTest {

  private static final Duration TURN = Duration.ofMillis(20);

  /** Counts the turns of each kind in the time of 1,000. Calls {@code load} every 100 ms. */
  private static Map<Work, Integer> turns(BiConsumer<Clock, BackgroundBudget> load, Work... kinds)
      throws Exception {
    Map<Work, Integer> counts = new EnumMap<>(Work.class);
    Simulated.run(
        host -> {
          Clock clock = host.clock();
          BackgroundBudget budget = new BackgroundBudget(clock);
          Deadline end = clock.deadline(TURN.multipliedBy(1000));
          for (Work work : kinds) {
            var _ =
                Waits.start(
                    host,
                    work.name(),
                    () -> {
                      while (!end.passed()) {
                        try (var _ = budget.begin(work)) {
                          clock.sleep(TURN);
                        }
                        counts.merge(work, 1, Integer::sum);
                      }
                      return true;
                    });
          }
          for (; !end.passed(); clock.sleep(Duration.ofMillis(100))) {
            load.accept(clock, budget);
          }
        });
    return counts;
  }

  @ParameterizedTest
  @CsvSource({"REPAIR,500", "RECLAIM,500", "MOVE,250", "COMPACT,125", "SCRUB,125"})
  void workUsesAllIdleTimeAndItsShareOfBusyTime(Work work, int share) throws Exception {
    assertThat(turns((_, _) -> {}, work).get(work)).isGreaterThan(980);
    assertThat(turns((_, busy) -> busy.recordClientActivity(), work).get(work))
        .isBetween(share - 10, share + 10);
  }

  @Test
  void concurrentKindsShareOneBudgetAndNoneStarves() throws Exception {
    Map<Work, Integer> all = turns((_, busy) -> busy.recordClientActivity(), Work.values());
    assertThat(all.values().stream().mapToInt(n -> n).sum()).isBetween(470, 520);
    assertThat(all.get(Work.REPAIR)).isGreaterThan(150);
    assertThat(all.get(Work.RECLAIM)).isGreaterThan(150);
    assertThat(all.get(Work.SCRUB)).isGreaterThan(35);
  }

  @Test
  void workYieldsToARequestThatDoesNotEnd() throws Exception {
    assertThat(turns((_, budget) -> budget.beginClientRequest(), Work.MOVE).get(Work.MOVE))
        .isBetween(240, 260);
  }

  @Test
  void scrubbingYieldsToRepairOnAnIdleNode() throws Exception {
    Map<Work, Integer> both = turns((_, _) -> {}, Work.REPAIR, Work.SCRUB);
    assertThat(both.get(Work.REPAIR)).isGreaterThan(980);
    assertThat(both.get(Work.SCRUB)).isBetween(80, 125);
  }

  @ParameterizedTest
  @CsvSource({"5,115,140", "200,980,1010"})
  void followerYieldsOnlyToAFastLog(int millisPerEntry, int min, int max) throws Exception {
    Map<Work, Integer> counts =
        turns(
            (clock, budget) -> budget.followLog(() -> clock.nanos() / 1_000_000 / millisPerEntry),
            Work.SCRUB);
    assertThat(counts.get(Work.SCRUB)).isBetween(min, max);
  }

  @ParameterizedTest
  @CsvSource({"REPAIR,2", "RECLAIM,2", "SCRUB,10"})
  void pauseAfterAStalledTurnIsBounded(Work work, int seconds) throws Exception {
    Simulated.run(
        host -> {
          BackgroundBudget budget = new BackgroundBudget(host.clock());
          try (var _ = budget.begin(work)) {
            host.clock().sleep(Duration.ofMinutes(5));
          }
          int attempts = 0;
          do {
            attempts++;
            budget.recordClientActivity();
          } while (budget.tryBegin(work, host.clock().deadline(Duration.ofMillis(100))).isEmpty());
          assertThat(attempts).isBetween(10 * seconds, 10 * seconds + 1);
        });
  }
}
