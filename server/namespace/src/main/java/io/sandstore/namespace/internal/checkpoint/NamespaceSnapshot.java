package io.sandstore.namespace.internal.checkpoint;

import com.google.protobuf.ByteString;
import io.sandstore.lock.internal.FileLocks;
import io.sandstore.namespace.internal.effect.LockCommands;
import io.sandstore.namespace.internal.state.LinkedFiles;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.UnnamedTrees;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.HeapTable;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Format;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.BlockRecord;
import io.sandstore.wire.DentryRecord;
import io.sandstore.wire.ExtentRecord;
import io.sandstore.wire.InodeRecord;
import io.sandstore.wire.LinkedRecord;
import io.sandstore.wire.NamespaceHeader;
import io.sandstore.wire.OrphanRecord;
import io.sandstore.wire.OutcomeRecord;
import io.sandstore.wire.SessionRecord;
import io.sandstore.wire.SnapshotRecord;
import io.sandstore.wire.SpentBitmap;
import io.sandstore.wire.XattrRecord;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;

/**
 * The namespace at one moment, in key order: equal states give equal bytes. Slices are copied under
 * the lock and written without it.
 *
 * <pre>
 *   0 | version 3 to 5, or 7 | frames, the first with the header, then those of one map after the other
 * </pre>
 *
 * <p>A frame's kind says what its entries are: records of protobuf, each behind its length, or
 * those of one of the large maps as {@link Packing} lays them out. Versions 1 and 2 were a stream
 * of records and nothing else; to them this one begins with an empty record, which they refuse.
 * Version 4 is what version 3 is, with what came with {@code FeatureLevel.POSIX}: parts of
 * milliseconds and devices in inodes, names in another order, extended attributes. Version 5 has
 * flags and a project above the mode of each inode, and records of quotas, snapshots and clones.
 * Version 7 adds the records of copy-on-write snapshots.
 *
 * <p>The version written is the newest that the state's feature level allows: see {@link Format}.
 * Version 2 is the newest that release 0.1.0 reads.
 */
public final class NamespaceSnapshot implements StateMachine.Frozen {

  /** Of a state at a feature level of which version 3 knows all: that release can read it. */
  static final int VERSION_BEFORE_POSIX = 3;

  static final int VERSION_POSIX = 4;
  static final int VERSION_TREES = 5;
  static final int VERSION = 7;
  private static final int SLICE = 1024;

  private final ReentrantReadWriteLock lock;
  private final BlockSink sink;

  /** Runs under the write lock, after the rows that were kept for this snapshot are dropped. */
  private final Runnable onRelease;

  private final NamespaceHeader header;
  private final List<Part<?, ?>> parts;

  /** Under the lock. */
  private boolean closed;

  /** Freezes the tables that are on the heap; the caller holds the write lock. */
  public NamespaceSnapshot(
      NamespaceState namespace, ReentrantReadWriteLock lock, BlockSink sink, Runnable onRelease) {
    this.onRelease = onRelease;
    this.lock = lock;
    this.sink = sink;
    NamespaceHeader all = header(namespace);
    this.header =
        namespace.tree.inodes.stored() instanceof FrozenMap<?, ?> ? all : withoutCounts(all);
    this.parts =
        parts(namespace).stream().filter(part -> part.map instanceof HeapTable<?, ?>).toList();
    parts.forEach(part -> part.onHeap().freeze());
  }

  /** Returns the part of the state that is in no table. */
  public static NamespaceHeader header(NamespaceState namespace) {
    NamespaceHeader.Builder header =
        NamespaceHeader.newBuilder()
            .setNextInode(namespace.tree.nextInode)
            .setNextBlock(namespace.blocks.next)
            .setBlockFloor(namespace.blocks.floor)
            .setNextSession(namespace.sessions.next)
            .setInodes((int) namespace.tree.inodes.size())
            .setDentries((int) namespace.tree.dentries.size())
            .setExtents((int) namespace.extents.runs.size())
            .setBlocks((int) namespace.blocks.blocks.size())
            .setSnapshotInodes(namespace.history.moments.reservedInodes)
            .setChosenIds(namespace.accounts.chosen)
            .addAllRevokedUids(namespace.accounts.revokedUids)
            .setLevel(namespace.level.number());
    namespace.time.writeTo(header);
    namespace.dateJumps.writeTo(header);
    return header.build();
  }

