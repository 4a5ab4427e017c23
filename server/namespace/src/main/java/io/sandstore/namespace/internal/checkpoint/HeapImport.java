package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.SortedStore.Row;
import io.sandstore.wire.NamespaceHeader;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.zip.CRC32C;

/**
 * Converts a snapshot of the heap engine into a checkpoint (decision 79). The rows stream into one
 * commit, a frame at a time, so the conversion needs less heap than the snapshot did. The snapshot
 * stays the durable state until another one refers to the checkpoint.
 */
final class HeapImport {

  private static final int PAGE_ROWS = 1024;

  /** The number of rows of a table, and a checksum that does not depend on their order. */
  private record Tally(long rows, long checksum) {

    static final Tally NONE = new Tally(0, 0);

    Tally plus(Row row) {
      CRC32C crc = new CRC32C();
      crc.update(row.key());
      crc.update(row.value());
      return new Tally(rows + 1, checksum + crc.getValue());
    }
  }

  private final NamespaceState state;
  private final DiskTables disk;
  private final InputStream frames;
  private final SnapshotLoader loader;
  private final Map<Byte, Tally> written = new HashMap<>();

  /**
   * @param frames the snapshot after its version
   */
  HeapImport(NamespaceState state, DiskTables disk, InputStream frames) {
    this.state = state;
    this.disk = disk;
    this.frames = frames;
    this.loader = new SnapshotLoader(state, Optional.empty());
  }

  /** Replaces the whole state. The caller holds the lock. */
  void run() throws IOException {
    disk.checkpoint = SortedStore.NO_CHECKPOINT;
    disk.store.open(SortedStore.NO_CHECKPOINT);
    loader.clear();
    try {
      disk.checkpoint = disk.store.commit(SortedStore.NO_CHECKPOINT, new Rows());
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    for (DiskTable<?, ?> table : disk.all) {
      Tally expected = written.getOrDefault(table.prefix(), Tally.NONE);
      Tally found = stored(table.prefix());
      if (!found.equals(expected)) {
        throw new IOException(
            "cannot convert the metadata: table '%c' has %s, but the snapshot has %s"
                .formatted((char) table.prefix(), found, expected));
      }
      table.attach(found.rows);
    }
    NamespaceHeader header = loader.header();
    if (disk.tables.inodes().size() != header.getInodes()
        || disk.tables.dentries().size() != header.getDentries()
        || disk.tables.extents().size() != header.getExtents()
        || disk.tables.blocks().size() != header.getBlocks()) {
      throw Packed.damaged();
    }
    state.quotas.recount(state.tree.inodes.all().values());
  }

  private Tally stored(byte prefix) {
    Tally tally = Tally.NONE;
    byte[] from = {prefix};
    byte[] to = {(byte) (prefix + 1)};
    for (List<Row> page; !(page = disk.store.scan(from, to, PAGE_ROWS)).isEmpty(); ) {
      for (Row row : page) {
        tally = tally.plus(row);
      }
      from = Arrays.copyOf(page.getLast().key(), page.getLast().key().length + 1);
    }
    return tally;
  }

  private List<Row> rowsOf(NamespaceFrame frame) throws IOException {
    return switch (frame.kind()) {
      case NamespaceFrame.INODES ->
          unpack(
              frame,
              new Packing.Inodes(new Packing.Index(), true),
              RowFormat.INODES,
              (_, inode) -> state.tree.directories += inode.isDirectory() ? 1 : 0);
      case NamespaceFrame.DENTRIES ->
          unpack(
              frame, new Packing.Dentries(new Packing.Index()), RowFormat.DENTRIES, (_, _) -> {});
      case NamespaceFrame.EXTENTS ->
          unpack(frame, new Packing.Extents(), RowFormat.EXTENTS, (_, _) -> {});
      case NamespaceFrame.BLOCKS ->
          unpack(frame, new Packing.Blocks(), RowFormat.BLOCKS, state.blocks::judge);
      case NamespaceFrame.RECORDS -> {
        loader.loadRecords(frame); // Some are rows of tables on disk, and the others stay.
        yield disk.all.stream().flatMap(table -> table.drain().stream()).toList();
      }
      default -> throw Packed.damaged();
    };
  }

  private static <K, V> List<Row> unpack(
      NamespaceFrame frame, Packing<K, V> packing, RowFormat<K, V> format, BiConsumer<K, V> count)
      throws IOException {
    Packed.In in = new Packed.In(frame.bytes());
    Packed.Out scratch = new Packed.Out();
    List<Row> rows = new ArrayList<>(frame.entries());
    for (int i = 0; i < frame.entries(); i++) {
      Map.Entry<K, V> entry = packing.unpack(in);
      count.accept(entry.getKey(), entry.getValue());
      rows.add(
          new Row(
              format.encodeKey(entry.getKey()),
              format.encodeValue(Optional.of(entry.getValue()), scratch)));
    }
    return rows;
  }

  private final class Rows implements Iterator<Row> {

    private Iterator<Row> ofFrame = Collections.emptyIterator();

    @Override
    public boolean hasNext() {
      try {
        while (!ofFrame.hasNext()) {
          Optional<NamespaceFrame> frame = NamespaceFrame.read(frames);
          if (frame.isEmpty()) {
            return false;
          }
          ofFrame = rowsOf(frame.get()).iterator();
        }
        return true;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public Row next() {
      if (!hasNext()) {
        throw new NoSuchElementException();
      }
      Row row = ofFrame.next();
      written.put(row.key()[0], written.getOrDefault(row.key()[0], Tally.NONE).plus(row));
      return row;
    }
  }
}
