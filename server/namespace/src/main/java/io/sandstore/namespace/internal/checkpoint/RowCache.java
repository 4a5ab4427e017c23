package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.table.Table;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A set-associative cache of a table's current rows. Readers may call {@link #find} and {@link
 * #add} concurrently; the other methods need exclusive access.
 */
final class RowCache<K, V> {
  private static final int ROW_BYTES_MAX = 256;

  /** A null value means that the table has no such row. */
  record Row<K, V>(int hash, K key, @Nullable V value) {}

  private final Table.Weight<K, V> weight;
  private final int setBits;
  private final int ways;
  private final AtomicReferenceArray<@Nullable Row<K, V>> slots;

  /** Lets a search skip other rows without loading them. A stale value only causes a miss. */
  private final int[] hashes;

  /** Chooses the victim in a full set. A lost update is harmless. */
  private int evictions;

  RowCache(Table.Weight<K, V> weight, int setBits, int ways) {
    this.weight = weight;
    this.setBits = setBits;
    this.ways = ways;
    this.slots = new AtomicReferenceArray<>(ways << setBits);
    this.hashes = new int[ways << setBits];
  }

  @Nullable Row<K, V> find(K key) {
    int hash = key.hashCode();
    for (int slot = first(hash), end = slot + ways; slot < end; slot++) {
      Row<K, V> row = hashes[slot] == hash ? slots.getAcquire(slot) : null;
      if (row != null && row.key.equals(key)) {
        return row;
      }
    }
    return null;
  }

  /** With more than one way, the key must be absent or cached with the same value. */
  void add(K key, @Nullable V value) {
    int hash = key.hashCode();
    int slot = victim(first(hash));
    hashes[slot] = hash;
    slots.setRelease(slot, row(hash, key, value));
  }

  private int victim(int first) {
    for (int slot = first; slot < first + ways; slot++) {
      if (ways == 1 || slots.getAcquire(slot) == null) {
        return slot;
      }
    }
    return first + Math.floorMod(evictions++, ways);
  }

  /** Updates a row if it is cached. Concurrent readers may have added it more than once. */
  void update(K key, @Nullable V value) {
    int hash = key.hashCode();
    for (int slot = first(hash), end = slot + ways; slot < end; slot++) {
      Row<K, V> row = slots.getAcquire(slot);
      if (row != null && row.hash == hash && row.key.equals(key)) {
        slots.setRelease(slot, value == null ? null : row(hash, key, value));
      }
    }
  }

  void clear() {
    for (int slot = 0; slot < slots.length(); slot++) {
      slots.setRelease(slot, null);
    }
  }

  private @Nullable Row<K, V> row(int hash, K key, @Nullable V value) {
    boolean small = value == null || weight.of(key, value) <= ROW_BYTES_MAX;
    return small ? new Row<>(hash, key, value) : null;
  }

  private int first(int hash) {
    int mixed = hash * 0x9E3779B9; // One round would cluster evenly spaced inode numbers.
    return ways * (((mixed ^ (mixed >>> 15)) * 0x9E3779B9) >>> (Integer.SIZE - setBits));
  }
}
