package io.sandstore.raft;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.BlockingTask;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.Format;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.LostException;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SnapshotMeta;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives the {@link StateMachine} with committed entries, on a thread of its own, or, when that has
 * nothing to do and they are few, on the log's, which saves waking another one. Takes snapshots:
 * frozen between two entries, written out by another thread.
 */
final class Applier {

  private static final Logger log = LoggerFactory.getLogger(Applier.class);

  /** With more than this waiting, no more is taken: it lies in the log, not in memory. */
  private static final long WAITING_BYTES_MAX = 4 << 20;

  /** On a small heap, waiting entries may take one in this many bytes of the state's limit. */
  private static final int WAITING_DIVISOR = 60;

  /** Entries up to this size are applied at once if nothing waits. */
  private static final long AT_ONCE_BYTES_MAX = 4096;

  /** The same for a single command, such as a write of a few pages. */
  private static final long AT_ONCE_COMMAND_BYTES_MAX = 16 << 10;

  /** How long to wait before a snapshot that found no room is tried again. */
  private static final Duration POSTPONED = Duration.ofSeconds(30);

  /** Between two looks whether a snapshot that was begun may go on. */
  private static final Duration TURN_PAUSE = Duration.ofMillis(20);

  /** For a snapshot that nobody wants any more to end; it may be in the middle of a force. */
  private static final Duration DROP_LIMIT = Duration.ofSeconds(30);

  /** A state machine on disk takes a snapshot early after this long without commands. */
  private static final Duration IDLE = Duration.ofSeconds(2);

  /** Such a snapshot needs one in this many of the usual bytes. */
  private static final int IDLE_DIVISOR = 16;

  /** Unwritten changes and the next entry may take one in this many bytes of the state's limit. */
  private static final int UNWRITTEN_DIVISOR = 4;

  /** Unwritten changes below one in this many bytes of the state's limit delay no entry. */
  private static final int NEGLIGIBLE_DIVISOR = 12;

  /** Is called after each durable snapshot. */
  @FunctionalInterface
  interface OnSnapshot {
    /**
     * @param discardable the index up to which the log may be discarded although a member lacks it
     */
    void taken(long index, long discardable) throws IOException;
  }

  private final Host host;
  private final StateMachine machine;
  private final SnapshotStore snapshots;
  private final long snapshotBytes;
  private final BooleanSupplier roomIsScarce;
  private final Map<Long, Pending> pending;
  private final OnSnapshot onSnapshot;
  private final Runnable onRoom;
  private final Mailbox<BlockingTask> inbox;

  /** Work that was given to the thread and is not done. Only the log's thread gives some. */
  private final AtomicInteger undone = new AtomicInteger();

  /** Keeps the idle thread from starting a snapshot while the log's thread applies entries. */
  private final ReentrantLock idleWork = new ReentrantLock();

  /** Bytes of entries that were given to the thread and are not applied. */
  private final AtomicLong waitingBytes = new AtomicLong();

  private final AtomicLong taken = new AtomicLong();
  private volatile CompletableFuture<Boolean> nextSnapshot = new CompletableFuture<>();
  private final TreeMap<Long, CompletableFuture<Boolean>> waiting = new TreeMap<>();
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  private Configuration configuration;
  private Terms terms;

  /** What a restart would replay: bytes of entries, and what it takes to apply them. */
  private final AtomicLong replayed = new AtomicLong();

  /** Early snapshots keep the log for a member that is briefly absent, so that it can catch up. */
  private long discardable;

  private long keptBytes;

  /** A snapshot is wanted at once, whoever else writes one. */
  private volatile boolean snapshotWanted;

  /** One is due, and waits for this member's turn. */
  private volatile boolean snapshotWaits;

  /** Until when no other member writes one. */
  private volatile long turnUntilNanos = Long.MIN_VALUE;

  /** The last snapshot found no room; the log keeps what it would have covered. */
  private volatile boolean postponed;

  private volatile long postponedUntilNanos;

  private volatile long applied;

  /** Of the last snapshot that this process made durable. */
  private volatile long snapshotIndex;

  /** When the last batch was applied. */
  private volatile long appliedBatchNanos;

  /** The state of which a snapshot is being written is about to be replaced. */
  private volatile boolean replacing;

  /** Done when no snapshot is being written. */
  private volatile CompletableFuture<Boolean> written = CompletableFuture.completedFuture(true);

