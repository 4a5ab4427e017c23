package io.sandstore.namespace.internal.table;

import java.util.List;
import java.util.Map;

/** A table on the heap, whose state at one point can be read while it continues to change. */
public interface HeapTable<K extends Comparable<K>, V> extends Table<K, V> {

  /** Makes {@link #nextSlice} read the current state. */
  void freeze();

  /** Returns the next rows of the frozen state, in order, and none at the end. */
  List<Map.Entry<K, V>> nextSlice(int atMost);

  /** Drops the frozen state. */
  void thaw();
}
