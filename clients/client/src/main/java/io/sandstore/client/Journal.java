package io.sandstore.client;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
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
final class Journal {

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
  private record Entry(
      long number, CompoundSender.Item item, LocalChange change, int uid, boolean removesSource) {}

  final Overlay overlay = new Overlay();
  final LossReports reports;

  private final ClientContext context;
  private final CompoundSender sender;
  private final Consumer<String> warnings;

  // Guarded by this.
  private final LossRecord record;
  private final ArrayDeque<Entry> queue = new ArrayDeque<>();
  private final SequencedSet<Long> recentlyRead = new LinkedHashSet<>();
  private int bytes;
  private int callerChanges;
  private boolean committing;
  private long awaitedThrough;
  private CompletableFuture<Boolean> due = new CompletableFuture<>();
  private CompletableFuture<Boolean> progress = new CompletableFuture<>();

  /** True from a rejection until the queue is empty. Nothing is appended meanwhile. */
  private boolean recovering;

  /** Restarts at 1 after a rejection, since the rest of a rejected batch is uploaded again. */
  private int stepsMax = CompoundSender.STEPS_MAX;

  /** Until when the queued changes wait for free space; null if they have not lacked any. */
  private @Nullable Deadline spaceDeadline;

  Journal(ClientContext context, ByteBuffer memory, Consumer<String> warnings) {
    this.context = context;
    this.sender = new CompoundSender(context, WriteBlock.newBuilder().setWrittenBack(true).build());
    this.warnings = warnings;
    this.record = new LossRecord(memory);
    this.reports = new LossReports(context.clock(), record);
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
  synchronized void append(MetadataClient caller, LocalChange change) {
    int uid = caller.credentials().orElseThrow().getUid();
    long number = record.append(change.affected(), uid);
    overlay.apply(change, number);
    CompoundSender.Item item = new CompoundSender.Item(caller, change.step());
    callerChanges += queue.isEmpty() || queue.getLast().item.hasCallerOf(item) ? 0 : 1;
    queue.addLast(new Entry(number, item, change, uid, recentlyRead.contains(change.removed())));
    bytes += change.step().getSerializedSize();
    if (!committing) {
      committing = true;
      context.host().threads().start("write back", this::commitAll);
    }
    if (isDue()) {
      due.complete(true);
    }
  }

  private boolean isDue() {
    return recovering
        || awaitedThrough > record.settled()
        || queue.size() >= CompoundSender.STEPS_MAX
        || bytes >= BATCH_BYTES;
  }

  /** Returns a number that rises whenever changes leave the overlay. */
  synchronized long settled() {
    return record.settled();
  }

  // --- Waiting. Each batch has a deadline, and missing it empties the journal. ---

  /** Waits until all earlier changes are committed or lost. */
  void drain() throws IOException {
    long through;
    synchronized (this) {
      through = record.appended();
    }
    awaitSettled(through);
  }

  /** Waits until the oldest change is committed or lost. */
  void awaitRoom() throws IOException {
    long through;
    synchronized (this) {
      through = Math.min(record.appended(), record.settled() + 1);
    }
    awaitSettled(through);
  }

  private void awaitSettled(long through) throws IOException {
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
      await(next, context.config().timeout());
    }
  }

  private void await(CompletableFuture<Boolean> event, Duration limit) throws IOException {
    try {
      context.clock().await(event, limit);
    } catch (TimeoutException e) {
      // The caller checks the state again.
    } catch (ExecutionException e) {
      throw new IllegalStateException(e); // These futures never fail.
    } catch (InterruptedException e) {
      throw ClientContext.interrupted(e);
    }
  }

  // --- Committing ---

  /** Changes whose data is being uploaded. */
  private record Batch(
      List<CompoundSender.Item> items, CompletableFuture<Compound.Builder> uploaded) {}

  private void commitAll() {
    Deadline collectUntil = context.clock().deadline(DELAY);
    Batch next = null;
    boolean more = true;
    while (more) {
      int committed = 0;
      boolean complete = false;
      boolean rejected = false;
      Throwable failure;
      try {
        if (next == null) {
          await(whenDue(), collectUntil.left());
        }
        Batch batch = next == null ? upload(waiting(0)) : next;
        List<CompoundSender.Item> behind = waiting(batch.items.size());
        collectUntil = behind.isEmpty() ? context.clock().deadline(DELAY) : collectUntil;
        // With a backlog, the next upload overlaps this one.
        boolean isFull =
            !behind.isEmpty() && !waiting(batch.items.size() + behind.size()).isEmpty();
        next = isFull && !isPaused() ? upload(behind) : null;
        Outcome outcome = commit(batch);
        committed = (int) outcome.getValue();
        complete = committed == batch.items.size();
        rejected = outcome.hasStepFault();
        failure = rejected ? PosixException.of(outcome.getStepFault()) : null;
      } catch (IOException | RuntimeException | Error e) {
        failure = cause(e);
      }
      next = complete ? next : null;
      more = settle(committed, failure, rejected);
    }
  }

