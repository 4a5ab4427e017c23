package io.sandstore.namespace.internal.check;

import java.util.ArrayDeque;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Sums amounts by key for any number of keys, in 144 KiB. If nearly all sums are zero, it can list
 * the others: up to about 4,500. This is an invertible Bloom lookup table (Goodrich and
 * Mitzenmacher, 2011). Not thread-safe.
 */
final class Ledger {
  private static final int HASHES = 3;
  private static final int CELLS_PER_HASH = 2048;

  /**
   * The keys whose sums are not zero.
   *
   * @param complete false if there are more, which cannot be listed
   */
  record Differences(SortedMap<Long, Long> sums, boolean complete) {}

  private final long[] amounts = new long[HASHES * CELLS_PER_HASH];
  private final long[] keys = new long[amounts.length];
  private final long[] checks = new long[amounts.length];

  /** The finalizer of SplitMix64. */
  static long mix(long value) {
    long z = value + 0x9E3779B97F4A7C15L;
    z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
    z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
    return z ^ (z >>> 31);
  }

  void add(long key, long amount) {
    long check = mix(key);
    for (int hash = 0; hash < HASHES; hash++) {
      int cell = cell(check, hash);
      amounts[cell] += amount;
      keys[cell] += amount * key;
      checks[cell] += amount * check;
    }
  }

  private static int cell(long check, int hash) {
    return hash * CELLS_PER_HASH + ((int) (check >>> (20 * hash)) & (CELLS_PER_HASH - 1));
  }

  /** Removes the sums that can be listed, and returns them. */
  Differences drain() {
    SortedMap<Long, Long> sums = new TreeMap<>();
    ArrayDeque<Integer> pending = new ArrayDeque<>();
    for (int cell = 0; cell < amounts.length; cell++) {
      if (amounts[cell] != 0) {
        pending.add(cell);
      }
    }
    while (!pending.isEmpty() && sums.size() < amounts.length) {
      int cell = pending.pop();
      long amount = amounts[cell];
      long key = amount == 0 ? 0 : divide(keys[cell], amount);
      if (amount != 0 && checks[cell] == amount * mix(key) && !sums.containsKey(key)) {
        sums.put(key, amount); // The cell has this key alone.
        add(key, -amount);
        for (int hash = 0; hash < HASHES; hash++) {
          pending.add(cell(mix(key), hash));
        }
      }
    }
    boolean complete = true;
    for (int cell = 0; cell < amounts.length; cell++) {
      complete &= amounts[cell] == 0 && checks[cell] == 0;
    }
    return new Differences(sums, complete);
  }

  /** Divides modulo 2^64, because the product may have overflowed. */
  private static long divide(long product, long factor) {
    int twos = Long.numberOfTrailingZeros(factor);
    long odd = factor >> twos;
    long inverse = odd;
    for (int i = 0; i < 5; i++) { // Each step of Newton's method doubles the correct bits.
      inverse *= 2 - odd * inverse;
    }
    return ((product >>> twos) * inverse) & (-1L >>> twos);
  }
}
