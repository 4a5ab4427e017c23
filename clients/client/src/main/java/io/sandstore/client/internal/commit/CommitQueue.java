package io.sandstore.client.internal.commit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * Queues steps and commits them in batches on background threads, oldest first. A step stays queued
 * until it is settled, so the unapplied rest of a batch is sent again in order. A subclass bounds
 * the queue, and decides when a batch starts and who learns its result. Thread-safe.
 */
public abstract class CommitQueue<S extends CommitQueue.Step> {

  /** An element of the queue. */
  public interface Step {
    CompoundPacker.Item item();
  }

  @GuardedBy("this")
  protected final ArrayDeque<S> queue = new ArrayDeque<>();

  @GuardedBy("this")
  private final Set<S> inFlight = Collections.newSetFromMap(new IdentityHashMap<>());

  @GuardedBy("this")
  private int senders;

  protected final Host host;

  protected CommitQueue(Host host) {
    this.host = host;
  }

  /** {@linkplain #take Takes} the next batch. */
  protected abstract List<S> collect() throws IOException;

  /** Sends a batch. Returns the number of applied steps and any rejection, as a compound does. */
  protected abstract Outcome commit(List<S> batch) throws IOException;

  /**
   * Removes the committed and the failed steps from the queue. Runs under the monitor.
   *
   * @param rejected whether the failure concerns only the step after the committed ones
   */
  protected abstract void settle(
      List<S> batch, int committed, @Nullable Throwable failure, boolean rejected);

  /** Returns whether to send a batch while {@code others} are in flight. */
  protected synchronized boolean shouldSend(int others) {
    return others == 0 && !queue.isEmpty();
  }

  protected final synchronized int senders() {
    return senders;
  }

  /** Returns the queued steps that are not in flight. */
  protected final synchronized List<S> unsent() {
    List<S> steps = new ArrayList<>(queue);
    steps.removeAll(inFlight);
    return steps;
  }

  /** Returns the batch of at most {@code stepsMax} that starts after some unsent steps. */
  protected final synchronized List<S> peek(int skipped, int stepsMax) {
    List<S> steps = unsent().stream().skip(skipped).limit(stepsMax).toList();
    return steps.subList(0, CompoundPacker.fitting(items(steps)));
  }

  /** Returns the next batch, which is in flight from now on. */
  protected final synchronized List<S> take(int stepsMax) {
    List<S> batch = peek(0, stepsMax);
    inFlight.addAll(batch);
    return batch;
  }

  /** Starts a thread that sends {@code first}, if it has steps, and then further batches. */
  protected final synchronized void startSender(List<S> first) {
    inFlight.addAll(first);
    senders++;
    host.threads().start("commit", () -> send(first));
  }

  private void send(List<S> first) {
    for (List<S> batch = first; ; batch = List.of()) {
      Outcome outcome = Outcome.getDefaultInstance();
      Throwable failure;
      try {
        batch = batch.isEmpty() ? collect() : batch;
        outcome = batch.isEmpty() ? outcome : commit(batch);
        failure = outcome.hasStepFault() ? PosixException.of(outcome.getStepFault()) : null;
      } catch (IOException | RuntimeException | Error e) {
        failure = cause(e);
      }
      synchronized (this) {
        batch.forEach(inFlight::remove);
        settle(batch, (int) outcome.getValue(), failure, outcome.hasStepFault());
        if (!shouldSend(senders - 1)) {
          senders--;
          return;
        }
      }
    }
  }

  protected static List<CompoundPacker.Item> items(List<? extends Step> steps) {
    return steps.stream().map(Step::item).toList();
  }

  protected static Throwable cause(Throwable e) {
    return e instanceof CompletionException && e.getCause() != null ? e.getCause() : e;
  }
}
