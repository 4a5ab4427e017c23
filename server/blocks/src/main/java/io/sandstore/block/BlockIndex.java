package io.sandstore.block;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map from block ids to numbers. Ids are allocated consecutively, so they are stored as
 * bitmaps of 256: dense ids take under 9 bytes each, and an isolated one about 120. Not
 * thread-safe.
 */
final class BlockIndex {
  /** The number of an absent id. */
  static final long NONE = 0;

  private static final int PAGE_BITS = 8;
  private static final int PAGE_IDS = 1 << PAGE_BITS;
  private static final int WORDS = PAGE_IDS / Long.SIZE;

  /** A map entry, its key and an array header. */
  private static final int PAGE_OVERHEAD_BYTES = 80;

  /** Each page is a bitmap of {@link #WORDS}, followed by the numbers of its ids in order. */
  private final TreeMap<Long, long[]> pages = new TreeMap<>();

  private long count;
  private long bytes;

  /** The page used last, which saves the search for consecutive ids. */
  private long @Nullable [] recent;

  private long recentKey;

  /** Receives an id and its number. */
  @FunctionalInterface
  interface Each {
    void see(long id, long number);
  }

  private long @Nullable [] page(long id) {
    if (recent == null || recentKey != id >> PAGE_BITS) {
      recentKey = id >> PAGE_BITS;
      recent = pages.get(recentKey);
    }
    return recent;
  }

  private long[] replace(long id, long[] page) {
    bytes += bytesOf(page) - bytesOf(pages.put(id >> PAGE_BITS, page));
    recent = null;
    return page;
  }

  private static long bytesOf(long @Nullable [] page) {
    return page == null ? 0 : PAGE_OVERHEAD_BYTES + (long) Long.BYTES * page.length;
  }

  private static int word(long id) {
    return (int) (id & (PAGE_IDS - 1)) / Long.SIZE;
  }

  private static boolean has(long[] page, long id) {
    return (page[word(id)] & (1L << id)) != 0;
  }

  private static int idsIn(long[] page, int words) {
    int ids = 0;
    for (int word = 0; word < words; word++) {
      ids += Long.bitCount(page[word]);
    }
    return ids;
  }

  /** Returns where an id's number is in its page, or would be. */
  private static int position(long[] page, long id) {
    return WORDS + idsIn(page, word(id)) + Long.bitCount(page[word(id)] & ((1L << id) - 1));
  }

  long count() {
    return count;
  }

  /** Returns the approximate heap usage. */
  long bytes() {
    return bytes;
  }

  long get(long id) {
    long[] page = page(id);
    return page != null && has(page, id) ? page[position(page, id)] : NONE;
  }

  /** Stores any number but {@link #NONE}, and returns the previous one. */
  long put(long id, long number) {
    long[] page = page(id);
    if (page == null) {
      page = replace(id, new long[WORDS + 1]);
    }
    int at = position(page, id);
    long before = has(page, id) ? page[at] : NONE;
    if (before == NONE) {
      int ids = idsIn(page, WORDS);
      if (WORDS + ids == page.length) {
        page = replace(id, Arrays.copyOf(page, WORDS + 2 * ids));
      }
      System.arraycopy(page, at, page, at + 1, WORDS + ids - at);
      page[word(id)] |= 1L << id;
      count++;
    }
    page[at] = number;
    return before;
  }

  /** Removes an id, and returns its number or {@link #NONE}. */
  long remove(long id) {
    long[] page = page(id);
    if (page == null || !has(page, id)) {
      return NONE;
    }
    int at = position(page, id);
    long removed = page[at];
    System.arraycopy(page, at + 1, page, at, page.length - at - 1);
    page[word(id)] &= ~(1L << id);
    count--;
    int ids = idsIn(page, WORDS);
    if (ids == 0) {
      bytes -= bytesOf(pages.remove(id >> PAGE_BITS));
      recent = null;
    } else if (WORDS + 4 * ids == page.length) {
      replace(id, Arrays.copyOf(page, WORDS + 2 * ids));
    }
    return removed;
  }

  /**
   * Visits up to {@code atMost} ids from {@code first} to {@code last}, inclusive and in order.
   *
   * @return the next id of the range, or empty if all were visited
   */
  OptionalLong visit(long first, long last, int atMost, Each each) {
    int left = atMost;
    for (Map.Entry<Long, long[]> entry : pages.tailMap(first >> PAGE_BITS).entrySet()) {
      long[] page = entry.getValue();
      int at = WORDS;
      for (int word = 0; word < WORDS; word++) {
        for (long bits = page[word]; bits != 0; bits &= bits - 1, at++) {
          long id =
              (entry.getKey() << PAGE_BITS)
                  + (long) word * Long.SIZE
                  + Long.numberOfTrailingZeros(bits);
          if (id > last) {
            return OptionalLong.empty();
          }
          if (id >= first) {
            if (left-- == 0) {
              return OptionalLong.of(id);
            }
            each.see(id, page[at]);
          }
        }
      }
    }
    return OptionalLong.empty();
  }

  /** Returns the ids whose lowest byte is {@code shard}. */
  List<Long> shard(int shard) {
    List<Long> ids = new ArrayList<>();
    pages.forEach(
        (key, page) -> {
          if (has(page, shard)) {
            ids.add((key << PAGE_BITS) + shard);
          }
        });
    return ids;
  }
}