  /**
   * Commits a batch. Without space, a single change waits for some until the client's timeout, and
   * a longer batch returns with nothing applied, to be split.
   */
  private Outcome commit(Batch batch) throws IOException {
    Batch attempt = batch;
    while (true) {
      try {
        return sender.commit(attempt.items, attempt.uploaded.join());
      } catch (PosixException | CompletionException e) {
        if (!(cause(e) instanceof PosixException full && full.errno() == Errno.ENOSPC)) {
          throw e;
        }
        Deadline deadline = lackSpace();
        if (batch.items.size() > 1) {
          return Outcome.getDefaultInstance();
        }
        if (deadline.passed()) {
          return Outcome.newBuilder().setStepFault(full.fault()).build();
        }
      }
      try {
        context.clock().sleep(SPACE_RETRY);
      } catch (InterruptedException e) {
        throw ClientContext.interrupted(e);
      }
      attempt = attempt.uploaded.isCompletedExceptionally() ? upload(batch.items) : attempt;
    }
  }

  private static Throwable cause(Throwable e) {
    return e instanceof CompletionException && e.getCause() != null ? e.getCause() : e;
  }

  /** Stops further local changes, and returns how long the queued ones may wait for space. */
  private synchronized Deadline lackSpace() {
    recovering = true;
    if (spaceDeadline == null) {
      spaceDeadline = context.deadline();
    }
    return spaceDeadline;
  }

  /** Returns the batch that starts behind this many changes. */
  private synchronized List<CompoundSender.Item> waiting(int skipped) {
    return CompoundSender.prefix(
        queue.stream().skip(skipped).limit(stepsMax).map(Entry::item).toList());
  }

  private Batch upload(List<CompoundSender.Item> items) {
    CompletableFuture<Compound.Builder> uploaded = new CompletableFuture<>();
    context
        .host()
        .threads()
        .start(
            "upload",
            () -> {
              try {
                uploaded.complete(sender.upload(items));
              } catch (IOException | RuntimeException | Error e) {
                uploaded.completeExceptionally(e);
              }
            });
    return new Batch(items, uploaded);
  }

  private synchronized CompletableFuture<Boolean> whenDue() {
    due = isDue() ? CompletableFuture.completedFuture(true) : new CompletableFuture<>();
    return due;
  }

  /**
   * Applies the result of a batch, and returns true if there is more to commit.
   *
   * @param rejected whether the failure concerns only the change after the committed ones
   */
  private synchronized boolean settle(
      int committed, @Nullable Throwable failure, boolean rejected) {
    for (int i = 0; i < committed; i++) {
      CompoundSender.Item item = queue.removeFirst().item;
      bytes -= item.step().getSerializedSize();
      callerChanges -= queue.isEmpty() || queue.getFirst().item.hasCallerOf(item) ? 0 : 1;
    }
    if (failure != null) {
      drop(rejected ? firstWithDependents() : List.copyOf(queue), failure);
    }
    stepsMax =
        failure != null || committed == 0 ? 1 : Math.min(2 * stepsMax, CompoundSender.STEPS_MAX);
    committing = !queue.isEmpty();
    if (!committing) {
      bytes = 0;
      callerChanges = 0;
      recovering = false;
      stepsMax = CompoundSender.STEPS_MAX;
      spaceDeadline = null;
    }
    record.commit(
        (committing ? queue.getFirst().number - 1 : record.appended()) - record.settled());
    overlay.removeThrough(record.settled());
    progress.complete(true);
    progress = new CompletableFuture<>();
    return committing;
  }

  // --- Losses ---

  /**
   * Returns the oldest change and those that must not be committed without it: changes of or in a
   * file that it leaves missing, incomplete or unprotected, and the removal of what may be that
   * file's source. The cluster checks the dependencies between names, since each step states the
   * inodes it expects.
   */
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
  synchronized long losses() {
    return reports.count();
  }

  /** See {@link LossReports#since}. */
  synchronized @Nullable PosixException lossSince(long inode, long earlierLosses) {
    return reports.since(inode, earlierLosses);
  }
}
