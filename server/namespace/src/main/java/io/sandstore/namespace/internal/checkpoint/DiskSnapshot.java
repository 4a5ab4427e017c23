package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.replication.Format;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.StateMachine;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Iterator;
import java.util.Optional;
import java.util.concurrent.locks.Lock;

/**
 * A snapshot of a namespace whose large tables are on disk (decision 65). It commits their changes
 * and refers to the resulting checkpoint. Only a snapshot for another member contains the
 * checkpoint.
 *
 * <pre>
 *   0 | version 6 or 8 | checkpoint ID 8 | contained 1 | [checkpoint]
 *     | length 4 | {@link Totals} | {@link NamespaceSnapshot} of the tables on the heap
 * </pre>
 */
public final class DiskSnapshot implements StateMachine.Frozen {
  static final int VERSION_WITHOUT_SAVED_ROWS = 6;
  static final int VERSION = 8;

  private record Header(int version, long checkpoint) {}

  private final DiskTables disk;
  private final Lock lock;
  private final NamespaceSnapshot onHeap;
  private final Runnable onCommit;
  private final Packed.Out totals;
  private final Iterator<SortedStore.Row> changes;
  private final long base;
  private final int version;
  private long checkpoint;

  /**
   * Freezes the tables. The caller holds the lock.
   *
   * @param onCommit runs under the lock when the changes have left the heap
   */
  public DiskSnapshot(
      NamespaceState state,
      DiskTables disk,
      Lock lock,
      NamespaceSnapshot onHeap,
      Runnable onCommit) {
    this.disk = disk;
    this.lock = lock;
    this.onHeap = onHeap;
    this.onCommit = onCommit;
    this.version =
        Format.NAMESPACE_ON_DISK_V8.isAllowedAt(state.level.number())
            ? VERSION
            : VERSION_WITHOUT_SAVED_ROWS;
    this.totals = Totals.write(state, disk, version);
    this.changes = disk.freeze();
    this.base = disk.checkpoint;
  }

  @Override
  public void writeTo(OutputStream out) throws IOException {
    checkpoint = disk.store.commit(base, changes);
    lock.lock();
    try {
      disk.committed(base, checkpoint);
      onCommit.run();
    } finally {
      lock.unlock();
    }
    writeHeader(out, new Header(version, checkpoint), false);
    new DataOutputStream(out).writeInt(totals.length());
    out.write(totals.bytes(), 0, totals.length());
    onHeap.writeTo(out);
  }

  @Override
  public void published() throws IOException {
    disk.store.keepOnly(checkpoint);
  }

  @Override
  public void close() {
    onHeap.close();
  }

  /**
   * Replaces the whole state. The caller holds the lock.
   *
   * @return true if the snapshot was one of the heap engine, and was converted
   */
  public static boolean load(NamespaceState state, DiskTables disk, InputStream snapshot)
      throws IOException {
    InputStream in = new BufferedInputStream(snapshot);
    if (isOfHeap(in)) {
      in.skipNBytes(Short.BYTES);
      new HeapImport(state, disk, in).run();
      return true;
    }
    Header header = readCheckpoint(disk.store, in);
    disk.checkpoint = header.checkpoint;
    disk.store.open(disk.checkpoint);
    byte[] totals = in.readNBytes(new DataInputStream(in).readInt());
    new SnapshotLoader(state, Optional.empty()).load(in);
    Totals.read(state, disk, header.version, new Packed.In(totals));
    return false;
  }

  /** Peeks at the version. Those before feature level 10 are not converted. */
  private static boolean isOfHeap(InputStream in) throws IOException {
    in.mark(Short.BYTES);
    int version = new DataInputStream(in).readShort();
    in.reset();
    return version == NamespaceSnapshot.VERSION_TREES || version == NamespaceSnapshot.VERSION;
  }

  /** Copies a snapshot, with its checkpoint. */
  public static void export(SortedStore store, InputStream snapshot, OutputStream out)
      throws IOException {
    InputStream in = new BufferedInputStream(snapshot);
    if (isOfHeap(in)) { // Its conversion is not published yet.
      in.transferTo(out);
      return;
    }
    Header header = readCheckpoint(store, in);
    writeHeader(out, header, true);
    store.export(header.checkpoint, out);
    in.transferTo(out);
  }

  private static void writeHeader(OutputStream out, Header header, boolean contained)
      throws IOException {
    DataOutputStream data = new DataOutputStream(out);
    data.writeShort(header.version);
    data.writeLong(header.checkpoint);
    data.writeBoolean(contained);
  }

  private static Header readCheckpoint(SortedStore store, InputStream in) throws IOException {
    DataInputStream data = new DataInputStream(in);
    int version = data.readShort();
    if (version != VERSION && version != VERSION_WITHOUT_SAVED_ROWS) {
      throw new IOException(
          "the namespace snapshot has format version %d; with metadata on disk this release reads %d and %d"
              .formatted(version, VERSION_WITHOUT_SAVED_ROWS, VERSION));
    }
    long checkpoint = data.readLong();
    if (data.readBoolean()) {
      store.receive(checkpoint, in);
    }
    return new Header(version, checkpoint);
  }
}
