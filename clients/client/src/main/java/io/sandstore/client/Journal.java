package io.sandstore.client;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The local changes that are not committed yet. A background thread commits them in order, one
 * batch at a time. If a change cannot be committed, it is lost together with all later ones.
 * Thread-safe; its monitor also guards the {@link #overlay}.
 */
final class Journal {

  /** How long a batch collects changes, unless it is full or somebody waits for it. */
  static final Duration DELAY = Duration.ofMillis(200);

  static final int BYTES_MAX = 16 << 20;

  /** A batch has one caller, so this bounds the batches that callers who take turns can queue. */
  private static final int CALLER_CHANGES_MAX = 16;

  private static final long ROOT = 1;

  private static final int BATCH_BYTES = 4 << 20;

  /** After a loss, commands go to the cluster for this long, so that their errors are exact. */
  static final Duration PAUSE_AFTER_LOSS = Duration.ofMinutes(1);

  final Overlay overlay = new Overlay();

  private final ClientContext context;
  private final CompoundSender sender;
  private final Consumer<String> warnings;

  // Guarded by this.
  private final LossRecord record;
  private final ArrayDeque<CompoundSender.Item> queue = new ArrayDeque<>();
  private int bytes;
  private int callerChanges;
  private boolean committing;
  private long awaitedThrough;
  private CompletableFuture<Boolean> due = new CompletableFuture<>();
  private CompletableFuture<Boolean> progress = new CompletableFuture<>();
  private Errno lossErrno = Errno.EIO;
  private String lossReason = "an earlier process ended before it had committed them";
  private @Nullable Deadline pausedUntil;
  private long losses;

  /** The inodes that lost changes, and the count of losses at that time. */
  private final SequencedMap<Long, Long> lostAt = new LinkedHashMap<>();

  Journal(ClientContext context, ByteBuffer memory, Consumer<String> warnings) {
    this.context = context;
    this.sender = new CompoundSender(context);
    this.warnings = warnings;
    this.record = new LossRecord(memory);
    if (record.appended() > record.settled()) {
      loseUncommitted();
    }
  }

  // --- Appending ---

  synchronized boolean isPaused() {
    return pausedUntil != null && !pausedUntil.passed();
  }

  synchronized boolean isFull() {
    return queue.size() >= LossRecord.CHANGES_MAX
        || bytes >= BYTES_MAX
        || callerChanges >= CALLER_CHANGES_MAX;
  }

  /** The journal must not be full. */
  synchronized void append(MetadataClient caller, LocalChange change) {
    overlay.apply(change, record.append(change.inodes()));
    CompoundSender.Item item = new CompoundSender.Item(caller, change.step());
    callerChanges += queue.isEmpty() || queue.getLast().hasCallerOf(item) ? 0 : 1;
    queue.addLast(item);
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
    return awaitedThrough > record.settled()
        || queue.size() >= CompoundSender.STEPS_MAX
        || bytes >= BATCH_BYTES;
  }

  /** Returns a number that rises whenever changes leave the overlay. */
  synchronized long settled() {
    return record.settled();
  }

  // --- Waiting. Each batch has a deadline, and a failure empties the journal. ---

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
        next = isFull ? upload(behind) : null;
        Outcome outcome = sender.commit(batch.items, batch.uploaded.join());
        committed = (int) outcome.getValue();
        failure = outcome.hasStepFault() ? PosixException.of(outcome.getStepFault()) : null;
      } catch (IOException | RuntimeException | Error e) {
        failure = e instanceof CompletionException ? e.getCause() : e;
      }
      next = failure == null ? next : null;
      more = settle(committed, failure);
    }
  }

  /** Returns the batch that starts behind this many changes. */
  private synchronized List<CompoundSender.Item> waiting(int skipped) {
    return CompoundSender.prefix(
        queue.stream().skip(skipped).limit(CompoundSender.STEPS_MAX).toList());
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

  /** Returns true if there is more to commit. */
  private synchronized boolean settle(int committed, @Nullable Throwable failure) {
    for (int i = 0; i < committed; i++) {
      CompoundSender.Item item = queue.removeFirst();
      bytes -= item.step().getSerializedSize();
      callerChanges -= queue.isEmpty() || queue.getFirst().hasCallerOf(item) ? 0 : 1;
    }
    record.commit(committed);
    if (failure != null) {
      queue.clear();
      bytes = 0;
      callerChanges = 0;
      lossErrno =
          failure instanceof PosixException e
                  && (e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT)
              ? e.errno()
              : Errno.EIO;
      lossReason = Failures.describe(failure);
      loseUncommitted();
    }
    overlay.removeThrough(record.settled());
    progress.complete(true);
    progress = new CompletableFuture<>();
    committing = !queue.isEmpty();
    return committing;
  }

  // --- Reporting ---

  private void loseUncommitted() {
    losses++;
    record.uncommittedInodes().forEach(inode -> lostAt.putLast(inode, losses));
    while (lostAt.size() > LossRecord.LOST_MAX) {
      lostAt.pollFirstEntry();
    }
    pausedUntil = context.clock().deadline(PAUSE_AFTER_LOSS);
    warnings.accept(
        "up to %d completed operations were lost: %s"
            .formatted(record.loseUncommitted(), lossReason));
  }

  /** Returns how often changes were lost. */
  synchronized long losses() {
    return losses;
  }

  /** Returns the error if the inode has lost changes since there were this many losses. */
  synchronized @Nullable PosixException lossSince(long inode, long earlierLosses) {
    return lostAt.getOrDefault(inode, 0L) > earlierLosses ? loss() : null;
  }

  /** Fails if the inode has just lost changes. */
  synchronized void requireIntact(long inode) throws PosixException {
    throwIf(isPaused() && lostAt.getOrDefault(inode, 0L) == losses);
  }

  /** Forgets which inodes lost changes. In another cluster their numbers mean other files. */
  synchronized void forgetLostInodes() {
    record.forgetLostInodes();
  }

  /** Fails once after a loss. */
  synchronized void reportLoss(LossRecord.Audience audience) throws PosixException {
    throwIf(record.take(audience));
  }

  /** Fails once after a change of this inode was lost, or after any loss if it is a directory. */
  synchronized void reportLoss(long inode, boolean isDirectory) throws PosixException {
    boolean own = record.take(inode);
    LossRecord.Audience audience =
        inode == ROOT
            ? LossRecord.Audience.NEXT_ROOT_SYNC
            : LossRecord.Audience.NEXT_DIRECTORY_SYNC;
    throwIf((isDirectory && record.take(audience)) || own);
  }

  private void throwIf(boolean lost) throws PosixException {
    if (lost) {
      throw loss();
    }
  }

  private PosixException loss() {
    return new PosixException(lossErrno, "earlier operations were lost: " + lossReason);
  }
}
