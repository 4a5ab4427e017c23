package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.effect.LockCommands;
import io.sandstore.namespace.internal.state.ClusterTime;
import io.sandstore.namespace.internal.state.DateJumps;
import io.sandstore.namespace.internal.state.LinkedFiles;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.wire.BlockRecord;
import io.sandstore.wire.DentryRecord;
import io.sandstore.wire.ExtentRecord;
import io.sandstore.wire.InodeRecord;
import io.sandstore.wire.LinkedRecord;
import io.sandstore.wire.NamespaceHeader;
import io.sandstore.wire.OutcomeRecord;
import io.sandstore.wire.SessionRecord;
import io.sandstore.wire.SnapshotRecord;
import io.sandstore.wire.XattrRecord;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;

/**
 * Reads what {@link NamespaceSnapshot} wrote, of every version. One thread reads and decodes
 * frames, another builds the maps of them; entries come in the order of their keys, so that a map
 * is built in one pass.
 */
public final class SnapshotLoader {

  private final NamespaceState namespace;
  private final Optional<Executor> other;

  /** Filled as inodes are decoded, which come before the names that share their keys. */
  private final Packing.Index inodes = new Packing.Index();

  private final Map<Integer, Part<?, ?>> parts;
  private int version;
  private NamespaceHeader header = NamespaceHeader.getDefaultInstance();

  /**
   * @param other runs what reads ahead; without it one thread does all
   */
  public SnapshotLoader(NamespaceState namespace, Optional<Executor> other) {
    this.namespace = namespace;
    this.other = other;
    this.parts =
        Map.of(
            NamespaceFrame.INODES,
            new Part<>(
                () -> namespace.tree.inodes,
                () -> new Packing.Inodes(inodes, version >= NamespaceSnapshot.VERSION_POSIX),
                NamespaceHeader::getInodes,
                (id, inode) -> namespace.tree.directories += inode.isDirectory() ? 1 : 0),
            NamespaceFrame.DENTRIES,
            new Part<>(
                () -> namespace.tree.dentries, // which the level in the header gives its order
                () -> new Packing.Dentries(inodes),
                NamespaceHeader::getDentries,
                (name, inode) -> {}),
            NamespaceFrame.EXTENTS,
            new Part<>(
                () -> namespace.extents.runs,
                Packing.Extents::new,
                NamespaceHeader::getExtents,
                (offset, run) -> {}),
            NamespaceFrame.BLOCKS,
            new Part<>(
                () -> namespace.blocks.blocks,
                Packing.Blocks::new,
                NamespaceHeader::getBlocks,
                namespace.blocks::judge));
  }

  /** Replaces the whole state; the caller holds the write lock. */
  public void load(InputStream in) throws IOException {
    clear();
    PushbackInputStream stream = new PushbackInputStream(new BufferedInputStream(in, 64 << 10));
    int first = stream.read();
    if (first > 0) {
      stream.unread(first);
      loadRecords(stream);
    } else if (first == 0) {
      loadFrames(stream);
    }
    namespace.quotas.recount(namespace.tree.inodes.all().values());
  }

  void clear() {
    namespace.history.clear();
    namespace.tree.clear();
    namespace.extents.clear();
    namespace.blocks.clear();
    namespace.sessions.clear();
    namespace.orphans.clear();
    namespace.tree.unnamed.clear();
    namespace.xattrs.clear();
    namespace.locks.clear();
    namespace.accounts.all.clear();
    namespace.linked.names.clear();
    namespace.copies.clear();
    namespace.copyIndex.clear();
    namespace.quotas.clear();
    namespace.schedules.records.clear();
    namespace.journals.rows.clear();
  }

  /** Loads one frame of records. */
  void loadRecords(NamespaceFrame frame) throws IOException {
    for (SnapshotRecord record : Records.of(frame).records()) {
      accept(record);
    }
  }

  NamespaceHeader header() {
    return header;
  }

  /** Versions 1 and 2. */
  private void loadRecords(InputStream in) throws IOException {
    SnapshotRecord record;
    while ((record = SnapshotRecord.parseDelimitedFrom(in)) != null) {
      accept(record);
    }
  }