  private volatile boolean running = true;

  /**
   * @param snapshotBytes replayed by a restart, make a snapshot due; twice as many force one, turn
   *     or not
   * @param roomIsScarce for the log: what makes it shorter waits for no turn
   */
  Applier(
      Host host,
      StateMachine machine,
      SnapshotStore snapshots,
      long snapshotBytes,
      BooleanSupplier roomIsScarce,
      SnapshotMeta base,
      Map<Long, Pending> pending,
      OnSnapshot onSnapshot,
      Runnable onRoom) {
    this.host = host;
    this.machine = machine;
    this.snapshots = snapshots;
    this.snapshotBytes = snapshotBytes;
    this.roomIsScarce = roomIsScarce;
    this.pending = pending;
    this.onSnapshot = onSnapshot;
    this.onRoom = onRoom;
    this.inbox = new Mailbox<>(host.clock(), Integer.MAX_VALUE);
    this.configuration = base.getConfiguration();
    this.terms = new Terms(base);
    this.applied = base.getIndex();
    this.discardable = base.getIndex();
    this.appliedBatchNanos = host.clock().nanos();
  }

  void start() {
    host.threads().startDedicated("apply", this::run);
  }

  void close() {
    running = false;
    put(() -> {}); // Wakes the thread.
    try {
      host.clock().await(ended, Duration.ofSeconds(5));
      // Who opens this directory next removes what was not finished.
      host.clock().await(written, Duration.ofSeconds(5));
    } catch (InterruptedException | ExecutionException | TimeoutException e) {
      log.warn("the state machine did not stop in time");
    }
  }

  Optional<StateMachine> machineOnDisk() {
    return Optional.of(machine).filter(StateMachine::isOnDisk);
  }

  boolean hasRoom() {
    long fitting = host.memory().stateBytesMax() / WAITING_DIVISOR;
    return waitingBytes.get() < Math.clamp(fitting, WAITING_BYTES_MAX / 4, WAITING_BYTES_MAX);
  }

  /** Rounds of committed entries that wait. */
  int waiting() {
    return inbox.size();
  }

  /** Applies committed entries, now or soon. Called by the log's thread. */
  void apply(List<Entry> committed) {
    long bytes = committed.stream().mapToLong(Entry::bytes).sum();
    if (undone.get() != 0 || bytes > AT_ONCE_COMMAND_BYTES_MAX) {
      applyLater(committed);
      return;
    }
    List<Batch> batches = committed.stream().map(Applier::parse).toList();
    boolean quick = areQuick(batches, bytes) && (!machine.isOnDisk() || areQuickOnDisk(batches));
    if (!quick || !tryExclusively(() -> applyAll(committed, batches::get))) {
      applyLater(committed, batches::get);
    }
  }

  /** Like {@link #apply}, but never on the caller's thread. */
  void applyLater(List<Entry> committed) {
    applyLater(committed, i -> parse(committed.get(i)));
  }

  private void applyLater(List<Entry> committed, IntFunction<Batch> batches) {
    long bytes = committed.stream().mapToLong(Entry::bytes).sum();
    waitingBytes.addAndGet(bytes);
    put(() -> applyQueued(committed, batches, bytes));
  }

  /** The log's thread also sends the heartbeats, so a slow entry there would cause an election. */
  private boolean areQuick(List<Batch> batches, long bytes) {
    int commands = 0;
    for (Batch batch : batches) {
      for (Command command : batch.getCommandsList()) {
        if (machine.isSlow(command)) {
          return false;
        }
        commands++;
      }
    }
    return bytes <= AT_ONCE_BYTES_MAX || commands == 1;
  }

  /** Returns true for new names, which rarely need the disk, unless they must wait for memory. */
  private boolean areQuickOnDisk(List<Batch> batches) {
    int commands = 0;
    for (Batch batch : batches) {
      for (Command command : batch.getCommandsList()) {
        boolean creates = command.hasCreate() && !command.getCreate().getTruncate();
        if (!creates && !command.hasMkdir()) {
          return false;
        }
        commands++;
      }
    }
    return commands > 0
        && !mustAwaitSnapshot()
        && machine.unwrittenBytes() < host.memory().stateBytesMax() / NEGLIGIBLE_DIVISOR;
  }

  private boolean tryExclusively(Runnable work) {
    if (!idleWork.tryLock()) {
      return false;
    }
    try {
      work.run();
      return true;
    } finally {
      idleWork.unlock();
    }
  }

