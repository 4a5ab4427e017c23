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
  private static final int FOLLOWING_ROWS = 32;

  private final SortedStore store;
  private final RowFormat<K, V> format;
  private final boolean backward;
  private byte[] from;
  private byte[] to;
  private Iterator<SortedStore.Row> page = Collections.emptyIterator();
  private Iterator<Map.Entry<K, V>> known = Collections.emptyIterator();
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

  /** Returns one or more rows that were read before, and then the stored rows after them. */
  static <K, V> StoredRows<K, V> following(
      List<Map.Entry<K, V>> known, SortedStore store, RowFormat<K, V> format, K to) {
    var rows = new StoredRows<>(store, format, known.getLast().getKey(), to, false, FOLLOWING_ROWS);
    rows.from = Arrays.copyOf(rows.from, rows.from.length + 1);
    rows.known = known.iterator();
    return rows;
  }

  @Override
  public boolean hasNext() {
    if (known.hasNext()) {
      return true;
    }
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
    return known.hasNext() ? known.next() : format.decode(page.next());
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
