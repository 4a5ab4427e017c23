package io.sandstore.namespace.internal.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class LedgerTest {
  private final Ledger ledger = new Ledger();

  @Test
  void fourThousandDifferencesAmongAMillionKeysAreListedExactly() {
    Random random = new Random(1);
    Map<Long, Long> expected = new TreeMap<>();
    for (long key = 1; key <= 1_000_000; key++) {
      long amount = random.nextLong(-(1L << 21), 1L << 21) | 1;
      ledger.add(key, amount);
      if (key % 250 == 0) {
        expected.put(key, amount);
      } else {
        ledger.add(key, -amount);
      }
    }

    assertThat(ledger.drain()).isEqualTo(new Ledger.Differences(new TreeMap<>(expected), true));
  }

  @Test
  void productThatOverflowsIsDecoded() {
    ledger.add(1L << 46, 3L << 17);
    ledger.add(77, Long.MIN_VALUE + 1);

    assertThat(ledger.drain().sums())
        .isEqualTo(Map.of(1L << 46, 3L << 17, 77L, Long.MIN_VALUE + 1));
  }

  @Test
  void tooManyDifferencesAreIncompleteButNeverInvented() {
    for (long key = 1; key <= 8000; key++) {
      ledger.add(2 * key, 1);
    }

    Ledger.Differences found = ledger.drain();

    assertThat(found.complete()).isFalse();
    assertThat(found.sums().entrySet())
        .allMatch(sum -> sum.getKey() % 2 == 0 && sum.getValue() == 1);
  }
}