  private void loadFrames(InputStream in) throws IOException {
    version = in.read();
    if (version == DiskSnapshot.VERSION_WITHOUT_SAVED_ROWS || version == DiskSnapshot.VERSION) {
      throw new IOException(
          "the namespace snapshot has format version %d, which needs metadata on disk"
              .formatted(version));
    }
    if (version < NamespaceSnapshot.VERSION_BEFORE_POSIX || version > NamespaceSnapshot.VERSION) {
      throw new IOException(
          "the namespace snapshot has format version %d; this release reads up to %d"
              .formatted(version, NamespaceSnapshot.VERSION));
    }
    Ahead.Source<Frame> source = () -> decode(NamespaceFrame.read(in));
    if (other.isEmpty()) {
      build(source);
      return;
    }
    try (Ahead<Frame> frames = new Ahead<>(other.get(), source)) {
      build(frames::next);
    }
  }

  private Frame decode(Optional<NamespaceFrame> frame) throws IOException {
    if (frame.isEmpty()) {
      return new End();
    }
    if (frame.get().kind() == NamespaceFrame.RECORDS) {
      return Records.of(frame.get());
    }
    Part<?, ?> part = parts.get(frame.get().kind());
    if (part == null) {
      throw Packed.damaged();
    }
    return part.decode(frame.get());
  }

  private void build(Ahead.Source<Frame> frames) throws IOException {
    Frame frame = frames.next();
    while (!(frame instanceof End)) {
      frame =
          switch (frame) {
            case Records(List<SnapshotRecord> records) -> {
              for (SnapshotRecord record : records) {
                accept(record);
              }
              yield frames.next();
            }
            case Entries<?, ?> entries -> entries.build(header, frames);
            case End end -> end;
          };
    }
    for (Part<?, ?> part : parts.values()) {
      if (part.map.get().size() != part.size.applyAsInt(header)) {
        throw Packed.damaged();
      }
    }
  }

  /** What a frame holds. */
  private sealed interface Frame {}

  private record End() implements Frame {}

  private record Records(List<SnapshotRecord> records) implements Frame {
    static Records of(NamespaceFrame frame) throws IOException {
      Packed.In in = new Packed.In(frame.bytes());
      List<SnapshotRecord> records = new ArrayList<>();
      while (!in.ended()) {
        records.add(SnapshotRecord.parseFrom(in.raw(in.count())));
      }
      return new Records(records);
    }
  }