  void restore(SnapshotMeta meta) {
    put(() -> restoreFrom(meta));
  }

  /**
   * Takes a snapshot even if none is due; done when one is durable that was not before. Called by
   * the log's thread, as whatever gives work: it may be in the middle of an entry.
   */
  CompletableFuture<Boolean> snapshotNow() {
    CompletableFuture<Boolean> next = nextSnapshot;
    put(
        () -> {
          snapshotWanted = true;
          snapshotIfDue();
        });
    return next;
  }

  /** True if a snapshot is due or being written. */
  boolean wantsTurn() {
    return usesTurns() && (snapshotWaits || !written.isDone());
  }

  private boolean usesTurns() {
    return Format.SNAPSHOT_TURNS.isAllowedAt(machine.featureLevel());
  }

  /** Tells until when this member may write one. Called by the log's thread. */
  void turn(long untilNanos) {
    turnUntilNanos = untilNanos;
    if (snapshotWaits && hasTurn() && undone.get() == 0) {
      put(this::snapshotIfDue);
    }
  }

  private boolean hasTurn() {
    return turnUntilNanos > host.clock().nanos();
  }

  private void put(BlockingTask work) {
    undone.incrementAndGet();
    inbox.put(work);
  }

  long applied() {
    return applied;
  }

  /** When the last batch was applied here, or this process began; of the monotonic clock. */
  long appliedBatchNanos() {
    return appliedBatchNanos;
  }

  long snapshotIndex() {
    return snapshotIndex;
  }

  long snapshotsTaken() {
    return taken.get();
  }

  /** Waits until an index is applied. */
  void await(long index, Deadline deadline) throws LostException, InterruptedException {
    if (applied >= index) {
      return;
    }
    CompletableFuture<Boolean> reached;
    synchronized (waiting) {
      reached = waiting.computeIfAbsent(index, i -> new CompletableFuture<>());
    }
    if (applied >= index) {
      return;
    }
    try {
      host.clock().await(reached, deadline.left());
    } catch (TimeoutException | ExecutionException e) {
      throw new LostException("this node has not caught up with the log", e);
    }
  }

