package io.sandstore.namespace.internal.table;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Iterator;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/** A read-only map over rows that are read on demand. Its size and lookups take linear time. */
public final class RangeView<K, V> extends AbstractMap<K, V> {
  private final Supplier<Iterator<Map.Entry<K, V>>> rows;

  public RangeView(Supplier<Iterator<Map.Entry<K, V>>> rows) {
    this.rows = rows;
  }

  @Override
  public boolean isEmpty() {
    return !rows.get().hasNext();
  }

  @Override
  public Set<Map.Entry<K, V>> entrySet() {
    return new AbstractSet<>() {
      @Override
      public Iterator<Map.Entry<K, V>> iterator() {
        return rows.get();
      }

      @Override
      public int size() {
        int size = 0;
        for (var _ : this) {
          size++;
        }
        return size;
      }
    };
  }
}
