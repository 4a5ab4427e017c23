package io.sandstore.client.internal.writeback;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.client.internal.Uninterrupted;
import io.sandstore.client.internal.commit.CommitQueue;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The local changes that are not committed yet. A background thread commits them in order, one
 * batch at a time. A rejected change is lost together with those that depend on it. If the outcome
 * of a batch is unknown, all changes are. Thread-safe; its monitor also guards the {@link #overlay}
 * and the {@link #reports}.
 */
public final class Journal extends CommitQueue<Journal.Entry> {

  /** How long a batch collects changes, unless it is full or somebody waits for it. */
  static final Duration DELAY = Duration.ofMillis(200);

  static final int BYTES_MAX = 16 << 20;

  /** A batch has one caller, so this bounds the batches that callers who take turns can queue. */
  private static final int CALLER_CHANGES_MAX = 16;

  private static final int BATCH_BYTES = 4 << 20;

  private static final Duration SPACE_RETRY = Duration.ofMillis(500);

  /** The most changes that one warning lists. */
  private static final int LISTED_MAX = 20;

  /**
   * An uncommitted change.
   *
   * @param removesSource whether it removes a file that was read, and so may have been copied
   */
  record Entry(
      long number, CompoundPacker.Item item, LocalChange change, int uid, boolean removesSource)
      implements CommitQueue.Step {}

  final Overlay overlay = new Overlay();
  final LossReports reports;

  private final ClusterClient cluster;
  private final CompoundPacker packer;
  private final Consumer<String> warnings;

  @GuardedBy("this")
  private final LossRecord record;

  @GuardedBy("this")
  private final SequencedSet<Long> recentlyRead = new LinkedHashSet<>();

  @GuardedBy("this")
  private int bytes;

  @GuardedBy("this")
  private int callerChanges;

  @GuardedBy("this")
  private long awaitedThrough;

  @GuardedBy("this")
  private CompletableFuture<Boolean> due = new CompletableFuture<>();

  @GuardedBy("this")
  private CompletableFuture<Boolean> progress = new CompletableFuture<>();

  /** True from a rejection until the queue is empty. Nothing is appended meanwhile. */
  @GuardedBy("this")
  private boolean recovering;

  /** Until when the queued changes wait for free space; null if they have not lacked any. */
  @GuardedBy("this")
  private @Nullable Deadline spaceDeadline;

  // Used by the only sender, or while there is none.
  private Deadline collectUntil;
  private @Nullable Batch uploadedAhead;

  /** Restarts at 1 after a rejection, since the rest of a rejected batch is uploaded again. */
  private int stepsMax = CompoundPacker.STEPS_MAX;

  public Journal(
      Host host,
      ClusterClient cluster,
      int inlineBytes,
      ByteBuffer memory,
      Consumer<String> warnings) {
    super(host);
    this.collectUntil = host.clock().deadline(DELAY);
    this.cluster = cluster;
    this.packer =
        new CompoundPacker(
            cluster, inlineBytes, WriteBlock.newBuilder().setWrittenBack(true).build());
    this.warnings = warnings;
    this.record = new LossRecord(memory);
    this.reports = new LossReports(host.clock(), record);
    List<Long> left =
        LongStream.rangeClosed(record.settled() + 1, record.appended()).boxed().toList();
    if (!left.isEmpty()) {
      report(left, Errno.EIO, "an earlier process ended before it had committed them", "");
      record.commit(left.size());
    }
  }

  // --- Appending ---

  synchronized boolean isPaused() {
    return recovering || reports.isPaused();
  }

  /** Records that a file was opened for reading. */
  synchronized void recordRead(long inode) {
    recentlyRead.addLast(inode);
    if (recentlyRead.size() > LossRecord.CHANGES_MAX) {
      recentlyRead.removeFirst();
    }
  }

  synchronized boolean isFull() {
    return queue.size() >= LossRecord.CHANGES_MAX
        || bytes >= BYTES_MAX
        || callerChanges >= CALLER_CHANGES_MAX;
  }

  /** The journal must be neither full nor paused. */
  synchronized void append(Requester caller, LocalChange change) {
    assert !isFull() && !recovering : "the journal accepts no change now";
    int uid = caller.credentials().orElseThrow().getUid();
    long number = record.append(change.affected(), uid);
    overlay.apply(change, number);
    CompoundPacker.Item item = new CompoundPacker.Item(caller, change.step());
    callerChanges += queue.isEmpty() || queue.getLast().item.hasCallerOf(item) ? 0 : 1;
    queue.addLast(new Entry(number, item, change, uid, recentlyRead.contains(change.removed())));
    bytes += change.step().getSerializedSize();
    if (senders() == 0) {
      collectUntil = host.clock().deadline(DELAY);
      startSender(List.of());
    }
    if (isDue()) {
      due.complete(true);
    }
  }

  @GuardedBy("this")
  private boolean isDue() {
    return recovering
        || awaitedThrough > record.settled()
        || queue.size() >= CompoundPacker.STEPS_MAX
        || bytes >= BATCH_BYTES;
  }

  /** Returns a number that rises whenever changes leave the overlay. */
  synchronized long settled() {
    return record.settled();
  }

  // --- Waiting. Each batch has a deadline, and missing it empties the journal. ---

  /** Waits until all earlier changes are committed or lost. */
  void drain() throws IOException {
    awaitOldest(Long.MAX_VALUE);
  }

  /** Waits until the oldest change is committed or lost. */
  void awaitRoom() throws IOException {
    awaitOldest(1);
  }

  private void awaitOldest(long count) throws IOException {
    long through;
    synchronized (this) {
      through = record.settled() + Math.min(count, record.appended() - record.settled());
    }
    while (true) {
      CompletableFuture<Boolean> next;
      synchronized (this) {
        if (record.settled() >= through) {
          return;
        }
        awaitedThrough = Math.max(awaitedThrough, through);
        due.complete(true);
        next = progress;
      }
      await(next, cluster.timeout());
    }
  }

  private void await(CompletableFuture<Boolean> event, Duration limit) throws IOException {
    // The caller checks the state again.
    Waits.interruptibly(() -> Waits.succeeds(host.clock(), event, limit));
  }

  // --- Committing ---

  /** Changes whose data is being uploaded. */
  private record Batch(List<Entry> entries, CompletableFuture<Compound.Builder> uploaded) {}

  @Override
  protected List<Entry> collect() throws IOException {
    if (uploadedAhead != null) {
      return take(uploadedAhead.entries.size());
    }
    await(whenDue(), collectUntil.left());
    return take(stepsMax);
  }

  @Override
  protected Outcome commit(List<Entry> entries) throws IOException {
    Batch batch = uploadedAhead == null ? upload(entries) : uploadedAhead;
    assert batch.entries.equals(entries) : "the uploaded data belongs to other changes";
    List<Entry> behind = peek(0, stepsMax);
    collectUntil = behind.isEmpty() ? host.clock().deadline(DELAY) : collectUntil;
    // With a backlog, the next upload overlaps this one.
    boolean isFull = !behind.isEmpty() && !peek(behind.size(), 1).isEmpty();
    uploadedAhead = isFull && !isPaused() ? upload(behind) : null;
    return commitWhenSpace(batch);
  }

  /**
   * Commits a batch. Without space, a single change waits for some until the client's timeout, and
   * a longer batch returns with nothing applied, to be split.
   */
  private Outcome commitWhenSpace(Batch batch) throws IOException {
    Batch attempt = batch;
    while (true) {
      try {
        Command.Builder command =
            Command.newBuilder().setCompound(attempt.uploaded.join().setReserved(true));
        return batch.entries.getFirst().item.caller().commit(command, cluster.deadline());
      } catch (PosixException | CompletionException e) {
        if (!(cause(e) instanceof PosixException full && full.errno() == Errno.ENOSPC)) {
          throw e;
        }
        Deadline deadline = lackSpace();
        if (batch.entries.size() > 1) {
          return Outcome.getDefaultInstance();
        }
        if (deadline.passed()) {
          return Outcome.newBuilder().setStepFault(full.fault()).build();
        }
      }
      Waits.sleep(host.clock(), SPACE_RETRY);
      attempt = attempt.uploaded.isCompletedExceptionally() ? upload(batch.entries) : attempt;
    }
  }

  /** Stops further local changes, and returns how long the queued ones may wait for space. */
  private synchronized Deadline lackSpace() {
    recovering = true;
    if (spaceDeadline == null) {
      spaceDeadline = cluster.deadline();
    }
    return spaceDeadline;
  }

  private Batch upload(List<Entry> entries) {
    return new Batch(
        entries, Uninterrupted.start(host, "upload", () -> packer.upload(items(entries))));
  }

  private synchronized CompletableFuture<Boolean> whenDue() {
    due = isDue() ? CompletableFuture.completedFuture(true) : new CompletableFuture<>();
    return due;
  }

  @Override
  protected synchronized void settle(
      List<Entry> batch, int committed, @Nullable Throwable failure, boolean rejected) {
    assert senders() == 1 : "batches must be committed one at a time";
    uploadedAhead = failure == null && committed == batch.size() ? uploadedAhead : null;
    for (int i = 0; i < committed; i++) {
      CompoundPacker.Item item = queue.removeFirst().item;
      bytes -= item.step().getSerializedSize();
      callerChanges -= queue.isEmpty() || queue.getFirst().item.hasCallerOf(item) ? 0 : 1;
    }
    if (failure != null) {
      drop(rejected ? firstWithDependents() : List.copyOf(queue), failure);
    }
    stepsMax =
        failure != null || committed == 0 ? 1 : Math.min(2 * stepsMax, CompoundPacker.STEPS_MAX);
    boolean committing = !queue.isEmpty();
    if (!committing) {
      bytes = 0;
      callerChanges = 0;
      recovering = false;
      stepsMax = CompoundPacker.STEPS_MAX;
      spaceDeadline = null;
    }
    record.commit(
        (committing ? queue.getFirst().number - 1 : record.appended()) - record.settled());
    overlay.removeThrough(record.settled());
    progress.complete(true);
    progress = new CompletableFuture<>();
  }

  // --- Losses ---

  /**
   * Returns the oldest change and those that must not be committed without it: changes of or in a
   * file that it leaves missing, incomplete or unprotected, and the removal of what may be that
   * file's source. The cluster checks the dependencies between names, since each step states the
   * inodes it expects.
   */
  @GuardedBy("this")
  private List<Entry> firstWithDependents() {
    List<Entry> dependents = new ArrayList<>();
    Set<Long> incomplete = new HashSet<>();
    Set<Integer> writers = new HashSet<>();
    for (Entry entry : queue) {
      if (dependents.isEmpty()
          || !Collections.disjoint(incomplete, entry.change.affected())
          || (entry.removesSource && writers.contains(entry.uid))) {
        dependents.add(entry);
        if (entry.change.addsContent() || entry.change.changesAccess()) {
          incomplete.add(entry.change.subject());
        }
        if (entry.change.step().hasWrite()) {
          writers.add(entry.uid);
        }
      }
    }
    return dependents;
  }

  @GuardedBy("this")
  private void drop(List<Entry> lost, Throwable failure) {
    recovering = true;
    List<Long> numbers = lost.stream().map(Entry::number).toList();
    Set<Long> dropped = new HashSet<>(numbers);
    queue.removeIf(entry -> dropped.contains(entry.number));
    report(
        numbers,
        failure instanceof PosixException e ? e.errno() : Errno.EIO,
        Failures.describe(failure),
        lost.stream()
            .limit(LISTED_MAX)
            .map(
                entry ->
                    "; "
                        + entry.change.describe()
                        + " by uid "
                        + Integer.toUnsignedString(entry.uid))
            .collect(Collectors.joining()));
  }

  private void report(List<Long> changes, Errno errno, String reason, String details) {
    reports.add(changes, errno, reason);
    warnings.accept(
        "up to %d completed operations were lost: %s%s"
            .formatted(changes.size(), reason, details)
            .replaceAll("\\p{Cntrl}", "?"));
  }

  /** See {@link LossReports#count}. */
  public synchronized long losses() {
    return reports.count();
  }

  /** See {@link LossReports#since}. */
  public synchronized @Nullable PosixException lossSince(long inode, long earlierLosses) {
    return reports.since(inode, earlierLosses);
  }
}
