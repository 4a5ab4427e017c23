package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.checkpoint.NamespaceSnapshot;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** A scan of each table that a log snapshot stores, inodes first, and of the saved rows' index. */
final class TableScans implements NamespaceSnapshot.TableVisitor {
  final List<TableScan<?, ?>> all = new ArrayList<>();
  final TableScan.Work work = new TableScan.Work();

  TableScans(NamespaceState state) {
    NamespaceSnapshot.forEachTable(state, this);
    visit(state.history.saved.index, () -> (out, row, _) -> out.signed(hash(row)));
  }

  @Override
  public <K extends Comparable<K>, V> void visit(
      Table<K, V> table, Supplier<NamespaceSnapshot.Packer<K, V>> packer) {
    all.add(new TableScan<>(table, packer));
  }

  @SuppressWarnings("unchecked") // A scan has the types of its table.
  <K extends Comparable<K>, V> TableScan<K, V> of(Table<K, V> table) {
    return (TableScan<K, V>)
        all.stream().filter(scan -> scan.table.equals(table.stored())).findFirst().orElseThrow();
  }

  /** Returns an odd hash of an index entry that is the same in every process. */
  static long hash(Saved.Indexed row) {
    Saved.Key key = row.key();
    long hash = Ledger.mix(key.inode());
    hash = Ledger.mix(hash + key.kind().ordinal());
    hash = Ledger.mix(hash + key.name().hashCode());
    hash = Ledger.mix(hash + key.position());
    return Ledger.mix(hash + key.snapshot()) | 1;
  }
}
