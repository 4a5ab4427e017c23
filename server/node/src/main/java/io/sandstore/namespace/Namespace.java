package io.sandstore.namespace;

import com.google.protobuf.ByteString;
import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.namespace.internal.ExpiryView;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.check.Scans;
import io.sandstore.namespace.internal.checkpoint.DiskSnapshot;
import io.sandstore.namespace.internal.checkpoint.DiskTables;
import io.sandstore.namespace.internal.checkpoint.HeapTables;
import io.sandstore.namespace.internal.checkpoint.NamespaceSnapshot;
import io.sandstore.namespace.internal.checkpoint.SnapshotLoader;
import io.sandstore.namespace.internal.command.AffectedRows;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.ReservationConflicts;
import io.sandstore.namespace.internal.command.SavingCost;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.namespace.internal.effect.PartialUploads;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.ScheduleCommands;
import io.sandstore.namespace.internal.effect.SnapshotCommands;
import io.sandstore.namespace.internal.effect.TreeWalk;
import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.query.CacheStateQuery;
import io.sandstore.namespace.internal.query.Consulted;
import io.sandstore.namespace.internal.query.Queries;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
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
import io.sandstore.wire.Credentials;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.ScheduleRecord;
import io.sandstore.wire.WriteBackTerms;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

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
  private final LockWaits lockWaits = new LockWaits();

  /** Estimated heap size of the state after the last batch. */
  private volatile long heapBytes;

  /** The part of {@link #heapBytes} that sessions and their outcomes take. */
  private volatile long sessionBytes;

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
    this(sink, whereabouts, FeatureLevel.newest(), FeatureLevel.BEFORE_LEVELS, Optional.empty());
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
    FeatureLevel initial = lacksSnapshot ? FeatureLevel.RELEASE_0_3 : founded;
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
  }

  /**
   * Lowers the size limit of trees. All members of an in-memory cluster call this before they
   * start.
   */
  public void limitTreesForMemoryProfile() {
    state.tree.walkLimit = TreeWalk.IN_MEMORY_ENTRIES_MAX;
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
    heapBytes =
        state.heapBytes() + (disk.isPresent() ? Weights.MARK * state.xattrs.marked.size() : 0);
    sessionBytes = state.sessions.sessions.bytes() + state.sessions.outcomes.bytes();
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

  /** Returns true if this member still has the outcome of this exact request. */
  public boolean hasAnswered(Command command) {
    return reading(n -> n.sessions.hasAnswered(command));
  }

  /**
   * Returns the reason why a command must not be proposed at the cluster's feature level or by this
   * release, or empty if it may be.
   */
  public Optional<Fault> tooEarly(Command command) {
    FeatureLevel needed = Operations.of(command).level();
    FeatureLevel now = level();
    if (!now.includes(needed)) {
      return Optional.of(Refused.levelTooLow(now, needed).fault());
    }
    if (command.getRaiseLevel().getLevel() > state.known.number()) {
      return Optional.of(
          new Refused(Errno.EPROTO, Reason.UNKNOWN_LEVEL, command.getRaiseLevel().getLevel())
              .fault());
    }
    return Optional.empty();
  }

  /** Returns the estimated heap size of the state, in bytes. */
  @Override
  public long bytes() {
    return heapBytes;
  }

  /** Returns the part of {@link #bytes} that sessions and their stored outcomes take. */
  public long sessionBytes() {
    return sessionBytes;
  }

  @Override
  public long growth(Command command) {
    return cost(command).heapBytes() + (isOnDisk() ? affectedBytes(command) : 0);
  }

  /**
   * Returns a command's cost with this namespace's engine and snapshots, without {@link
   * #affectedBytes}.
   */
  public Cost cost(Command command) {
    if (command.hasCreateSnapshot() && state.semantics().copiesOnWrite()) {
      return Cost.ofCopyOnWrite(command);
    }
    if (command.hasRunSchedule()) {
      return Cost.ofScheduleRun(
          command, reading(n -> ScheduleCommands.keepsSnapshotCount(n, command.getRunSchedule())));
    }
    Cost own = isOnDisk() ? Cost.onDisk(command) : Cost.of(command);
    return state.history.moments.newest() == 0
        ? own
        : own.saving(reading(n -> SavingCost.heapBytes(n, command)));
  }

  /** Returns the heap that a command takes for the existing rows it changes. May walk a tree. */
  public long affectedBytes(Command command) {
    AffectedRows.Estimate estimate = Operations.of(command).affectedRows(isOnDisk());
    return estimate == AffectedRows.NONE
        ? 0
        : reading(
            n -> AffectedRows.heapBytes(n, isOnDisk(), command, estimate, this::yieldToWriter));
  }

  /** A new reader queues behind a waiting writer. The caller holds the read lock. */
  @SuppressWarnings("LockNotBeforeTry") // The caller unlocks.
  private void yieldToWriter() {
    lock.readLock().unlock();
    lock.readLock().lock();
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

  /** Returns the files that a command may change if it is applied to the current state. */
  public Touched touched(Command command) {
    return reading(n -> Operations.of(command).touched(n));
  }

  /** Returns the directories on whose names and files a query's answer depends. */
  public Set<Long> consulted(Ask ask) {
    return reading(n -> Consulted.by(ask.getQuery(), queries.answer(ask), n.tree));
  }

  /** Returns the directories that a command reads, beyond what it has {@link #touched}. */
  public Set<Long> consulted(Command command) {
    return reading(n -> Consulted.by(Operations.of(command)::consult, n.tree));
  }

  /** Returns the directories below which a query reads everything. */
  public Set<Long> consultedTrees(Ask ask) {
    return reading(
        n ->
            Consulted.tops(
                n, Consulted.trees(ask.getQuery()), ask.hasCredentials(), ask.getCredentials()));
  }

  /** Returns the directories below which a command reads everything. */
  public Set<Long> consultedTrees(Command command) {
    return reading(
        n ->
            Consulted.tops(
                n,
                Operations.of(command).treesRead(),
                command.hasCredentials(),
                command.getCredentials()));
  }

  /** Returns EACCES if the caller lacks access to the top of a tree that the command works on. */
  public Optional<Fault> treeDenial(Command command) {
    return reading(n -> Operations.of(command).treeDenial(n));
  }

  /** Returns true if a client that knows no {@link #writeBackTerms} may write back. */
  public boolean allowsWriteBack(long directory, int uid) {
    return writeBackTerms(directory, uid).equals(Optional.of(WriteBackTerms.getDefaultInstance()));
  }

  /** Returns the rules for a user's local changes in a directory, or empty if it may make none. */
  public Optional<WriteBackTerms> writeBackTerms(long directory, int uid) {
    return reading(n -> new WriteBackQuotas(n).terms(directory, uid));
  }

  /** Returns the sessions whose reservations could make a quota reject a request. */
  public Set<Long> reservationsInTheWay(Mutate request) {
    return reading(n -> ReservationConflicts.sessions(n, request));
  }

  @Override
  public boolean anyQuotaWorkAt(long ageMs) {
    return reading(n -> QuotaCommands.isDue(n, ageMs));
  }

  /** Returns true if a directory quota covers this inode. */
  public boolean isUnderQuota(long inode) {
    return matches(inode, found -> found.project() != 0);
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
    return matches(inode, file -> file.has(Inode.CLONED));
  }

  /** Returns the uid and groups that apply to these credentials, or empty if none do. */
  public Optional<Credentials> identity(Credentials credentials) {
    return reading(n -> Callers.identity(n, credentials));
  }

  /** Returns the states of inodes and names for a client's cache. */
  public CacheStates cacheStates(
      Optional<Credentials> caller, Collection<Long> inodes, Collection<Touched.Name> names) {
    return reading(n -> CacheStateQuery.of(n, queries, caller, inodes, names));
  }

  /**
   * Returns the directories whose leases can cover an inode: its {@code InodeState.scope}, then the
   * ancestors of that.
   */
  public List<Long> scopes(long inode, int limit) {
    return reading(n -> n.tree.scopes(inode, limit));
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

  /** Returns the delegations of a file's locks. Not a stable API. */
  public List<Delegation> delegations(long inode) {
    return reading(n -> n.locks.of(inode).delegations());
  }

  /** As {@link #waitEnds}, for a delegation and its {@link Delegation#ticket}. Not a stable API. */
  public CompletableFuture<Boolean> delegationEnds(long inode, Delegation delegation) {
    CompletableFuture<Boolean> ends =
        lockWaits.add(new Keys.Request(delegation.session(), delegation.ticket()));
    if (!delegations(inode).contains(delegation)) {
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

  /**
   * An extent that uses only a part of its block.
   *
   * @deprecated use {@link BlockUse}
   */
  @Deprecated
  public record PartialUse(Piece piece, int blockLength, int references) {}

  /**
   * Returns those of the extents that use only a part of a block that is still referenced.
   *
   * @deprecated use {@link #blockUses}
   */
  @Deprecated
  public List<PartialUse> partialUses(List<Piece> pieces) {
    return blockUses(pieces).stream()
        .filter(use -> use.piece().length() < use.blockLength())
        .map(use -> new PartialUse(use.piece(), use.blockLength(), use.references()))
        .toList();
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
    return state.level.includes(FeatureLevel.RELEASE_0_4);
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

  private boolean matches(long id, Predicate<Inode> test) {
    return reading(n -> Optional.ofNullable(n.tree.inodes.get(id)).filter(test).isPresent());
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
