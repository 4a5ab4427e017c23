package io.sandstore.namespace.internal.checkpoint;

import java.util.Arrays;
import java.util.function.ToLongFunction;

/**
 * A Bloom filter of the keys in a table's newest groups, such as the names in new directories. It
 * saves a create the lookup in the store. It knows nothing of the groups that had keys when it
 * started, and starts again when it is full.
 *
 * <p>Readers may call {@link #excludes} concurrently; the other methods need exclusive access.
 */
final class NewKeyFilter<K extends Comparable<K>> {
  /** A full filter passes about 3% of the absent keys. */
  private static final int KEYS_PER_WORD = 8;

  private final ToLongFunction<K> group;
  private final long[] words;
  private int keys;

  /** The filter has every key of the groups above this one. */
  private long floor = Long.MIN_VALUE;

  private long highest = Long.MIN_VALUE;

  NewKeyFilter(ToLongFunction<K> group, int bytes) {
    this.group = group;
    this.words = new long[bytes / Long.BYTES];
  }

  /** Starts again for a table that has no key after this one. */
  void restartAfter(K last) {
    highest = group.applyAsLong(last);
    restart();
  }

  private void restart() {
    if (keys > 0) {
      Arrays.fill(words, 0);
    }
    keys = 0;
    floor = highest;
  }

  void add(K key) {
    long number = group.applyAsLong(key);
    if (number > floor) {
      highest = Math.max(highest, number);
      long hash = hash(number, key);
      words[word(hash)] |= bits(hash);
      if (++keys > KEYS_PER_WORD * words.length) {
        restart();
      }
    }
  }

  /** Returns true only if the table does not have the key. */
  boolean excludes(K key) {
    long number = group.applyAsLong(key);
    long hash = hash(number, key);
    return number > floor && (~words[word(hash)] & bits(hash)) != 0;
  }

  private long hash(long number, K key) {
    long mixed = (Long.rotateLeft(number, 32) + key.hashCode()) * 0x9E3779B97F4A7C15L;
    mixed = (mixed ^ (mixed >>> 32)) * 0x9E3779B97F4A7C15L;
    return mixed ^ (mixed >>> 32);
  }

  private int word(long hash) {
    return (int) (((hash >>> 32) * words.length) >>> 32);
  }

  /** Each shift uses the low six bits of its distance. */
  private static long bits(long hash) {
    return (1L << hash) | (1L << (hash >>> 6)) | (1L << (hash >>> 12)) | (1L << (hash >>> 18));
  }
}