  private record Entries<K extends Comparable<K>, V>(Part<K, V> part, List<Map.Entry<K, V>> rows)
      implements Frame {

    /** Builds the map of this frame and those that follow; returns the first that is not of it. */
    Frame build(NamespaceHeader header, Ahead.Source<Frame> frames) throws IOException {
      if (!(part.map.get().stored() instanceof FrozenMap<K, V> map)) {
        throw Packed.damaged();
      }
      ArrayDeque<Map.Entry<K, V>> pending = new ArrayDeque<>(rows);
      try {
        map.load(part.size.applyAsInt(header), () -> next(pending, frames));
      } catch (IllegalArgumentException | NoSuchElementException e) {
        throw new IOException("snapshot entries are out of order or missing", e);
      } catch (UncheckedIOException e) {
        throw e.getCause();
      }
      Frame following = frames.next();
      if (!pending.isEmpty() || part.own(following).isPresent()) {
        throw new IOException("the snapshot has more entries than its header declares");
      }
      return following;
    }

    private Map.Entry<K, V> next(ArrayDeque<Map.Entry<K, V>> pending, Ahead.Source<Frame> frames) {
      if (pending.isEmpty()) {
        try {
          pending.addAll(part.own(frames.next()).orElseThrow().rows);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
      Map.Entry<K, V> row = pending.remove();
      part.loaded.accept(row.getKey(), row.getValue());
      return row;
    }
  }

  /**
   * One of the large maps.
   *
   * @param size how many entries it will have
   * @param loaded told of every entry
   */
  private record Part<K extends Comparable<K>, V>(
      Supplier<Table<K, V>> map,
      Supplier<Packing<K, V>> packing,
      ToIntFunction<NamespaceHeader> size,
      BiConsumer<K, V> loaded) {

    Entries<K, V> decode(NamespaceFrame frame) throws IOException {
      Packed.In in = new Packed.In(frame.bytes());
      Packing<K, V> unpacking = packing.get();
      List<Map.Entry<K, V>> rows = new ArrayList<>(frame.entries());
      for (int i = 0; i < frame.entries(); i++) {
        rows.add(unpacking.unpack(in));
      }
      return new Entries<>(this, rows);
    }

    @SuppressWarnings("unchecked") // the frame was decoded by this part
    Optional<Entries<K, V>> own(Frame frame) {
      return frame instanceof Entries<?, ?> entries && equals(entries.part)
          ? Optional.of((Entries<K, V>) entries)
          : Optional.empty();
    }
  }

  /** Takes a record of any version. */
  private void accept(SnapshotRecord record) throws IOException {
    switch (record.getRecordCase()) {
      case HEADER -> {
        NamespaceHeader h = record.getHeader();
        header = h;
        namespace.tree.nextInode = h.getNextInode();
        namespace.blocks.next = h.getNextBlock();
        namespace.blocks.floor = h.getBlockFloor();
        namespace.sessions.next = h.getNextSession();
        namespace.accounts.chosen = h.getChosenIds();
        namespace.accounts.revokedUids.addAll(h.getRevokedUidsList());
        namespace.history.moments.reservedInodes = h.getSnapshotInodes();
        namespace.time = ClusterTime.of(h);
        namespace.dateJumps = DateJumps.of(h);
        namespace.restoreLevel(h.getLevel());
      }
      case INODE -> {
        InodeRecord r = record.getInode();
        Inode inode = Inode.of(r.getAttributes(), r.getParent(), r.getTarget());
        namespace.tree.inodes.put(inode.id(), inode);
        namespace.tree.directories += inode.isDirectory() ? 1 : 0;
      }
      case DENTRY -> {
        DentryRecord r = record.getDentry();
        namespace.tree.link(new Keys.Dentry(r.getParent(), r.getName()), r.getInode());
      }
      case EXTENT -> {
        ExtentRecord r = record.getExtent();
        namespace.extents.runs.put(
            new Keys.Offset(r.getInode(), r.getOffset()),
            new Keys.Run(r.getLength(), r.getBlock(), r.getBlockOffset()));
      }
      case BLOCK -> {
        BlockRecord r = record.getBlock();
        namespace.blocks.put(
            r.getBlock(), new Keys.Block(r.getLength(), r.getReferences(), r.getWhere()));
      }
      case SESSION -> {
        SessionRecord r = record.getSession();
        namespace.sessions.sessions.put(
            r.getId(),
            new Keys.Session(
                r.getNonce(),
                r.getOwner(),
                r.getUsedMs(),
                r.getAcknowledgedBelow(),
                r.getOutcomes(),
                Keys.Reserved.of(r.getReservedFrom(), r.getReservedEnd())));
      }
      case OUTCOME -> {
        OutcomeRecord r = record.getOutcome();
        namespace.sessions.outcomes.put(
            new Keys.Request(r.getSession(), r.getSequence()), r.getOutcome());
      }
      case ORPHAN ->
          namespace.orphans.put(record.getOrphan().getInode(), record.getOrphan().getUsedMs());
      case XATTR -> {
        XattrRecord r = record.getXattr();
        namespace.xattrs.keep(new Keys.Xattr(r.getInode(), r.getName()), r.getValue());
      }
      case LOCKS ->
          namespace.locks.load(record.getLocks().getInode(), LockCommands.of(record.getLocks()));
      case UNNAMED_TREE ->
          namespace.tree.unnamed.records.put(
              record.getUnnamedTree().getRoot(), record.getUnnamedTree());
      case COPIED_FILE -> namespace.tree.unnamed.load(record.getCopiedFile());
      case ACCOUNT -> namespace.accounts.keep(record.getAccount());
      case LINKED -> {
        LinkedRecord r = record.getLinked();
        namespace.linked.names.put(new LinkedFiles.In(r.getFile(), r.getDirectory()), r.getNames());
      }
      case TREE -> namespace.copies.put(record.getTree().getRoot(), record.getTree());
      case JOURNAL -> namespace.journals.put(record.getJournal());
      case SCHEDULE -> namespace.schedules.put(record.getSchedule());
      case QUOTA -> namespace.quotas.records.put(record.getQuota().getId(), record.getQuota());
      case MOMENT -> namespace.history.moments.add(SavedFormat.moment(record.getMoment()));
      case SAVED_ROW -> SavedFormat.load(namespace, record.getSavedRow());
      case QUOTA_RESERVATION -> namespace.quotas.reservations.put(record.getQuotaReservation());
      case QUOTA_MOVE ->
          namespace.quotas.moves.put(
              (long) record.getQuotaMove().getProject(), record.getQuotaMove());
      case QUOTA_VISIT ->
          namespace.quotas.visits.put(record.getQuotaVisit().getPosition(), record.getQuotaVisit());
      case SPENT_BLOCK -> namespace.blocks.spent.ids.put(record.getSpentBlock(), true);
      case SPENT_BITMAP ->
          namespace.blocks.spent.bitmaps.put(
              record.getSpentBitmap().getFirst(), record.getSpentBitmap().getBits());
      case RECORD_NOT_SET ->
          throw new IOException(
              "the snapshot has a record type that this release does not support");
    }
  }
}
