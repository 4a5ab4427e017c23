package io.sandstore.client;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Lets small flushes that overlap in time share one block and one commit. Each still succeeds or
 * fails alone. The waiting data stays in the files' write buffers, which bound it. Thread-safe.
 */
final class GroupCommit {

  private record Waiting(
      CompoundSender.Item item, Deadline sendBy, CompletableFuture<Boolean> done) {}

  private final ClientContext context;
  private final CompoundSender sender;

  // Guarded by this.
  private final ArrayDeque<Waiting> queue = new ArrayDeque<>();
  private boolean committing;
  private boolean soloRunning;

  GroupCommit(ClientContext context) {
    this.context = context;
    this.sender = new CompoundSender(context);
  }

  /**
   * Returns true if no other flush is under way. The caller then flushes alone and calls {@link
   * #endSolo}.
   */
  synchronized boolean beginSolo() {
    boolean idle = !soloRunning && !committing;
    soloRunning |= idle;
    return idle;
  }

  synchronized void endSolo() {
    soloRunning = false;
  }

  /** Commits a write with inline data. Ignores interrupts; each batch has a deadline. */
  void commit(MetadataClient caller, Write write) throws IOException {
    Waiting waiting =
        new Waiting(
            new CompoundSender.Item(caller, Compound.Step.newBuilder().setWrite(write).build()),
            context.deadline(),
            new CompletableFuture<>());
    synchronized (this) {
      queue.addLast(waiting);
      if (!committing) {
        committing = true;
        context.host().threads().start("group commit", this::commitAll);
      }
    }
    try {
      waiting.done.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof PosixException refused) {
        throw PosixException.of(refused.fault());
      }
      throw new IOException(
          "cannot write inode " + write.getInode() + ": " + Failures.describe(e), e);
    }
  }

  private void commitAll() {
    for (List<CompoundSender.Item> batch = next(); !batch.isEmpty(); batch = next()) {
      try {
        Outcome outcome = sender.send(batch);
        take((int) outcome.getValue()).forEach(done -> done.complete(true));
        if (outcome.hasStepFault()) {
          take(1).getFirst().completeExceptionally(PosixException.of(outcome.getStepFault()));
        }
      } catch (IOException | RuntimeException | Error e) {
        take(batch.size()).forEach(done -> done.completeExceptionally(e));
      }
    }
  }

  private synchronized List<CompoundSender.Item> next() {
    while (!queue.isEmpty() && queue.getFirst().sendBy.passed()) {
      queue
          .removeFirst()
          .done
          .completeExceptionally(
              new PosixException(Errno.ETIMEDOUT, "timed out behind the writes of other files"));
    }
    committing = !queue.isEmpty();
    return CompoundSender.prefix(queue.stream().map(Waiting::item).toList());
  }

  private synchronized List<CompletableFuture<Boolean>> take(int count) {
    List<CompletableFuture<Boolean>> taken =
        queue.stream().limit(count).map(Waiting::done).toList();
    taken.forEach(_ -> queue.removeFirst());
    return taken;
  }
}