  /** Only the frames of the large maps need entry counts. */
  private static NamespaceHeader withoutCounts(NamespaceHeader header) {
    return header.toBuilder().clearInodes().clearDentries().clearExtents().clearBlocks().build();
  }

  /** Inodes are read before the names that share their keys. */
  private static List<Part<?, ?>> parts(NamespaceState namespace) {
    boolean posix = namespace.semantics().isPosix();
    return List.of(
        new Part<>(
            NamespaceFrame.INODES,
            namespace.tree.inodes,
            () -> new Packing.Inodes(new Packing.Index(), posix)::pack,
            NamespaceSnapshot::inode),
        new Part<>(
            NamespaceFrame.DENTRIES,
            namespace.tree.dentries,
            () -> new Packing.Dentries(new Packing.Index())::pack,
            NamespaceSnapshot::dentry),
        new Part<>(
            NamespaceFrame.EXTENTS,
            namespace.extents.runs,
            () -> new Packing.Extents()::pack,
            NamespaceSnapshot::extent),
        new Part<>(
            NamespaceFrame.BLOCKS,
            namespace.blocks.blocks,
            () -> new Packing.Blocks()::pack,
            NamespaceSnapshot::block),
        records(namespace.sessions.sessions, NamespaceSnapshot::record),
        records(namespace.sessions.outcomes, NamespaceSnapshot::record),
        records(namespace.orphans, NamespaceSnapshot::orphan),
        records(namespace.xattrs.values, NamespaceSnapshot::record),
        records(namespace.locks.files, NamespaceSnapshot::locks),
        records(namespace.linked.names, NamespaceSnapshot::linked),
        records(
            namespace.tree.unnamed.records,
            (_, unnamed) -> SnapshotRecord.newBuilder().setUnnamedTree(unnamed).build()),
        records(
            namespace.tree.unnamed.copiedFiles,
            (original, copy) ->
                SnapshotRecord.newBuilder()
                    .setCopiedFile(UnnamedTrees.toRecord(original, copy))
                    .build()),
        records(namespace.copies, (_, copy) -> SnapshotRecord.newBuilder().setTree(copy).build()),
        records(
            namespace.quotas.records,
            (_, quota) -> SnapshotRecord.newBuilder().setQuota(quota).build()),
        records(
            namespace.quotas.reservations.rows,
            (_, row) -> SnapshotRecord.newBuilder().setQuotaReservation(row).build()),
        records(
            namespace.quotas.moves,
            (_, move) -> SnapshotRecord.newBuilder().setQuotaMove(move).build()),
        records(
            namespace.quotas.visits,
            (_, visit) -> SnapshotRecord.newBuilder().setQuotaVisit(visit).build()),
        records(
            namespace.schedules.records,
            (_, schedule) -> SnapshotRecord.newBuilder().setSchedule(schedule).build()),
        records(
            namespace.journals.rows,
            (_, row) -> SnapshotRecord.newBuilder().setJournal(row).build()),
        records(
            namespace.blocks.spent.ids,
            (block, spent) -> SnapshotRecord.newBuilder().setSpentBlock(block).build()),
        records(
            namespace.blocks.spent.bitmaps,
            (first, bits) ->
                SnapshotRecord.newBuilder()
                    .setSpentBitmap(SpentBitmap.newBuilder().setFirst(first).setBits(bits))
                    .build()),
        records(
            namespace.accounts.all,
            (key, account) -> SnapshotRecord.newBuilder().setAccount(account).build()),
        // After the live rows, which would otherwise be saved while they are loaded.
        records(namespace.history.moments.all, (_, moment) -> SavedFormat.record(moment)),
        records(namespace.history.saved.rows, SavedFormat::record));
  }

