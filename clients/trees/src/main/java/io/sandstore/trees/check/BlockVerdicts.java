package io.sandstore.trees.check;

import java.util.HashMap;
import java.util.Map;

/** Remembers the result for each block in two bits, so that shared blocks are checked once. */
final class BlockVerdicts {
  enum Verdict {
    UNKNOWN,
    READABLE,
    LOST,
    UNAVAILABLE
  }

  private static final Verdict[] VERDICTS = Verdict.values();
  private static final int PER_WORD = Long.SIZE / 2;
  private static final int PER_PAGE = 512;

  /** About 13 MiB, for 33 million consecutive block IDs. */
  static final int PAGES_MAX = 1 << 16;

  private final Map<Long, long[]> pages = new HashMap<>();

  Verdict get(long block) {
    long[] page = pages.get(block / PER_PAGE);
    return VERDICTS[page == null ? 0 : (int) (page[word(block)] >>> shift(block)) & 3];
  }

  /** Sets the verdict of a block that has none. */
  void put(long block, Verdict verdict) {
    long[] page = pages.computeIfAbsent(block / PER_PAGE, _ -> new long[PER_PAGE / PER_WORD]);
    page[word(block)] |= (long) verdict.ordinal() << shift(block);
  }

  /** Forgets everything at the limit. Shared blocks are then checked and counted again. */
  void trim() {
    if (pages.size() >= PAGES_MAX) {
      pages.clear();
    }
  }

  private static int word(long block) {
    return (int) (block % PER_PAGE) / PER_WORD;
  }

  private static int shift(long block) {
    return 2 * (int) (block % PER_WORD);
  }
}
