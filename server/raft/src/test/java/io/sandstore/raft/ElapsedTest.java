package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.replication.Elapsed;
import org.junit.jupiter.api.Test;

class ElapsedTest {

  private static final long MILLI = 1_000_000;

  @Test
  void aThousandBatchesASecondAddUpToThatSecond() {
    Elapsed elapsed = new Elapsed();
    long sum = 0;
    for (long i = 1; i <= 10_000; i++) {
      sum += elapsed.millis(1, 0, i * MILLI / 10);
    }
    assertThat(sum).isEqualTo(1000);
  }

  @Test
  void aNewLeaderCountsFromTheLastBatchOfTheOneBefore() {
    Elapsed elapsed = new Elapsed();
    assertThat(elapsed.millis(3, 100 * MILLI, 900 * MILLI)).isEqualTo(800);
    assertThat(elapsed.millis(3, 100 * MILLI, 950 * MILLI)).isEqualTo(50);
    assertThat(elapsed.millis(7, 5000 * MILLI, 5001 * MILLI)).isEqualTo(1);
    assertThat(elapsed.millis(8, 6000 * MILLI, 5500 * MILLI)).isZero();
  }

  /** All machines slept, say: who led before leads on, and nobody could say anything. */
  @Test
  void timeInWhichTheLeaderStoodStillIsNotCounted() {
    Elapsed elapsed = new Elapsed();
    elapsed.ordered(true, 0, 1000 * MILLI);
    assertThat(elapsed.millis(3, 900 * MILLI, 1000 * MILLI)).isEqualTo(100);
    elapsed.ordered(true, 1000 * MILLI, 1200 * MILLI);
    elapsed.ordered(true, 1000 * MILLI, 91_200 * MILLI);
    assertThat(elapsed.millis(3, 1000 * MILLI, 91_250 * MILLI)).isEqualTo(250);
  }

  /** As at the head of a chain that hears of nobody: what it takes meanwhile is committed later. */
  @Test
  void whatIsProposedWhileNothingIsOrderedCountsNoTime() {
    Elapsed elapsed = new Elapsed();
    elapsed.ordered(true, 0, 1000 * MILLI);
    assertThat(elapsed.millis(3, 900 * MILLI, 1000 * MILLI)).isEqualTo(100);
    elapsed.ordered(false, 1000 * MILLI, 1300 * MILLI);
    assertThat(elapsed.millis(3, 1000 * MILLI, 4000 * MILLI)).isEqualTo(300);
    elapsed.ordered(false, 1000 * MILLI, 6000 * MILLI);
    assertThat(elapsed.millis(3, 1000 * MILLI, 8000 * MILLI)).isZero();
    elapsed.ordered(true, 1000 * MILLI, 9000 * MILLI);
    assertThat(elapsed.millis(3, 1000 * MILLI, 9100 * MILLI)).isEqualTo(100);
  }

  @Test
  void timeWithoutALeaderIsNotCounted() {
    Elapsed elapsed = new Elapsed();
    elapsed.ordered(true, 100 * MILLI, 200 * MILLI);
    elapsed.ordered(false, 100 * MILLI, 300 * MILLI);
    elapsed.ordered(true, 100 * MILLI, 5300 * MILLI);
    assertThat(elapsed.millis(3, 100 * MILLI, 5400 * MILLI)).isEqualTo(300);
    elapsed.ordered(false, 5400 * MILLI, 5400 * MILLI);
    elapsed.ordered(true, 9300 * MILLI, 9400 * MILLI); // applied what was ordered before
    assertThat(elapsed.millis(4, 9300 * MILLI, 9500 * MILLI)).isEqualTo(100);
  }
}