  /** A map, and how its entries are encoded: packed into frames, or as records of version 2. */
  private record Part<K extends Comparable<K>, V>(
      int kind,
      Table<K, V> map,
      Supplier<Packer<K, V>> packer,
      BiFunction<K, V, SnapshotRecord> record) {

    Part {
      map = map.stored();
    }

    void accept(TableVisitor visitor) {
      visitor.visit(map, packer);
    }

    HeapTable<K, V> onHeap() {
      return (HeapTable<K, V>) map;
    }

    void writeLive(OutputStream out) throws IOException {
      FrameWriter<K, V> frames = new FrameWriter<>(out, this, true);
      frames.write(map.all().entrySet());
      frames.flush();
    }
  }

  /** Lays one entry after the other into a frame. */
  @FunctionalInterface
  public interface Packer<K, V> {
    void pack(Packed.Out out, K key, V value);
  }

  /** Receives a stored table, and the encoding of its rows. */
  public interface TableVisitor {
    <K extends Comparable<K>, V> void visit(Table<K, V> table, Supplier<Packer<K, V>> packer);
  }

  /** Visits every table that {@link #digest} covers. */
  public static void forEachTable(NamespaceState namespace, TableVisitor visitor) {
    parts(namespace).forEach(part -> part.accept(visitor));
  }

  private static <K extends Comparable<K>, V> Part<K, V> records(
      Table<K, V> map, BiFunction<K, V, SnapshotRecord> record) {
    return new Part<>(
        NamespaceFrame.RECORDS,
        map,
        () -> (out, key, value) -> pack(out, record.apply(key, value)),
        record);
  }

  private static void pack(Packed.Out out, SnapshotRecord record) {
    byte[] bytes = record.toByteArray();
    out.unsigned(bytes.length);
    out.raw(bytes, 0, bytes.length);
  }

  private static final class FrameWriter<K extends Comparable<K>, V> {
    private final OutputStream out;
    private final Part<K, V> part;
    private final boolean framed;
    private final Packed.Out frame = new Packed.Out();
    private Packer<K, V> packer;
    private int entries;

    FrameWriter(OutputStream out, Part<K, V> part, boolean framed) {
      this.framed = framed;
      this.out = out;
      this.part = framed ? part : records(part.map, part.record);
      this.packer = this.part.packer.get();
    }

    void write(Iterable<Map.Entry<K, V>> some) throws IOException {
      for (Map.Entry<K, V> entry : some) {
        packer.pack(frame, entry.getKey(), entry.getValue());
        if (++entries == NamespaceFrame.ENTRIES || frame.length() >= NamespaceFrame.BYTES) {
          flush();
        }
      }
    }

    void flush() throws IOException {
      if (entries > 0) {
        if (framed) {
          NamespaceFrame.write(out, part.kind, entries, frame);
        } else {
          out.write(frame.bytes(), 0, frame.length());
        }
        frame.clear();
        entries = 0;
        packer = part.packer.get();
      }
    }
  }

  private static int version(int level) {
    if (Format.NAMESPACE_V5.isAllowedAt(level)) {
      return Format.NAMESPACE_V7.isAllowedAt(level) ? VERSION : VERSION_TREES;
    }
    return Format.NAMESPACE_V4.isAllowedAt(level) ? VERSION_POSIX : VERSION_BEFORE_POSIX;
  }

  private static void writeHeader(OutputStream out, NamespaceHeader header) throws IOException {
    out.write(new byte[] {0, (byte) version(header.getLevel())});
    Packed.Out frame = new Packed.Out();
    pack(frame, SnapshotRecord.newBuilder().setHeader(header).build());
    NamespaceFrame.write(out, NamespaceFrame.RECORDS, 1, frame);
  }

  @Override
  public void writeTo(OutputStream out) throws IOException {
    boolean framed = Format.NAMESPACE_V3.isAllowedAt(header.getLevel());
    if (framed) {
      writeHeader(out, header);
    } else {
      SnapshotRecord.newBuilder().setHeader(withoutCounts(header)).build().writeDelimitedTo(out);
    }
    for (Part<?, ?> part : parts) {
      writeFrozen(part, out, framed);
    }
    close();
    sink.force();
  }

  private <K extends Comparable<K>, V> void writeFrozen(
      Part<K, V> part, OutputStream out, boolean framed) throws IOException {
    FrameWriter<K, V> frames = new FrameWriter<>(out, part, framed);
    for (var slice = nextSlice(part); !slice.isEmpty(); slice = nextSlice(part)) {
      frames.write(slice);
    }
    frames.flush();
  }

