package io.sandstore.namespace;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.AdmissionView;
import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.namespace.internal.ExpiryView;
import io.sandstore.namespace.internal.LeaseView;
import io.sandstore.namespace.internal.check.Scans;
import io.sandstore.namespace.internal.checkpoint.DiskSnapshot;
import io.sandstore.namespace.internal.checkpoint.DiskTables;
import io.sandstore.namespace.internal.checkpoint.HeapTables;
import io.sandstore.namespace.internal.checkpoint.NamespaceSnapshot;
import io.sandstore.namespace.internal.checkpoint.SnapshotLoader;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.PartialUploads;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.query.Queries;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.LockWaits;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Format;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.StateMachine;
import io.sandstore.replication.Whereabouts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.ScheduleRecord;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The file system's replicated state machine. The same commands in the same order produce the same
 * tree, outcomes and garbage on every member; the time is part of each batch.
 *
 * <p>This class owns the lock and the public API. {@link NamespaceState} holds the data, {@link
 * CommandExecutor} changes it and {@link Queries} reads it. No other class in this package depends
 * on this one.
 *
 * <p>One thread applies batches; any thread may read. Readers never see a partly applied batch.
 */
public final class Namespace implements StateMachine, Catalog, ExpiryView {

  /** Maximum file size, low enough that offset arithmetic cannot overflow. */
  public static final long FILE_BYTES_MAX = Limits.FILE_BYTES_MAX;

  /** Maximum size of a write whose data is stored in the log entry itself. */
  public static final int INLINE_BYTES_MAX = Limits.INLINE_BYTES_MAX;

  /** Maximum number of extents that one {@code Merge} command replaces. */
  public static final int MERGE_PIECES_MAX = Limits.MERGE_PIECES_MAX;

  /** Maximum number of moves in one {@code Compact} command. */
  public static final int COMPACT_MOVES_MAX = Limits.COMPACT_MOVES_MAX;

  /** Replaying one command takes at least as long as reading this many bytes of log. */
  private static final long COMMAND_BYTES = 256;

  /** Above this many files, a command counts proportionally less than {@link #COMMAND_BYTES}. */
  private static final long FILES = 1_000_000;

  final NamespaceState state;
  private final Optional<DiskTables> disk;
  private final BlockSink sink;
  private final Optional<Executor> other;
  private final ReentrantReadWriteLock lock = new ReentrantReadWriteLock();
  private final CacheSpace cacheSpace;
  private final CommandExecutor commands;
  private final Queries queries;
  private final Scans scans;
  private final AdmissionView admission;
  private final LeaseView leases;
  private final LockWaits lockWaits = new LockWaits();

  /** The log starts at a feature level that metadata on disk cannot replay. */
  private volatile boolean lacksSnapshot;

  /** The state came from a snapshot of the heap engine, and has none of its own yet. */
  private volatile boolean imported;

  /**
   * Creates the namespace of a cluster that predates feature levels. Snapshots load on one thread.
   *
   * @param sink receives inline writes and released blocks
   * @param whereabouts interprets the block locations of the block plane behind the sink
   */
  public Namespace(BlockSink sink, Whereabouts whereabouts) {
    this(sink, whereabouts, FeatureLevel.newest(), FeatureLevel.oldest(), Optional.empty());
  }

  /**
   * Creates a namespace that holds only the root directory.
   *
   * @param known the highest feature level that this member supports
   * @param founded the feature level at the start of the log
   * @param other runs part of the work of loading a snapshot, in parallel with the caller
   */
  public Namespace(
      BlockSink sink,
      Whereabouts whereabouts,
      FeatureLevel known,
      FeatureLevel founded,
      Optional<Executor> other) {
    this(sink, whereabouts, known, founded, other, Optional.empty());
  }

  /**
   * Creates a namespace that keeps its large tables in a store, if one is given. The caller closes
   * the store.
   */
  public Namespace(
      BlockSink sink,
      Whereabouts whereabouts,
      FeatureLevel known,
      FeatureLevel founded,
      Optional<Executor> other,
      Optional<SortedStore> store) {
    this.lacksSnapshot =
        store.isPresent() && !Format.NAMESPACE_ON_DISK.isAllowedAt(founded.number());
    FeatureLevel initial = lacksSnapshot ? Semantics.FIRST_ON_DISK : founded;
    this.disk = store.map(DiskTables::new);
    this.state =
        new NamespaceState(
            disk.map(on -> on.tables).orElseGet(HeapTables::create), whereabouts, known, initial);
    this.sink = sink;
    this.other = other;
    this.commands = new CommandExecutor(state, sink);
    this.cacheSpace = new CacheSpace(state, commands.effects.cache(), lock.readLock());
    this.queries = new Queries(state, commands.effects.locks());
    this.scans = new Scans(state, lock);
    this.admission = new AdmissionView(state, disk.isPresent(), lock.readLock());
    this.leases = new LeaseView(state, queries, lockWaits, lock.readLock());
  }

