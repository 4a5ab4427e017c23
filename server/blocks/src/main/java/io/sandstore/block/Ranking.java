package io.sandstore.block;

/** The members in the order of preference for one block. Immutable. */
final class Ranking {
  /** True if a block moves to the first members even if its holders are safe and active. */
  final boolean balances;

  private final int[] slots;

  /**
   * @param slots each member's once, best first; not copied
   */
  Ranking(int[] slots, boolean balances) {
    this.slots = slots;
    this.balances = balances;
  }

  /** Returns the bit of the best member of a mask, or 0 if it has none. */
  long first(long mask) {
    for (int slot : slots) {
      if ((mask & (1L << slot)) != 0) {
        return 1L << slot;
      }
    }
    return 0;
  }
}
