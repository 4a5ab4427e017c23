package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.checkpoint.PackedPage.Row;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.namespace.internal.table.XattrTable;
import java.util.Optional;

/** Creates the tables of the metadata engine on the heap. */
public final class HeapTables {
  /** A typical packed key without name and position, and the row's share of its page. */
  private static final long ROW_BYTES = 6;

  private static final int POSITION_BYTES = 5;
  private static final int REFERENCE_BYTES = 4;
  private static final int INLINE_VALUE_MAX = 126;

  // Fixed weights, because compaction and trimming change these values at no cost.
  private static final long RUN_BYTES = 14;
  private static final long PIN_BYTES = 9;
  private static final long SPAN_BYTES = 9;

  private HeapTables() {}

  public static Tables create() {
    return new Tables(
        new FrozenMap<>(Weights::inode),
        new FrozenMap<>(Weights::dentry),
        new FrozenMap<>(Weights::extent),
        new FrozenMap<>(Weights::block),
        new XattrTable(),
        new PackedTable<>(new RowCodec()),
        new PackedTable<>(new IndexCodec()));
  }

  private static long keyWeight(Saved.Key key) {
    return ROW_BYTES
        + (key.position() == 0 ? 0 : POSITION_BYTES)
        + (PackedPage.isInline(key.name()) ? key.name().length() : REFERENCE_BYTES);
  }

  private static final class RowCodec implements PackedTable.Codec<Saved.Key, Object> {
    @Override
    public Row pack(Saved.Key key, Object value) {
      byte[] bytes = SavedFormat.ROWS.encodeValue(Optional.of(value), new Packed.Out(64));
      boolean inline = bytes.length <= INLINE_VALUE_MAX || value instanceof Saved.Pin;
      return new Row(key, inline ? bytes : value);
    }

    @Override
    public Saved.Key key(Saved.Key key) {
      return key;
    }

    @Override
    public Object value(Row row) {
      return row.value() instanceof byte[] bytes
          ? SavedFormat.ROWS.decodeValue(row.key(), bytes)
          : row.value();
    }

    @Override
    public long weight(Row row) {
      String name = row.key().name();
      long key = keyWeight(row.key()) + (PackedPage.isInline(name) ? 0 : Weights.string(name));
      if (!(row.value() instanceof byte[] bytes)) {
        return key + REFERENCE_BYTES + Weights.savedValue(row.value());
      }
      return switch (value(row)) {
        case Keys.Run _ -> key + RUN_BYTES;
        case Saved.Pin pin -> key + PIN_BYTES + SPAN_BYTES * pin.cover().spans().size();
        default -> key + bytes.length;
      };
    }
  }

  private static final class IndexCodec implements PackedTable.Codec<Saved.Indexed, Boolean> {
    @Override
    public Row pack(Saved.Indexed key, Boolean value) {
      return new Row(key.key(), new byte[0]);
    }

    @Override
    public Saved.Indexed key(Saved.Key key) {
      return new Saved.Indexed(key);
    }

    @Override
    public Boolean value(Row row) {
      return true;
    }

    @Override
    public long weight(Row row) {
      return keyWeight(row.key());
    }
  }
}
