package io.sandstore.client.internal.commit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Lets one identity's concurrent flushes, or the files that it publishes concurrently, share a
 * block and a commit. Each still succeeds or fails alone. The callers wait, so their number bounds
 * the queues. Thread-safe.
 */
public final class GroupCommit {

  /** A single file of up to this size is published with a plain command. */
  public static final int PLAIN_BYTES = 32 << 10;

  /** Commands in flight in one lane. Steps that arrive meanwhile form the next command. */
  private static final int SENDERS = 2;

  /** A second command starts only for this much data: a commit costs far more than a small file. */
  private static final int OVERLAP_BYTES = 2 << 20;

  /** After this long a step is sent anyway: the commands ahead may be waiting for a lease. */
  private static final Duration QUEUED_MAX = Duration.ofMillis(100);

  /** Rejections of a whole command, before any step is applied, because one step is invalid. */
  private static final Set<Errno> MALFORMED =
      EnumSet.of(Errno.EINVAL, Errno.ENAMETOOLONG, Errno.ERANGE, Errno.E2BIG);

  /** A command has one identity, and cannot mix publishing steps with others. */
  private record LaneId(Optional<Credentials> identity, boolean publishes) {}

  private record Waiting(CompoundPacker.Item item, CompletableFuture<Outcome> outcome)
      implements CommitQueue.Step {}

  private final Host host;
  private final CompoundPacker packer;
  private final AtomicInteger flushes = new AtomicInteger();

  /** A lane exists while it has callers. */
  @GuardedBy("this")
  private final Map<LaneId, Lane> lanes = new HashMap<>();

  public GroupCommit(Host host, CompoundPacker packer) {
    this.host = host;
    this.packer = packer;
  }

  /** Returns true if no other flush is in progress. Call {@link #endFlush} in either case. */
  public boolean beginFlush() {
    return flushes.getAndIncrement() == 0;
  }

  public void endFlush() {
    flushes.decrementAndGet();
  }

  /** Commits a write with inline data. Defers interrupts, since the data is the caller's buffer. */
  public void write(Requester caller, Write op) throws IOException {
    submit(caller, Compound.Step.newBuilder().setWrite(op).build());
  }

  /** Publishes a new file whose data is inline, however long that is. */
  public Outcome publish(Requester caller, Publish op) throws IOException {
    return submit(caller, Compound.Step.newBuilder().setPublish(op).build());
  }

  private Outcome submit(Requester caller, Compound.Step step) throws IOException {
    LaneId id = new LaneId(caller.credentials(), step.hasPublish());
    Lane lane;
    synchronized (this) {
      lane = lanes.computeIfAbsent(id, _ -> new Lane(host));
      lane.callers++;
    }
    ClusterWaits.note(ClusterWaits.Kind.COMMIT);
    try {
      Outcome outcome =
          lane.await(new Waiting(new CompoundPacker.Item(caller, step), new CompletableFuture<>()));
      return Responses.check(outcome);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException rejection) {
        throw PosixException.of(rejection.fault());
      }
      String what = id.publishes ? "publish a file" : "write inode " + step.getWrite().getInode();
      throw new IOException("cannot " + what + ": " + Failures.describe(e), e);
    } finally {
      synchronized (this) {
        if (--lane.callers == 0) {
          lanes.remove(id);
        }
      }
    }
  }

  /** Steps that do not depend on each other, so that batches may overlap. */
  private final class Lane extends CommitQueue<Waiting> {
    /** Guarded by the monitor of the enclosing instance. */
    int callers;

    Lane(Host host) {
      super(host);
    }

    /** Queues a step. Its sender settles it within the deadlines of its requests. */
    Outcome await(Waiting step) throws IOException, ExecutionException {
      synchronized (this) {
        queue.addLast(step);
        if (shouldSend(senders())) {
          startSender(collect());
        }
      }
      boolean interrupted = false;
      try {
        while (true) {
          try {
            return host.clock().await(step.outcome, QUEUED_MAX);
          } catch (TimeoutException e) {
            overtake(step);
          } catch (InterruptedException e) {
            interrupted = true;
            if (step.item.step().hasPublish()) {
              withdraw(step);
              throw Waits.interrupted(e);
            }
          }
        }
      } finally {
        if (interrupted) {
          Thread.currentThread().interrupt();
        }
      }
    }

    private synchronized void withdraw(Waiting step) {
      step.outcome.cancel(false); // If it is in flight, it must not be sent again.
      queue.removeIf(queued -> queued == step);
    }

    private synchronized void overtake(Waiting overdue) {
      while (unsent().stream().anyMatch(step -> step == overdue)) {
        // The first overdue step goes alone, since it probably needs the same lease.
        startSender(senders() < SENDERS ? take(1) : collect());
      }
    }

    @Override
    protected synchronized boolean shouldSend(int others) {
      return super.shouldSend(others)
          || (others < SENDERS
              && unsent().stream().mapToLong(step -> step.item.data().size()).sum()
                  >= OVERLAP_BYTES);
    }

    @Override
    protected List<Waiting> collect() {
      return take(CompoundPacker.STEPS_MAX);
    }

    @Override
    protected Outcome commit(List<Waiting> batch) throws IOException {
      CompoundPacker.Item first = batch.getFirst().item;
      boolean plain =
          batch.size() == 1 && first.step().hasPublish() && first.data().size() <= PLAIN_BYTES;
      Command.Builder command =
          plain
              ? Command.newBuilder().setPublish(first.step().getPublish())
              : Command.newBuilder().setCompound(packer.upload(items(batch)));
      Outcome outcome = first.caller().mutate(command);
      if (!first.step().hasPublish()) {
        return outcome;
      }
      for (int i = 0; i < batch.size(); i++) {
        batch.get(i).outcome.complete(plain ? outcome : outcome.getSteps(i));
      }
      return Outcome.newBuilder().setValue(batch.size()).build();
    }

    @Override
    protected synchronized void settle(
        List<Waiting> batch, int committed, @Nullable Throwable failure, boolean rejected) {
      for (Waiting step : batch.subList(0, committed)) {
        step.outcome.complete(
            Outcome.getDefaultInstance()); // A published file has its own already.
      }
      List<Waiting> failed = batch.subList(committed, rejected ? committed + 1 : batch.size());
      if (failed.size() > 1
          && failure instanceof PosixException e
          && MALFORMED.contains(e.errno())) {
        failed.stream()
            .filter(step -> !step.outcome.isDone())
            .forEach(step -> startSender(List.of(step)));
      } else if (failure != null) {
        failed.forEach(step -> step.outcome.completeExceptionally(failure));
      }
      queue.removeIf(step -> step.outcome.isDone());
    }
  }
}
