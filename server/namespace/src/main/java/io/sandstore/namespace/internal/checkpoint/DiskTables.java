package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.replication.SortedStore;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** The namespace's large tables in one {@link SortedStore}. The namespace's lock guards them. */
public final class DiskTables {
  /** With the default settings, 16 MiB of changes make a snapshot due. */
  private static final int LOG_BYTES_PER_HEAP_BYTE = 4;

  /** A cached page has the rows of 64 inodes or blocks, or the entries of one directory. */
  private static final int PAGE_BITS = 6;

  /** The heap for the filter of new names, which no budget counts. It holds one name per byte. */
  private static final int FILTER_BYTES =
      (int) Math.min(Runtime.getRuntime().maxMemory() / 256, 4 << 20);

  public final SortedStore store;
  public final Tables tables;
  final List<DiskTable<?, ?>> all = new ArrayList<>();

  /** What the store holds, without the changes that the tables keep on the heap. */
  public long checkpoint = SortedStore.NO_CHECKPOINT;

  private long reportedBytes;

  public DiskTables(SortedStore store) {
    this.store = store;
    this.tables =
        new Tables(
            add(RowFormat.INODES, Weights::inode, Comparator.naturalOrder(), id -> id),
            add(RowFormat.DENTRIES, Weights::dentry, Keys.Dentry.BY_BYTES, Keys.Dentry::parent),
            add(RowFormat.EXTENTS, Weights::extent, Comparator.naturalOrder(), Keys.Offset::inode),
            add(RowFormat.BLOCKS, Weights::block, Comparator.naturalOrder(), id -> id),
            add(RowFormat.XATTRS, Weights::xattr, Comparator.naturalOrder(), Keys.Xattr::inode),
            add(SavedFormat.ROWS, Weights::saved, Comparator.naturalOrder(), Saved.Key::inode),
            add(
                SavedFormat.INDEX,
                (_, _) -> Weights.INDEXED,
                Comparator.naturalOrder(),
                row -> row.key().snapshot()));
  }

  private <K extends Comparable<K>, V> Table<K, V> add(
      RowFormat<K, V> format,
      Table.Weight<K, V> weight,
      Comparator<K> order,
      ToLongFunction<K> number) {
    boolean names = format.equals(RowFormat.DENTRIES);
    int pageBits = names ? 0 : PAGE_BITS;
    var pages =
        new StoredPages<>(store, format, weight, order, new StoredPages.Paging<>(number, pageBits));
    NewKeyFilter<K> filter = names ? new NewKeyFilter<>(number, FILTER_BYTES) : null;
    DiskTable<K, V> table = new DiskTable<>(pages, format, weight, order, filter);
    all.add(table);
    return table;
  }

  /** Returns the tables that a snapshot of this version has. */
  List<DiskTable<?, ?>> inVersion(int version) {
    return version == DiskSnapshot.VERSION ? all : all.subList(0, all.size() - 2);
  }

  /** Returns how much the changes on the heap have grown since the last call, in bytes of log. */
  public long takeEffort() {
    long bytes = 0;
    for (DiskTable<?, ?> table : all) {
      bytes += table.recentBytes();
    }
    long grown = Math.max(0, bytes - reportedBytes);
    reportedBytes = bytes;
    return LOG_BYTES_PER_HEAP_BYTE * grown;
  }

  public Iterator<SortedStore.Row> freeze() {
    reportedBytes = 0;
    return all.stream().map(DiskTable::freeze).reduce(Stream::concat).orElseThrow().iterator();
  }

  /** Notes a commit, unless another checkpoint was restored meanwhile. */
  public void committed(long base, long next) {
    if (checkpoint == base) {
      checkpoint = next;
      all.forEach(DiskTable::dropFrozen);
    }
  }
}
