package io.sandstore.client.internal.writeback;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.client.internal.commit.CommitQueue;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.session.Numbers;
import io.sandstore.client.internal.writeback.Recovery.Failure;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.Logs;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalHeader;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The local changes that are not committed yet (decision 92). A background thread commits them in
 * order, one batch at a time, through any outage. A change leaves only when it is committed, or
 * through its {@link Recovery}. Thread-safe; its monitor also guards the {@link #overlay} and the
 * {@link #reports}.
 */
public final class Journal extends CommitQueue<Journal.Entry> {

  static final int BYTES_MAX = 16 << 20;

  /** A batch has one caller, so this bounds the batches that callers who take turns can queue. */
  private static final int CALLER_CHANGES_MAX = 16;

  private static final int BATCH_BYTES = 4 << 20;

  private static final Duration RETRY = Duration.ofMillis(500);

  /** A change that is pending at two checks is fsynced. Most are committed before that. */
  private static final Duration SYNC_CHECK = Duration.ofMillis(400);

  /** The most changes that one warning lists. */
  private static final int LISTED_MAX = 20;

  /**
   * An uncommitted change.
   *
   * @param claims the creates on which it relies, including itself
   */
  record Entry(JournalEntry change, CompoundPacker.Item item, List<NameClaims> claims)
      implements CommitQueue.Step {
    Entry(JournalEntry change, Requester caller) {
      this(change, new CompoundPacker.Item(caller, change.getStep()), List.of());
    }

    long number() {
      return change.getStep().getNumber();
    }
  }

  final Overlay overlay = new Overlay();
  final LossReports reports;
  final Deferral deferral;

  private final JournalSender sender;
  private final JournalStore store;
  private final Function<Credentials, Requester> callers;
  private final Recovery recovery;

  @GuardedBy("this")
  private final LossRecord record;

  /** Changes only while the queue is empty. */
  private volatile JournalHeader header = JournalHeader.getDefaultInstance();

  @GuardedBy("this")
  private int bytes;

  @GuardedBy("this")
  private int callerChanges;

  @GuardedBy("this")
  private final Waiters waiters;

  @GuardedBy("this")
  private long hurriedThrough;

  /** When the changes that are not in flight become due. */
  @GuardedBy("this")
  private Deadline collectUntil;

  @GuardedBy("this")
  private boolean timing;

  /** Completes when the cluster has responded to a batch, or changes have left the queue. */
  @GuardedBy("this")
  private CompletableFuture<Boolean> progress = new CompletableFuture<>();

  /** True from a failure until the queue is empty. Nothing is appended meanwhile. */
  @GuardedBy("this")
  private boolean recovering;

  /** True while the queue has an earlier process's changes, which the overlay lacks. */
  @GuardedBy("this")
  private boolean replaying;

  @GuardedBy("this")
  private boolean syncing;

  @GuardedBy("this")
  private boolean stopped;

  // Used by the only sender, or while there is none.
  private @Nullable Failure unresolved;
  private boolean warnedOfDelay;

  /** Until when the queued changes wait for free space; null if they have not lacked any. */
  private @Nullable Deadline spaceDeadline;

  /** Restarts at 1 after a failure, since the rest of the batch is uploaded again. */
  private int stepsMax = CompoundPacker.STEPS_MAX;

  public Journal(
      Host host,
      Deferral deferral,
      JournalSender sender,
      JournalStore store,
      ByteBuffer memory,
      Function<Credentials, Requester> callers,
      Recovery recovery) {
    super(host);
    this.deferral = deferral;
    this.collectUntil = host.clock().deadline(deferral.delay);
    this.waiters = new Waiters(host.clock());
    this.sender = sender;
    this.store = store;
    this.callers = callers;
    this.recovery = recovery;
    this.record = new LossRecord(memory, host.random());
    this.reports = new LossReports(host.clock(), record, deferral);
  }

  // --- Starting ---

  /** Queues the changes that an earlier process has left, and reports those that it has lost. */
  public synchronized void load(Numbers requests, Requester client) throws IOException {
    if (deferral == Deferral.NEW_FILES) {
      probe(client);
      return;
    }
    JournalContents left = store.load();
    header = left.header();
    boolean sameMount = header.getMemory() == record.id();
    long keptThrough = Math.max(record.settled(), left.lastNumber());
    if (keptThrough < record.appended()) {
      String reason = "an earlier process ended before it had committed them";
      reports.add(record.victimsAfter(keptThrough), Errno.EIO, reason);
      store.warn(
          "up to %d completed operations were lost: %s"
              .formatted(record.appended() - keptThrough, reason));
    }
    for (JournalEntry change : left.pending()) {
      if (sameMount && change.getStep().getNumber() > record.appended()) {
        requests.recoverLocal(change);
      }
      queue.add(new Entry(change, callers.apply(change.getCaller())));
    }
    record.skipTo(left.lastNumber());
    record.settleThrough(queue.isEmpty() ? record.appended() : queue.getFirst().number() - 1);
    replaying = !queue.isEmpty();
    recovering = replaying;
    stepsMax = replaying ? 1 : stepsMax; // Small batches make progress on a slow link too.
    if (replaying && header.getRow() == 0) {
      unresolved =
          new Failure(
              new IOException("cannot replay a journal that was written below feature level 12"),
              false);
    } else if (replaying && store.isUndecided()) {
      String reason = "an earlier process met a conflict while the journal's disk was full";
      unresolved = new Failure(new PosixException(Errno.EINVAL, reason), false);
    }
  }

  /**
   * Queues a step that cannot succeed for each change that an earlier process has not seen
   * committed. The cluster skips it if it has applied that change, so only real losses are
   * reported.
   */
  @GuardedBy("this")
  private void probe(Requester client) {
    header = header(JournalSender.ANY_CLUSTER, record.row());
    for (long number = record.settled() + 1; number <= record.appended(); number++) {
      JournalEntry.Builder probe = JournalEntry.newBuilder().addAffected(record.subject(number));
      Compound.Step.Builder step = probe.getStepBuilder().setNumber(number);
      step.getSetAttributesBuilder().setInode(record.subject(number));
      step.getPreconditionBuilder().setSize(-1);
      queue.add(new Entry(probe.build(), client));
    }
    replaying = !queue.isEmpty();
    recovering = replaying;
  }

  /** Starts to commit the queue when it is due, unless that is in progress. */
  public synchronized void resume() {
    if (senders() == 0 && shouldSend(0)) {
      startSender(List.of());
    }
    if (!timing && !queue.isEmpty()) {
      timing = true;
      host.threads().start("time batches", this::resumeWhilePending);
    }
    if (!syncing && !queue.isEmpty() && store.hasDisk()) {
      syncing = true;
      host.threads().start("sync journal", this::syncWhilePending);
    }
  }

  private void resumeWhilePending() {
    try {
      while (true) {
        Duration pause;
        synchronized (this) {
          timing = !queue.isEmpty() && !stopped;
          if (!timing) {
            return;
          }
          resume();
          pause = collectUntil.passed() ? deferral.delay.dividedBy(10) : collectUntil.left();
        }
        host.clock().sleep(pause);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  JournalHeader header() {
    return header;
  }

  /** Returns the journal's row in the current cluster, or 0. */
  long row() {
    JournalHeader current = header;
    return sender.isCluster(current.getCluster()) ? current.getRow() : 0;
  }

  /** Binds the empty journal to a row in a cluster. Returns false if the local disk fails. */
  synchronized boolean begin(String cluster, long row) {
    assert queue.isEmpty() : "the pending changes belong to the previous row";
    header = header(cluster, row);
    record.setRow(store.hasDisk() ? 0 : row);
    return !stopped && store.begin(header);
  }

  @GuardedBy("this")
  private JournalHeader header(String cluster, long row) {
    return JournalHeader.newBuilder()
        .setCluster(cluster)
        .setRow(row)
        .setMemory(record.id())
        .build();
  }

  /**
   * Returns true if changes under a lock may be appended: the cluster checks their fences, and a
   * kill loses none that a flush has covered.
   */
  boolean acceptsFences() {
    return header.getRow() != 0 && (store.hasDisk() || deferral == Deferral.NEW_FILES);
  }

  /** Returns true if {@link #begin} must succeed before the next change. */
  boolean hasDiskFailed() {
    return store.hasFailed();
  }

  // --- Appending ---

  synchronized boolean isPaused() {
    return recovering || reports.isPaused();
  }

  synchronized boolean isReplaying() {
    return replaying;
  }

  synchronized boolean isFull() {
    return queue.size() >= LossRecord.CHANGES_MAX
        || bytes >= BYTES_MAX
        || callerChanges >= CALLER_CHANGES_MAX
        || store.isFull();
  }

  /**
   * Adds a change. The journal must be neither full nor paused.
   *
   * @param stored records the change in the handover state
   * @return false if the local disk is full or fails
   */
  synchronized boolean append(
      Requester caller,
      LocalChange change,
      Compound.Fence fence,
      List<NameClaims> claims,
      JournalEntry.Builder details,
      Consumer<JournalEntry> stored) {
    assert !isFull() && !recovering : "the journal accepts no change now";
    Compound.Step.Builder step = change.step().toBuilder().setNumber(record.appended() + 1);
    details.setStep(fence.getFilesCount() == 0 ? step : step.setFence(fence));
    JournalEntry built = details.build();
    Entry entry = new Entry(built, new CompoundPacker.Item(caller, built.getStep()), claims);
    if (!store.append(entry.change)) {
      return false;
    }
    if (step.hasCreate()) {
      claims.forEach(claim -> claim.claim(entry.number()));
    }
    stored.accept(entry.change);
    record.append(entry.change.getAffectedList(), entry.change.getCaller().getUid());
    overlay.apply(change, entry.number());
    callerChanges += queue.isEmpty() || queue.getLast().item.hasCallerOf(entry.item) ? 0 : 1;
    collectUntil = queue.isEmpty() ? host.clock().deadline(deferral.delay) : collectUntil;
    queue.addLast(entry);
    bytes += entry.item.step().getSerializedSize();
    resume();
    return true;
  }

  @GuardedBy("this")
  private boolean isDue() {
    return recovering
        || collectUntil.passed()
        || hurriedThrough > record.settled()
        || waiters.areReady()
        || queue.size() >= CompoundPacker.STEPS_MAX
        || bytes >= BATCH_BYTES;
  }

  /** Returns a number that rises whenever changes leave the overlay. */
  synchronized long settled() {
    return record.settled();
  }

  // --- Waiting ---

  /**
   * Waits until all earlier changes are committed or rescued.
   *
   * @throws PosixException ETIMEDOUT after the client's timeout without progress; the changes stay
   */
  void drain() throws IOException {
    awaitOldest(Long.MAX_VALUE);
  }

  /** As {@link #drain}, for the oldest change. */
  void awaitRoom() throws IOException {
    awaitOldest(store.isFull() ? Long.MAX_VALUE : 1);
  }

  private void awaitOldest(long count) throws IOException {
    long through;
    synchronized (this) {
      if (queue.isEmpty()) {
        return;
      }
      through = record.settled() + Math.min(count, record.appended() - record.settled());
    }
    awaitThrough(through);
  }

  /** Starts to commit all changes now, because a caller is about to wait for them. */
  synchronized void hurry() {
    hurriedThrough = record.appended();
    resume();
  }

  /** As {@link #drain}, up to the change with this number. */
  void awaitThrough(long through) throws IOException {
    synchronized (this) {
      if (record.settled() < through) {
        waiters.add(through);
        ClusterWaits.note(ClusterWaits.Kind.COMMIT);
      }
    }
    // Counts short waits, so that the time during which this process sleeps is not included.
    for (Duration waited = Duration.ZERO; ; ) {
      CompletableFuture<Boolean> next;
      Duration pause;
      synchronized (this) {
        if (record.settled() >= through) {
          return;
        }
        if (stopped || waited.compareTo(sender.timeout().plus(RETRY)) >= 0) {
          recovering = true;
          throw new PosixException(
              Errno.ETIMEDOUT,
              "%d written-back changes are still pending: the cluster has not accepted them"
                  .formatted(queue.size()));
        }
        pause = waiters.pause(RETRY);
        resume();
        next = progress;
      }
      waited = await(next, pause) ? Duration.ZERO : waited.plus(pause);
    }
  }

  private boolean await(CompletableFuture<Boolean> event, Duration limit) throws IOException {
    return Waits.interruptibly(() -> Waits.succeeds(host.clock(), event, limit));
  }

  /** Waits until all earlier changes survive a power loss, on the local disk or in the cluster. */
  public void persist() throws IOException {
    if (!isEmpty() && !store.force()) {
      drain();
    }
  }

  /** Syncs the changes that stay pending, and trims the file once there are none. */
  private void syncWhilePending() {
    try {
      long attempted = 0;
      while (true) {
        long seen;
        synchronized (this) {
          syncing = !queue.isEmpty() && !stopped;
          if (!syncing) {
            if (!stopped) {
              store.trim();
            }
            return;
          }
          seen = record.appended();
        }
        host.clock().sleep(SYNC_CHECK);
        if (settled() < seen && attempted < seen) {
          attempted = seen;
          var _ = store.force();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Stops committing. Pending changes stay on the disk for a successor. */
  void stop() {
    if (store.hasPostponed()) {
      retryRescues();
    }
    if (!isEmpty() || store.hasPostponed()) {
      var _ = store.force();
    }
    synchronized (this) {
      stopped = true;
      store.close();
    }
  }

  // --- Committing ---

  @Override
  protected List<Entry> collect() throws IOException {
    if (unresolved != null) {
      resolve(unresolved);
      return List.of();
    }
    synchronized (this) {
      waiters.sending();
      List<Entry> batch = take(sender.stepsAhead().orElse(stepsMax));
      if (batch.size() == queue.size()) {
        collectUntil = host.clock().deadline(deferral.delay);
      }
      return batch;
    }
  }

  @Override
  protected Outcome commit(List<Entry> entries) throws IOException {
    List<Entry> behind = peek(0, stepsMax);
    // With a backlog, the next upload overlaps this one.
    boolean overlaps = !behind.isEmpty() && !peek(behind.size(), 1).isEmpty() && !isPaused();
    return sender.commit(header, items(entries), overlaps ? items(behind) : List.of(), isPaused());
  }

  @Override
  protected synchronized boolean shouldSend(int others) {
    return !stopped && super.shouldSend(others) && (isDue() || sender.stepsAhead().isPresent());
  }

  @Override
  protected synchronized void settle(
      List<Entry> batch, int committed, @Nullable Throwable failure, boolean rejected) {
    assert senders() == 1 : "batches must be committed one at a time";
    if (stopped) {
      return;
    }
    for (int i = 0; i < committed; i++) {
      Entry entry = queue.removeFirst();
      bytes -= entry.item.step().getSerializedSize();
      callerChanges -= queue.isEmpty() || queue.getFirst().item.hasCallerOf(entry.item) ? 0 : 1;
      if (entry.change.getRenamed()) {
        report(
            List.of(entry.change),
            Errno.EIO,
            "a name was changed by another client first; this client's version is "
                + entry.change.getPath());
      }
    }
    recovering |= committed < batch.size(); // Without a failure, a joined step was rejected.
    if (failure != null) {
      recovering = true;
      unresolved = new Failure(failure, rejected);
      if (unresolved.errno() == Errno.ENOSPC && !rejected) {
        unresolved = lackSpace(failure, batch.size());
      }
    }
    stepsMax =
        failure != null || committed == 0 ? 1 : Math.min(2 * stepsMax, CompoundPacker.STEPS_MAX);
    publishProgress();
  }

  /**
   * Splits a batch. A single change counts as rejected, but one that was acknowledged as complete
   * first waits for the client's timeout.
   */
  @GuardedBy("this")
  private @Nullable Failure lackSpace(Throwable full, int steps) {
    if (spaceDeadline == null) {
      spaceDeadline = host.clock().deadline(sender.timeout());
    }
    wakeWaiters();
    return steps > 1
        ? null
        : new Failure(full, deferral == Deferral.NEW_FILES || spaceDeadline.passed());
  }

  @GuardedBy("this")
  private void publishProgress() {
    long through = queue.isEmpty() ? record.appended() : queue.getFirst().number() - 1;
    if (through == record.settled()) {
      return;
    }
    if (queue.isEmpty()) {
      bytes = 0;
      callerChanges = 0;
      recovering = false;
      replaying = false;
      warnedOfDelay = false;
      stepsMax = CompoundPacker.STEPS_MAX;
      spaceDeadline = null;
    }
    record.settleThrough(through);
    store.settle(through, queue.isEmpty());
    overlay.removeThrough(through);
    waiters.settledThrough(through);
    wakeWaiters();
  }

  @GuardedBy("this")
  private void wakeWaiters() {
    progress.complete(true);
    progress = new CompletableFuture<>();
  }

  // --- Failures. Only the sender changes the queue meanwhile. ---

  private void resolve(Failure failure) throws IOException {
    if (!failure.ofFirst() && failure.errno() == Errno.ENOSPC) {
      Waits.sleep(host.clock(), RETRY);
    } else if (!failure.ofFirst() && header.getRow() != 0 && sender.isTemporary(failure.cause())) {
      delay(failure.cause());
    } else {
      recovery.resolve(this, failure);
    }
    unresolved = null;
  }

  private void delay(Throwable cause) throws IOException {
    if (!warnedOfDelay) {
      warnedOfDelay = true;
      Logs.of(Journal.class)
          .warn(
              "{} changes stay pending until they can be committed: {}",
              pending().size(),
              Failures.describe(cause));
    }
    Waits.sleep(host.clock(), RETRY);
  }

  /** Repeats the rescues for which the local disk had no space. */
  void retryRescues() {
    if (!isStopped()) {
      store.retryRescues();
    }
    synchronized (this) {
      if (!stopped && queue.isEmpty()) {
        store.settle(record.settled(), true);
      }
    }
  }

  synchronized List<Entry> entries() {
    return List.copyOf(queue);
  }

  /** Removes changes that will not be committed. */
  synchronized void remove(List<JournalEntry> changes) {
    Set<Long> numbers = numbers(changes);
    if (!stopped) {
      queue.removeIf(entry -> numbers.contains(entry.number()));
      publishProgress();
    }
  }

  static Set<Long> numbers(List<JournalEntry> changes) {
    return changes.stream().map(change -> change.getStep().getNumber()).collect(Collectors.toSet());
  }

  synchronized boolean isStopped() {
    return stopped;
  }

  synchronized List<JournalEntry> pending() {
    return queue.stream().map(Entry::change).toList();
  }

  private synchronized boolean isEmpty() {
    return queue.isEmpty();
  }

  synchronized void replace(List<JournalEntry> changes) {
    queue.clear();
    changes.forEach(change -> queue.add(new Entry(change, callers.apply(change.getCaller()))));
  }

  /** Logs that changes are not committed as they were made, and makes their users fail. */
  synchronized void report(List<JournalEntry> changes, Errno errno, String reason) {
    if (stopped) {
      return;
    }
    reports.add(LossRecord.victimsOf(changes), errno, reason);
    String listed =
        changes.stream()
            .limit(LISTED_MAX)
            .map(RescueDirectory::describe)
            .collect(Collectors.joining("; "));
    store.warn(
        "%d completed operations were not committed as made: %s (%s)"
            .formatted(changes.size(), reason, listed));
  }

  /** See {@link LossReports#count}. */
  public long losses() {
    return reports.count();
  }

  /** See {@link LossReports#since}. */
  public @Nullable PosixException lossSince(long inode, long earlierLosses) {
    if (losses() == earlierLosses) {
      return null;
    }
    synchronized (this) {
      return reports.since(inode, earlierLosses);
    }
  }
}