  /**
   * Lowers the size limit of trees. All members of an in-memory cluster call this before they
   * start.
   */
  public void limitTreesForMemoryProfile() {
    state.tree.walkLimit = BoundedWalk.IN_MEMORY_ENTRIES_MAX;
  }

  // --- Applying the log ---

  /**
   * Applies one batch atomically.
   *
   * @throws LaterReleaseException if the batch needs a later release. None of it was applied, and
   *     no further batch may be
   */
  @Override
  public List<Outcome> apply(long index, Batch batch) {
    List<Outcome> outcomes = new ArrayList<>();
    apply(index, batch, outcomes::addAll);
    return outcomes;
  }

  /** Responses do not wait for the files of inline blocks, which the log has made durable. */
  @Override
  public void apply(long index, Batch batch, Consumer<List<Outcome>> onApplied) {
    if (lacksSnapshot) {
      throw new IllegalStateException(
          "metadata on disk cannot replay a log that starts below feature level 10: empty the"
              + " data directory, so that this node joins from a snapshot");
    }
    commands.requireKnown(index, batch);
    List<Outcome> outcomes = new ArrayList<>(batch.getCommandsCount());
    List<Long> garbage;
    List<Keys.Request> waitsEnded;
    lock.writeLock().lock();
    try {
      state.advanceTime(batch);
      for (Command command : batch.getCommandsList()) {
        state.changes.at(index, outcomes.size() + 1);
        outcomes.add(commands.apply(command));
      }
      scans.applied(index);
      garbage = state.blocks.takeReleased();
      waitsEnded = state.locks.takeEnded();
      measure();
    } finally {
      lock.writeLock().unlock();
    }
    state.changes.tell();
    waitsEnded.forEach(lockWaits::ended);
    onApplied.accept(outcomes);
    if (commands.effects.contents().takeStaged()) {
      try {
        sink.writeStaged();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    if (!garbage.isEmpty()) {
      sink.release(garbage);
    }
  }

  private void measure() {
    cacheSpace.refresh();
    admission.refresh();
  }

  /**
   * Returns the replay cost of commands, in bytes of log. With many files a snapshot is slow to
   * write and to load, so commands count less and snapshots become rarer.
   */
  @Override
  public long effort(int commands) {
    if (disk.isPresent()) {
      return commands * COMMAND_BYTES + disk.get().takeEffort();
    }
    return commands * COMMAND_BYTES * FILES / Math.max(FILES, state.tree.inodes.size());
  }

  /** Returns the estimated heap size of the state, in bytes. */
  @Override
  public long bytes() {
    return admission.bytes();
  }

  @Override
  public long growth(Command command) {
    return admission.cost(command).heapBytes()
        + (isOnDisk() ? admission.affectedBytes(command) : 0);
  }

  @Override
  public long unwrittenBytes() {
    return reading(n -> n.heapBytes() - n.liveBytes());
  }

  @Override
  public boolean isSlow(Command command) {
    Operation<?> operation = Operations.of(command);
    return operation.has(Trait.ON_TREE) || operation.heapLimit().isPresent();
  }

  @Override
  public long brings(Command command) {
    return Operations.of(command).blockBytes();
  }

  @Override
  public long room() {
    return sink.roomToStage();
  }

  @Override
  public void configure(Configuration configuration) {
    lock.writeLock().lock();
    try {
      state.blocks.configure(configuration, state.level);
      sink.configure(configuration);
    } finally {
      lock.writeLock().unlock();
    }
  }

  // --- Snapshots ---

  @Override
  public void force() throws IOException {
    sink.force();
  }

  @Override
  public Frozen freeze() {
    lock.writeLock().lock();
    try {
      imported = false;
      NamespaceSnapshot onHeap = new NamespaceSnapshot(state, lock, sink, this::measure);
      return disk.isEmpty()
          ? onHeap
          : new DiskSnapshot(state, disk.get(), lock.writeLock(), onHeap, this::measure);
    } finally {
      lock.writeLock().unlock();
    }
  }

  /**
   * Replaces the state with that of a snapshot.
   *
   * @throws IOException if the snapshot is unreadable or needs a feature level that this member
   *     does not support
   */
  @Override
  public void restore(InputStream snapshot) throws IOException {
    lock.writeLock().lock();
    try {
      scans.dropAll();
      if (disk.isPresent()) {
        imported = DiskSnapshot.load(state, disk.get(), snapshot);
        lacksSnapshot = false;
      } else {
        new SnapshotLoader(state, other).load(snapshot);
      }
      state.changes.forget();
      measure();
      state.locks.takeEnded();
    } catch (Refused invalid) {
      throw new IOException(
          "the namespace snapshot has an invalid row: " + invalid.getMessage(), invalid);
    } finally {
      lock.writeLock().unlock();
    }
    lockWaits.allEnded();
    sink.restored();
  }

  @Override
  public boolean wantsSnapshot() {
    return imported;
  }

  @Override
  public boolean isOnDisk() {
    return disk.isPresent();
  }

  @Override
  public void export(InputStream snapshot, OutputStream out) throws IOException {
    if (disk.isPresent()) {
      DiskSnapshot.export(disk.get().store, snapshot, out);
    } else {
      snapshot.transferTo(out);
    }
  }

  // --- Reading ---

  /** Runs a query on the local state. The caller must have passed a read barrier. */
  public Answer ask(Query query) {
    return ask(Ask.newBuilder().setQuery(query).build());
  }

  /** Runs a query with the caller's credentials, if the feature level enforces them. */
  public Answer ask(Ask ask) {
    return reading(n -> queries.answer(ask));
  }

  @Override
  public boolean anyQuotaWorkAt(long ageMs) {
    return reading(n -> QuotaCommands.isDue(n, ageMs));
  }

  /** Returns commands that delete snapshots which have expired at a cluster age. */
  @Override
  public List<DeleteSnapshot> expiredSnapshots(long ageMs) {
    return reading(n -> SnapshotCommands.expired(n, ageMs));
  }

  @Override
  public List<ScheduleRecord> dueSchedules(long ageMs) {
    return reading(n -> n.schedules.due(ageMs));
  }

  /** Returns true for a file that has not changed since it was cloned, or is such a clone. */
  public boolean isCloned(long inode) {
    return reading(
        n ->
            Optional.ofNullable(n.tree.inodes.get(inode))
                .filter(file -> file.has(Inode.CLONED))
                .isPresent());
  }

  /** Returns a future that completes at the next change to a file or directory entry. */
  public CompletableFuture<Boolean> nextChange() {
    return state.changes.next();
  }

  /** Returns false until a batch has been applied, since a watch needs a log position. */
  public boolean canBeWatched() {
    return reading(n -> n.changes.hasBegun());
  }

  /** Returns those of the given inodes that are unlinked and will be deleted unless retained. */
  public List<Long> orphansAmong(List<Long> inodes) {
    return reading(n -> inodes.stream().filter(commands.effects.reaper()::needsRetaining).toList());
  }

  /** Returns the cluster's age, the monotonic time by which last use is recorded. */
  @Override
  public long ageMs() {
    return reading(n -> n.time.ageMs());
  }

  @Override
  public int featureLevel() {
    return state.level.number();
  }

  /** Returns the cluster's feature level, which every member supports. */
  public FeatureLevel level() {
    return state.level;
  }

  /** Returns the number of client sessions. */
  public int sessionCount() {
    return reading(n -> n.sessions.sessions.live.size());
  }

  /** Returns true if {@code ReapOrphans} with this time would have an effect. */
  @Override
  public boolean anyOrphanUnusedSince(long timeMs) {
    return reading(
        n ->
            n.orphans.live.values().stream().anyMatch(used -> used < timeMs)
                || PartialUploads.anyWithoutDirectory(n));
  }

  /** Returns true if deleted snapshots still have rows. */
  @Override
  public boolean anySnapshotToTrim() {
    return reading(n -> n.history.needsTrim());
  }

  /** Returns true if any inode has a cache mark. */
  public boolean hasCache() {
    return reading(n -> !n.xattrs.marked.isEmpty());
  }

  /** Scans up to {@code look} directory entries after a position for cache files. */
  public CacheFiles.Page cacheFiles(CacheFiles.Position after, int look) {
    return cacheSpace.cacheFiles(after, look, 0);
  }

  /** Returns the view that decides whether a command may enter the log. Not a stable API. */
  public AdmissionView admission() {
    return admission;
  }

  /** Returns the view that grants and recalls leases. Not a stable API. */
  public LeaseView leases() {
    return leases;
  }

  /** Returns the evictor's view of this namespace. Not a stable API. */
  public CacheSpace cacheSpace() {
    return cacheSpace;
  }

  /** Returns one of a file's blocks that no member holds, if it has any. */
  public OptionalLong blockWithoutReplica(long inode) {
    return cacheSpace.blockWithoutReplica(inode);
  }

  /** Returns the wall-clock time of the last command. */
  public long dateMs() {
    return reading(n -> n.time.dateMs());
  }

  /** Returns true if {@code ExpireLocks} with this time would have an effect. */
  @Override
  public boolean anyLockUnusedSince(long timeMs) {
    return reading(n -> n.sessions.anyUnusedSince(timeMs, n.locks::isUsedBy));
  }

  /**
   * Returns a future that completes when a lock wait may have ended, or immediately if this member
   * does not know the wait. The caller must release it with {@link #forgetWait}.
   */
  public CompletableFuture<Boolean> waitEnds(long inode, long session, long ticket) {
    CompletableFuture<Boolean> ends = lockWaits.add(new Keys.Request(session, ticket));
    if (!reading(n -> n.locks.isWaiting(inode, session, ticket))) {
      ends.complete(true);
    }
    return ends;
  }

  public void forgetWait(long session, long ticket, CompletableFuture<Boolean> ends) {
    lockWaits.remove(new Keys.Request(session, ticket), ends);
  }

  @Override
  public boolean anySessionUnusedSince(long timeMs) {
    return reading(n -> n.sessions.anyUnusedSince(timeMs, _ -> true));
  }

  @Override
  public OptionalLong where(long block) {
    return reading(
        n -> {
          Keys.Block found = n.blocks.blocks.get(block);
          return found == null ? OptionalLong.empty() : OptionalLong.of(n.blocks.where(found));
        });
  }

  /** Returns the length of a referenced block, or 0. */
  @Override
  public int blockLength(long block) {
    return reading(
        n -> {
          Keys.Block found = n.blocks.blocks.get(block);
          return found == null ? 0 : found.length();
        });
  }

  /** Returns one page of the referenced blocks after the given one, in order. */
  @Override
  public List<Long> blocksAfter(long block, int atMost) {
    return rowsAfter(block, atMost).stream().map(Row::block).toList();
  }

  @Override
  public List<Row> rowsAfter(long block, int atMost) {
    return reading(n -> n.blocks.rowsAfter(block, atMost));
  }

  @Override
  public long lastBlock() {
    return reading(
        n ->
            Optional.ofNullable(n.blocks.blocks.last(0L, Long.MAX_VALUE))
                .map(Map.Entry::getKey)
                .orElse(0L));
  }

  /** An extent: a range of a file's bytes that is stored in one block. */
  public record Piece(long inode, long offset, int length, long block, int blockOffset) {
    public long end() {
      return offset + length;
    }
  }

  /** Returns one page of the extents of all files from a position on, in order. */
  public List<Piece> piecesFrom(long inode, long offset, int atMost) {
    return piecesFrom(inode, offset, Long.MAX_VALUE, atMost);
  }

  /** The same, for the inodes below {@code endInode}. */
  public List<Piece> piecesFrom(long inode, long offset, long endInode, int atMost) {
    Keys.Offset from = new Keys.Offset(inode, offset);
    Keys.Offset end = new Keys.Offset(endInode, 0);
    return reading(
        n ->
            Table.head(n.extents.runs.range(from, end), atMost).stream()
                .map(Namespace::piece)
                .toList());
  }

  /**
   * Passes on one page of the extents that only snapshots keep. Not a stable API.
   *
   * @return a piece whose end is the position of the next page, or empty after the last one
   */
  public Optional<Piece> savedPiecesFrom(long inode, long offset, int atMost, List<Piece> page) {
    var found = reading(n -> n.history.savedExtents().scan(new Keys.Offset(inode, offset), atMost));
    found.extents().forEach(extent -> page.add(piece(extent)));
    return Optional.ofNullable(found.next())
        .map(next -> new Piece(next.inode(), next.offset(), 0, 0, 0));
  }

  private static Piece piece(Map.Entry<Keys.Offset, Keys.Run> extent) {
    Keys.Offset at = extent.getKey();
    Keys.Run run = extent.getValue();
    return new Piece(at.inode(), at.offset(), run.length(), run.block(), run.blockOffset());
  }

  /**
   * An extent and its block.
   *
   * @param references the number of extents, in all files, that refer to the block
   */
  public record BlockUse(Piece piece, int blockLength, int references) {}

  /** Returns those of the extents whose block is still referenced. */
  public List<BlockUse> blockUses(List<Piece> pieces) {
    return reading(
        n -> {
          List<BlockUse> uses = new ArrayList<>();
          for (Piece piece : pieces) {
            Keys.Block block = n.blocks.blocks.get(piece.block());
            if (block != null) {
              uses.add(new BlockUse(piece, block.length(), block.references()));
            }
          }
          return uses;
        });
  }

  /** Returns a number that changes whenever the use of a part of a block may have changed here. */
  public long blockUseChanges() {
    return reading(n -> n.blocks.useChanges);
  }

  /** Returns how often a part of a block may have been freed since this node started. */
  public long partialFrees() {
    return reading(n -> n.blocks.partialFrees);
  }

  /** Returns files that were recently written at an offset, and forgets them. */
  public List<Long> takeFragmentedFiles(int atMost) {
    return reading(n -> n.extents.fragmented.take(atMost));
  }

  /** Returns a number that changes whenever an extent has changed on this node. */
  public long extentChanges() {
    return reading(n -> n.extents.changes + n.blocks.useChanges);
  }

  /** Returns true if the file is part of a tree copy, whose readers rely on its block ids. */
  public boolean isKeptAsItWas(long inode) {
    return reading(n -> n.isFileInUnnamedTree(inode));
  }

  /** Returns one page of the blocks with too few replicas after the given one, in order. */
  @Override
  public List<Long> underReplicatedAfter(long block, int atMost) {
    List<Long> found = new ArrayList<>();
    long at = block;
    do {
      Page page = underReplicatedPage(at, atMost - found.size());
      found.addAll(page.blocks());
      at = page.next();
    } while (at != 0 && found.size() < atMost);
    return found;
  }

  @Override
  public Page underReplicatedPage(long after, int atMost) {
    return reading(n -> n.blocks.underReplicatedPage(after, atMost));
  }

  @Override
  public boolean movesBlocks() {
    return state.blocks.canMove(state.level);
  }

  @Override
  public boolean recordsLoss() {
    return true;
  }

  @Override
  public BlockCensus census() {
    return reading(n -> n.blocks.census());
  }

  /** Returns the id below which an unreferenced block is permanently garbage. */
  @Override
  public long blockFloor() {
    return reading(n -> n.blocks.floor);
  }

  /** Returns true while a snapshot is being written. */
  public boolean isFrozen() {
    return reading(n -> n.orphans.isFrozen());
  }

  public long underReplicatedCount() {
    return reading(n -> n.blocks.underReplicatedCount());
  }

  @Override
  public Configuration configuration() {
    return reading(n -> n.blocks.configuration());
  }

  /** Returns an inode's attributes, or the default instance if it does not exist. */
  public Attributes attributesOf(long inode) {
    return reading(
        n -> {
          Inode found = n.tree.inodes.get(inode);
          return found == null ? Attributes.getDefaultInstance() : found.attributes();
        });
  }

  /** Returns a hash that is equal for equal states. Takes time linear in the size of the state. */
  public long digest() {
    return reading(NamespaceSnapshot::digest);
  }

  /** Returns the consistency checks of this namespace. Not a stable API. */
  public Scans scans() {
    return scans;
  }

  /** Receives the stored outcome of a client's request. */
  public interface Remembered {
    void outcome(long session, long sequence, ByteString outcome);
  }

  /** Visits every request whose outcome is stored. */
  public void forEachOutcome(Remembered remembered) {
    lock.readLock().lock();
    try {
      state.sessions.outcomes.live.forEach(
          (request, outcome) -> remembered.outcome(request.session(), request.sequence(), outcome));
    } finally {
      lock.readLock().unlock();
    }
  }

  private <T> T reading(Function<NamespaceState, T> read) {
    lock.readLock().lock();
    try {
      return read.apply(state);
    } finally {
      lock.readLock().unlock();
    }
  }
}
