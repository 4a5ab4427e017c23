package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.replication.SortedStore;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads a range of a store in pages of growing size, since most callers want only a few rows. */
final class StoredRows<K, V> implements MergedRows.Layer<K, V> {
  private static final int PAGE_MAX = 512;

  private final StoredPages store;
  private final RowFormat<K, V> format;
  private final boolean backward;
  private byte[] from;
  private byte[] to;
  private Iterator<SortedStore.Row> page = Collections.emptyIterator();
  private int pageRows;
  private boolean more = true;
  private Map.@Nullable Entry<K, Optional<V>> current;

  StoredRows(
      StoredPages store, RowFormat<K, V> format, K from, K to, boolean backward, int firstRows) {
    this.pageRows = firstRows;
    this.store = store;
    this.format = format;
    this.backward = backward;
    this.from = format.encodeKey(from);
    this.to = format.encodeKey(to);
  }

  @Override
  public Map.@Nullable Entry<K, Optional<V>> after(@Nullable K previous) {
    if (current != null && !current.getKey().equals(previous)) {
      return current;
    }
    if (!page.hasNext() && more) {
      readPage();
    }
    if (!page.hasNext()) {
      return null;
    }
    SortedStore.Row row = page.next();
    K key = format.decodeKey(row.key());
    current = Map.entry(key, Optional.of(format.decodeValue(key, row.value())));
    return current;
  }

  private void readPage() {
    List<SortedStore.Row> rows = store.scan(from, to, pageRows, backward);
    page = rows.iterator();
    more = rows.size() == pageRows;
    pageRows = Math.min(PAGE_MAX, 16 * pageRows);
    if (more && backward) {
      to = rows.getLast().key();
    } else if (more) {
      from = Arrays.copyOf(rows.getLast().key(), rows.getLast().key().length + 1);
    }
  }
}
