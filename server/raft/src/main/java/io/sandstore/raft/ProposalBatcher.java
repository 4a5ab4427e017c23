package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.RequestTimer;
import io.sandstore.raft.RaftInbox.Proposal;
import io.sandstore.replication.Elapsed;
import io.sandstore.replication.Format;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Admits commands and packs those that arrive together into one log entry. {@link #propose} is
 * thread-safe; the other methods run on the Raft thread.
 */
final class ProposalBatcher {

  private static final int BATCH_COMMANDS_MAX = 512;
  private static final int BATCH_BYTES_MAX = 1 << 20;

  private final Clock clock;
  private final BusyClock busy;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final Applier applier;
  private final StateMachine machine;
  private final Map<Long, Pending> pending;
  private final Elapsed elapsed = new Elapsed();

  /** Bytes of file data in the commands that are in flight. */
  private final AtomicLong inlineBytes = new AtomicLong();

  private long pausedUntil = Long.MIN_VALUE;

  /**
   * @param pending proposals by log index; the applier removes and completes them
   */
  ProposalBatcher(
      Clock clock,
      BusyClock busy,
      RaftInbox inbox,
      RaftCore core,
      Applier applier,
      StateMachine machine,
      Map<Long, Pending> pending) {
    this.clock = clock;
    this.busy = busy;
    this.inbox = inbox;
    this.core = core;
    this.applier = applier;
    this.machine = machine;
    this.pending = pending;
  }

  /** Queues a command and waits until it is applied. */
  Outcome propose(Command command, Deadline deadline) throws IOException, InterruptedException {
    CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    long bytes = machine.brings(command);
    try {
      if (bytes > 0 && inlineBytes.addAndGet(bytes) > machine.room()) {
        throw RaftInbox.busy("too many small writes are in flight");
      }
      inbox.submit(new Proposal(command, outcome, busy.now(), RequestTimer.current()));
      return inbox.await(outcome, deadline);
    } finally {
      outcome.cancel(false); // If it is still queued during a stall, it can be dropped.
      inlineBytes.addAndGet(-bytes);
    }
  }

  /** Rejects proposals until then, as during a leadership transfer. Their senders retry. */
  void pauseUntil(long nanos) {
    pausedUntil = nanos;
  }

  /** Appends the proposals of one round to the log. Called in every round, even with none. */
  void append(List<Proposal> proposals, long at) {
    boolean stalled = core.isMajorityStalled(at);
    elapsed.ordered(
        core.leader() != 0 && !stalled && !core.isLeaderStalled(), applier.appliedBatchNanos(), at);
    if (stalled || at < pausedUntil) {
      proposals.forEach(
          paused ->
              paused
                  .outcome()
                  .completeExceptionally(stalled ? disksStalled() : RaftInbox.notLeader()));
      return;
    }
    List<Proposal> packed = new ArrayList<>();
    Batch.Builder batch = Batch.newBuilder();
    int bytes = 0;
    for (Proposal proposal : proposals) {
      int size = proposal.command().getSerializedSize();
      if (!packed.isEmpty()
          && (packed.size() >= BATCH_COMMANDS_MAX || bytes + size > BATCH_BYTES_MAX)) {
        appendEntry(batch, packed, at);
        packed = new ArrayList<>();
        batch = Batch.newBuilder();
        bytes = 0;
      }
      batch.addCommands(proposal.command());
      packed.add(proposal);
      bytes += size;
    }
    if (!packed.isEmpty()) {
      appendEntry(batch, packed, at);
    }
  }

  private static PosixException disksStalled() {
    return new PosixException(
        Errno.NOT_PRIMARY, "a majority of the voters is down or has stalled disks");
  }

  private void appendEntry(Batch.Builder batch, List<Proposal> packed, long at) {
    long sinceLast = elapsed.millis(core.term(), applier.appliedBatchNanos(), at);
    if (Format.ELAPSED_TIME.isAllowedAt(machine.featureLevel())) {
      batch.setElapsedMs(sinceLast);
    }
    if (Format.DOWNTIME.isAllowedAt(machine.featureLevel())) {
      batch.setDowntimeMs(elapsed.takeDowntimeMillis());
    }
    byte[] data = batch.setTimeMs(clock.millis()).build().toByteArray();
    long index = core.propose(List.of(data), at);
    Pending proposed = new Pending(core.term(), packed, new CommitTimeline(busy.now()));
    if (index == 0) {
      proposed.fail(RaftInbox.notLeader());
    } else {
      pending.put(index, proposed);
    }
  }

  /** Records a step of those entries in an inclusive range that this member proposed. */
  void record(long first, long last, Consumer<CommitTimeline> step) {
    for (long index = first; index <= last && !pending.isEmpty(); index++) {
      Pending proposed = pending.get(index);
      if (proposed != null) {
        step.accept(proposed.timeline());
      }
    }
  }

  /** Likewise, for consecutive entries. */
  void record(List<Entry> entries, Consumer<CommitTimeline> step) {
    if (!entries.isEmpty()) {
      record(entries.getFirst().index(), entries.getLast().index(), step);
    }
  }

  /**
   * Fails the proposals that a later leader's entries have overwritten. Their indexes may stay
   * empty for a long time, so the callers cannot wait for the applier to notice.
   */
  void failOverwritten(List<Entry> appended) {
    if (core.termStart() != 0 || pending.isEmpty() || appended.isEmpty()) {
      return;
    }
    Entry first = appended.getFirst();
    LostException lost = new LostException("the entry was overwritten by another leader");
    pending.forEach(
        (index, proposed) -> {
          boolean overwritten = index >= first.index() && proposed.term() != first.term();
          if (overwritten && pending.remove(index, proposed)) {
            proposed.fail(lost);
          }
        });
  }

  /** Fails all appended proposals with an unknown outcome. */
  void failAll(String reason) {
    LostException lost = new LostException(reason);
    pending.values().forEach(proposed -> proposed.fail(lost));
    pending.clear();
  }
}
