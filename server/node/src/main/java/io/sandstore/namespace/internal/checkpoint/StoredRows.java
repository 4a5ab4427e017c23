package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.replication.SortedStore;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;

/** Reads a range of a store in pages of growing size, since most callers want only a few rows. */
final class StoredRows<K, V> implements Iterator<Map.Entry<K, V>> {
  private static final int PAGE_MAX = 512;

  private final SortedStore store;
  private final RowFormat<K, V> format;
  private final boolean backward;
  private byte[] from;
  private byte[] to;
  private Iterator<SortedStore.Row> page = Collections.emptyIterator();
  private int pageRows;
  private boolean more = true;

  StoredRows(
      SortedStore store, RowFormat<K, V> format, K from, K to, boolean backward, int firstRows) {
    this.pageRows = firstRows;
    this.store = store;
    this.format = format;
    this.backward = backward;
    this.from = format.encodeKey(from);
    this.to = format.encodeKey(to);
  }

  @Override
  public boolean hasNext() {
    if (!page.hasNext() && more) {
      readPage();
    }
    return page.hasNext();
  }

  @Override
  public Map.Entry<K, V> next() {
    if (!hasNext()) {
      throw new NoSuchElementException();
    }
    return format.decode(page.next());
  }

  private void readPage() {
    List<SortedStore.Row> rows =
        backward ? store.scanBackward(from, to, pageRows) : store.scan(from, to, pageRows);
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
