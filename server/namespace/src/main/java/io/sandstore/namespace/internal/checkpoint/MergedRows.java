package io.sandstore.namespace.internal.checkpoint;

import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Merges sorted layers of rows. For equal keys the first layer wins, and deleted rows are skipped.
 */
final class MergedRows<K, V> implements Iterator<Map.Entry<K, V>> {
  interface Layer<K, V> {
    /**
     * Returns the row after a key, or the first for null. The keys of successive calls never go
     * back. An empty value marks a deleted row.
     */
    Map.@Nullable Entry<K, Optional<V>> after(@Nullable K previous);
  }

  /** The lowest layer, which has no deleted rows and does not change. */
  static final class Stored<K, V> implements Layer<K, V> {
    private final Iterator<Map.Entry<K, V>> rows;
    private Map.@Nullable Entry<K, Optional<V>> current;

    Stored(Iterator<Map.Entry<K, V>> rows) {
      this.rows = rows;
    }

    @Override
    public Map.@Nullable Entry<K, Optional<V>> after(@Nullable K previous) {
      if (current == null || current.getKey().equals(previous)) {
        Map.Entry<K, V> row = rows.hasNext() ? rows.next() : null;
        current = row == null ? null : Map.entry(row.getKey(), Optional.of(row.getValue()));
      }
      return current;
    }
  }

  private final List<Layer<K, V>> layers;
  private final Comparator<? super K> order;
  private @Nullable K position;
  private Map.@Nullable Entry<K, V> next;

  /** Takes over the list, and removes each layer from it when that ends. */
  MergedRows(List<Layer<K, V>> layers, Comparator<? super K> order) {
    this.layers = layers;
    this.order = order;
  }

  private Map.@Nullable Entry<K, V> peek() {
    while (next == null && !layers.isEmpty()) {
      step();
    }
    return next;
  }

  private void step() {
    Map.Entry<K, Optional<V>> lowest = null;
    for (var each = layers.iterator(); each.hasNext(); ) {
      Map.Entry<K, Optional<V>> row = each.next().after(position);
      if (row == null) {
        each.remove();
      } else if (lowest == null || order.compare(row.getKey(), lowest.getKey()) < 0) {
        lowest = row;
      }
    }
    if (lowest != null) {
      K key = lowest.getKey();
      position = key;
      next = lowest.getValue().map(value -> Map.entry(key, value)).orElse(null);
    }
  }

  @Override
  public boolean hasNext() {
    return peek() != null;
  }

  @Override
  public Map.Entry<K, V> next() {
    Map.Entry<K, V> row = peek();
    if (row == null) {
      throw new NoSuchElementException();
    }
    next = null;
    return row;
  }
}