  private void run() {
    try {
      while (running) {
        if (machine.isOnDisk()) {
          // A postponed one holds memory, even if no more entries come.
          var _ = tryExclusively(this::snapshotIfDue);
        }
        for (BlockingTask work : inbox.take(Duration.ofSeconds(machine.isOnDisk() ? 1 : 60))) {
          work.run();
          undone.decrementAndGet();
          onRoom.run();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException | RuntimeException | Error e) {
      host.halt().halt("cannot apply the log: " + Failures.describe(e), e);
    } finally {
      ended.complete(true);
    }
  }

  /**
   * Changes stay in memory until a snapshot writes them, so entries wait while snapshots fall
   * behind. On a full disk they continue as long as the heap allows, since they may delete files.
   */
  private void applyWithinMemory(List<Entry> entries, IntFunction<Batch> batches)
      throws InterruptedException {
    for (int i = 0; i < entries.size(); i++) {
      Entry entry = entries.get(i);
      while (running && (mustAwaitSnapshot() || releaseMemoryFor(entry))) {
        host.clock().sleep(TURN_PAUSE);
        snapshotIfDue();
      }
      if (!running) {
        return;
      }
      Batch batch = batches.apply(i);
      applyAll(List.of(entry), _ -> batch);
    }
  }

  private boolean mustAwaitSnapshot() {
    // Deletes are admitted somewhat above the heap's limit.
    return postponed
        ? !host.memory().hasRoom(machine.bytes() / 8 * 7)
        : replayed.get() / 2 >= snapshotBytes;
  }

  /**
   * Requests a snapshot and returns true if an entry must wait for one. The leader admitted the
   * entry by its own memory, but this member may still hold changes that the leader had written.
   */
  private boolean releaseMemoryFor(Entry entry) {
    long limit = host.memory().stateBytesMax();
    long unwritten = machine.unwrittenBytes();
    if (postponed
        || entry.kind() != Entry.Kind.COMMANDS
        || unwritten < limit / NEGLIGIBLE_DIVISOR) {
      return false;
    }
    if (fits(entry, limit / UNWRITTEN_DIVISOR - unwritten)) {
      return false;
    }
    snapshotWanted = true;
    return true;
  }

  private boolean fits(Entry entry, long freeBytes) {
    Pending proposed = pending.get(entry.index());
    if (proposed != null && proposed.term() == entry.term()) {
      return freeBytes > 0; // This member admitted it, on top of its unwritten changes.
    }
    List<Command> commands = parse(entry).getCommandsList();
    return commands.stream().noneMatch(machine::isSlow)
        && commands.stream().mapToLong(machine::growth).sum() < freeBytes;
  }

  private void applyQueued(List<Entry> entries, IntFunction<Batch> batches, long bytes)
      throws InterruptedException {
    if (machine.isOnDisk()) {
      applyWithinMemory(entries, batches);
    } else {
      applyAll(entries, batches);
    }
    waitingBytes.addAndGet(-bytes);
  }

  private void applyAll(List<Entry> entries, IntFunction<Batch> batches) {
    for (int i = 0; i < entries.size(); i++) {
      apply(entries.get(i), batches.apply(i));
    }
    wake();
    snapshotIfDue();
  }

  private void apply(Entry entry, Batch batch) {
    @Nullable Pending proposed = pending.remove(entry.index());
    if (entry.index() <= applied) { // a snapshot had it
      if (proposed != null) {
        LostException lost = new LostException("the entry was replaced by a snapshot");
        proposed.fail(lost);
      }
      return;
    }
    boolean ours = proposed != null && proposed.term() == entry.term();
    switch (entry.kind()) {
      case NOOP -> {}
      case CONFIGURATION -> {
        configuration = entry.configuration();
        machine.configure(configuration);
      }
      case COMMANDS -> {
        long began = host.clock().nanos();
        appliedBatchNanos = began;
        machine.apply(
            entry.index(),
            batch,
            outcomes -> {
              applied = entry.index();
              if (proposed != null && ours) {
                respond(proposed, outcomes, began);
              }
            });
        replayed.addAndGet(machine.effort(batch.getCommandsCount()));
      }
    }
    applied = entry.index();
    terms.add(entry.index(), entry.term());
    replayed.addAndGet(entry.bytes());
    if (proposed != null && !ours) {
      LostException lost = new LostException("the entry was overwritten by another leader");
      proposed.fail(lost);
    }
  }

  private void respond(Pending proposed, List<Outcome> outcomes, long beganNanos) {
    CommitTimeline timeline = proposed.timeline();
    long now = host.clock().nanos();
    for (int i = 0; i < outcomes.size(); i++) {
      RaftInbox.Proposal proposal = proposed.proposals().get(i);
      timeline.charge(proposal.timer(), proposal.asked(), now);
      proposal.outcome().complete(outcomes.get(i));
    }
    host.telemetry()
        .committed(
            outcomes.size(),
            timeline.proposedNanos() - proposed.proposals().getFirst().asked().nanos(),
            beganNanos - timeline.proposedNanos(),
            host.clock().nanos() - beganNanos);
  }

  /** Returns an entry's commands, which are none for the other kinds. */
  private static Batch parse(Entry entry) {
    if (entry.kind() != Entry.Kind.COMMANDS) {
      return Batch.getDefaultInstance();
    }
    try {
      return Batch.parseFrom(entry.data());
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("malformed commands in entry " + entry, e);
    }
  }

  /**
   * Starts over from an installed snapshot, or from a newer one that took its place meanwhile: then
   * what waits is applied as far as that one does not have it.
   */
  private void restoreFrom(SnapshotMeta installed) throws IOException, InterruptedException {
    if (installed.getIndex() <= applied) {
      return;
    }
    dropOwnSnapshot();
    SnapshotStore.Stored stored = snapshots.newest().orElseThrow();
    try (SnapshotStore.Reader reader = snapshots.read(stored.path())) {
      SnapshotMeta meta = reader.meta();
      if (meta.getIndex() < installed.getIndex()) {
        throw new CorruptLogException(
            "the snapshot at index " + installed.getIndex() + " is missing");
      }
      configuration = meta.getConfiguration();
      machine.configure(configuration);
      machine.restore(reader);
      applied = meta.getIndex();
      terms = new Terms(meta);
      // A snapshot of its own replaces the received one, which duplicates the files on disk.
      replayed.set(machine.isOnDisk() ? snapshotBytes : 0);
    }
    wake();
  }

  /** One that waits for its turn would hold on to all of the former state, beside the new one. */
  private void dropOwnSnapshot() throws InterruptedException {
    replacing = true;
    try {
      host.clock().await(written, DROP_LIMIT);
    } catch (TimeoutException | ExecutionException e) {
      log.warn("a snapshot of the previous state is still being written");
    } finally {
      replacing = false;
    }
  }

  private void wake() {
    synchronized (waiting) {
      while (!waiting.isEmpty() && waiting.firstKey() <= applied) {
        waiting.pollFirstEntry().getValue().complete(true);
      }
    }
  }

  private void snapshotIfDue() {
    if (!written.isDone() || !mayTakeSnapshot()) {
      return;
    }
    keptBytes += replayed.getAndSet(0);
    if (keptBytes >= snapshotBytes || snapshotWanted || postponed || roomIsScarce.getAsBoolean()) {
      keptBytes = 0;
      discardable = applied;
    }
    SnapshotMeta meta =
        SnapshotMeta.newBuilder()
            .setIndex(applied)
            .setTerm(terms.lastTerm())
            .addAllTerms(terms.starts())
            .setConfiguration(configuration)
            .build();
    StateMachine.Frozen frozen = machine.freeze();
    int featureLevel = machine.featureLevel();
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    written = done;
    Runnable writing =
        () -> {
          write(meta, frozen, featureLevel);
          done.complete(true);
        };
    if (machine.isOnDisk()) { // Its native calls would pin a carrier for a whole flush.
      host.threads().startDedicated("snapshot", writing);
    } else {
      host.threads().start("snapshot", writing);
    }
  }

  private boolean mayTakeSnapshot() {
    if (postponed && host.clock().nanos() - postponedUntilNanos < 0) {
      return false;
    }
    snapshotWanted |= machine.wantsSnapshot();
    long bytes = replayed.get();
    snapshotWanted |= bytes / 2 >= snapshotBytes;
    boolean due =
        postponed
            || keptBytes + bytes >= snapshotBytes
            || (bytes > snapshotBytes / IDLE_DIVISOR && isIdleOnDisk());
    boolean may = snapshotWanted || (due && mayWrite());
    snapshotWaits = due && !may;
    return may;
  }

  private boolean isIdleOnDisk() {
    return machine.isOnDisk() && host.clock().nanos() - appliedBatchNanos >= IDLE.toNanos();
  }

  /**
   * Without room the log's thread may wait for what a snapshot takes, or has in its place: then it
   * asks for no turn.
   */
  private boolean mayWrite() {
    return hasTurn() || roomIsScarce.getAsBoolean() || !usesTurns();
  }

  /**
   * Waits until a snapshot that was begun may go on.
   *
   * @return false if nobody wants it any more
   */
  private boolean awaitTurn() {
    while (isWanted() && !snapshotWanted && !mayWrite() && replayed.get() < snapshotBytes) {
      try {
        host.clock().sleep(TURN_PAUSE);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      }
    }
    return isWanted();
  }

  private boolean isWanted() {
    return running && !replacing;
  }

  private void write(SnapshotMeta meta, StateMachine.Frozen frozen, int featureLevel) {
    String temporary = SnapshotStore.temporary("own");
    try {
      try (frozen;
          SnapshotStore.Writer writer = snapshots.write(temporary, meta, featureLevel)) {
        frozen.writeTo(new Paced(writer, host.clock(), this::awaitTurn));
        writer.finish();
        snapshots.publish(temporary, meta.getIndex());
        frozen.published();
      } catch (NoRoomException e) {
        log.warn("the snapshot at index {} is postponed: {}", meta.getIndex(), e.getMessage());
        postponedUntilNanos = host.clock().nanos() + POSTPONED.toNanos();
        postponed = true;
        snapshots.discard(temporary);
        return;
      } catch (InterruptedIOException e) {
        snapshots.discard(temporary);
        return;
      }
      postponed = false;
      snapshotWanted = false;
      snapshotIndex = meta.getIndex();
      taken.incrementAndGet();
      CompletableFuture<Boolean> durable = nextSnapshot;
      nextSnapshot = new CompletableFuture<>();
      durable.complete(true);
      log.info("snapshot at index {} is durable", meta.getIndex());
      onSnapshot.taken(meta.getIndex(), discardable);
    } catch (IOException | RuntimeException | Error e) {
      // A force that failed may have lost blocks that only the log still has.
      host.halt().halt("cannot write a snapshot: " + Failures.describe(e), e);
    }
  }
}