  private <K extends Comparable<K>, V> List<Map.Entry<K, V>> nextSlice(Part<K, V> part)
      throws IOException {
    lock.writeLock().lock();
    try {
      if (closed) {
        throw new IOException("the state was released before the snapshot was written");
      }
      return part.onHeap().nextSlice(SLICE);
    } finally {
      lock.writeLock().unlock();
    }
  }

  /** A checksum of what a snapshot of this moment would hold; the caller holds a lock. */
  public static long digest(NamespaceState namespace) {
    CRC32C crc = new CRC32C();
    OutputStream out = new CheckedOutputStream(OutputStream.nullOutputStream(), crc);
    try {
      writeHeader(out, header(namespace));
      for (Part<?, ?> part : parts(namespace)) {
        part.writeLive(out);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return crc.getValue();
  }

  @Override
  public void close() {
    lock.writeLock().lock();
    try {
      if (!closed) { // else another one may have frozen it since
        closed = true;
        parts.forEach(part -> part.onHeap().thaw());
        onRelease.run();
      }
    } finally {
      lock.writeLock().unlock();
    }
  }

  private static SnapshotRecord inode(Long id, Inode inode) {
    return SnapshotRecord.newBuilder()
        .setInode(
            InodeRecord.newBuilder()
                .setAttributes(inode.attributes())
                .setParent(inode.parent())
                .setTarget(inode.target()))
        .build();
  }

  private static SnapshotRecord dentry(Keys.Dentry key, Long inode) {
    return SnapshotRecord.newBuilder()
        .setDentry(
            DentryRecord.newBuilder().setParent(key.parent()).setName(key.name()).setInode(inode))
        .build();
  }

  private static SnapshotRecord extent(Keys.Offset key, Keys.Run run) {
    return SnapshotRecord.newBuilder()
        .setExtent(
            ExtentRecord.newBuilder()
                .setInode(key.inode())
                .setOffset(key.offset())
                .setLength(run.length())
                .setBlock(run.block())
                .setBlockOffset(run.blockOffset()))
        .build();
  }

  private static SnapshotRecord block(Long id, Keys.Block block) {
    return SnapshotRecord.newBuilder()
        .setBlock(
            BlockRecord.newBuilder()
                .setBlock(id)
                .setLength(block.length())
                .setReferences(block.references())
                .setWhere(block.where()))
        .build();
  }

  private static SnapshotRecord record(Long id, Keys.Session session) {
    return SnapshotRecord.newBuilder()
        .setSession(
            SessionRecord.newBuilder()
                .setId(id)
                .setNonce(session.nonce())
                .setOwner(session.owner())
                .setUsedMs(session.usedMs())
                .setAcknowledgedBelow(session.acknowledgedBelow())
                .setOutcomes(session.outcomes())
                .setReservedFrom(session.reserved().from())
                .setReservedEnd(session.reserved().end()))
        .build();
  }

  private static SnapshotRecord record(Keys.Request key, ByteString outcome) {
    return SnapshotRecord.newBuilder()
        .setOutcome(
            OutcomeRecord.newBuilder()
                .setSession(key.session())
                .setSequence(key.sequence())
                .setOutcome(outcome))
        .build();
  }

  private static SnapshotRecord locks(Long inode, FileLocks locks) {
    return SnapshotRecord.newBuilder().setLocks(LockCommands.record(inode, locks)).build();
  }

  private static SnapshotRecord record(Keys.Xattr key, ByteString value) {
    return SnapshotRecord.newBuilder()
        .setXattr(
            XattrRecord.newBuilder().setInode(key.inode()).setName(key.name()).setValue(value))
        .build();
  }

  private static SnapshotRecord orphan(Long inode, Long usedMs) {
    return SnapshotRecord.newBuilder()
        .setOrphan(OrphanRecord.newBuilder().setInode(inode).setUsedMs(usedMs))
        .build();
  }

  private static SnapshotRecord linked(LinkedFiles.In in, Integer names) {
    return SnapshotRecord.newBuilder()
        .setLinked(
            LinkedRecord.newBuilder()
                .setFile(in.file())
                .setDirectory(in.directory())
                .setNames(names))
        .build();
  }
}
