package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.checkpoint.NamespaceSnapshot.Packer;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Watchers;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads one table in pages, in key order, and follows the changes to the rows that it has passed.
 * Its sums therefore always cover the present rows up to its position, and at the end the present
 * table.
 */
final class TableScan<K extends Comparable<K>, V> implements Watchers.Watcher<K, V> {
  /** Adds a row to sums, with a sign of 1, or takes it out again, with -1. Reads no large table. */
  interface Tally<K, V> {
    void count(K key, V value, int sign);
  }

  /** What is left of the work for one hold of the lock, in rows that are read or looked up. */
  static final class Work {
    int left;
  }

  /** An encoded row of this size counts as one more row. */
  private static final int ROW_BYTES = 512;

  final Table<K, V> table;
  private final Supplier<Packer<K, V>> packer;
  private final Packed.Out encoded = new Packed.Out(256);
  private final List<Tally<K, V>> tallies = new ArrayList<>();
  private final List<BiConsumer<K, V>> rules = new ArrayList<>();
  private @Nullable K position;
  private boolean complete;
  private long rows;
  private long digest;
  private @Nullable RuntimeException failure;

  TableScan(Table<K, V> table, Supplier<Packer<K, V>> packer) {
    this.table = table;
    this.packer = packer;
  }

  TableScan<K, V> tally(Tally<K, V> tally) {
    tallies.add(tally);
    return this;
  }

  /** Adds a check of each row as the scan passes it. The check may read any table. */
  TableScan<K, V> rule(BiConsumer<K, V> rule) {
    rules.add(rule);
    return this;
  }

  void attach() {
    table.watchers().add(this);
  }

  void detach() {
    table.watchers().remove(this);
  }

  /** Reads rows until the work is used up or the table ends. */
  void step(Work work) {
    K last = position;
    for (Map.Entry<K, V> row : (last == null ? table.all() : table.from(last)).entrySet()) {
      K key = row.getKey();
      if (last != null && table.order().compare(key, last) == 0) {
        continue;
      }
      if (work.left <= 0) {
        return;
      }
      position = key;
      count(key, row.getValue(), 1);
      work.left -= 1 + encoded.length() / ROW_BYTES;
      rules.forEach(rule -> rule.accept(key, row.getValue()));
    }
    complete = true;
  }

  @Override
  public void changed(K key, @Nullable V before, @Nullable V after) {
    if (complete || (position != null && table.order().compare(key, position) <= 0)) {
      try {
        if (before != null) {
          count(key, before, -1);
        }
        if (after != null) {
          count(key, after, 1);
        }
      } catch (RuntimeException e) {
        failure = e; // A check must not change how a command applies on this node alone.
      }
    }
  }

  /** Throws what {@link #changed} could not. */
  void requireSound() {
    if (failure != null) {
      throw new IllegalStateException("the scan could not follow a change", failure);
    }
  }

  private void count(K key, V value, int sign) {
    encoded.clear();
    packer.get().pack(encoded, key, value); // A new packer, since each encodes differences.
    digest += sign * hash(encoded.bytes(), encoded.length());
    rows += sign;
    tallies.forEach(tally -> tally.count(key, value, sign));
  }

  static long hash(byte[] bytes, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, length);
    return Ledger.mix(crc.getValue() | (long) length << Integer.SIZE);
  }

  boolean isComplete() {
    return complete;
  }

  long rows() {
    return rows;
  }

  /** Returns the sum of the rows' hashes, which does not depend on where they are stored. */
  long digest() {
    return digest;
  }
}
