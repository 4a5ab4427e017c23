package io.sandstore.chain;

import io.sandstore.host.Host;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.replication.Elapsed;
import io.sandstore.replication.Format;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Commands on their way through the chain, at its head: those that wait together are one entry. */
final class Proposals {

  private static final int BATCH_COMMANDS_MAX = 512;
  private static final int BATCH_BYTES_MAX = 1 << 20;

  /** Of entries that not all members have: more of them are refused. */
  private static final long PENDING_BYTES_MAX = 64L << 20;

  record Proposal(
      Command command, CompletableFuture<Outcome> outcome, long askedNanos, RequestTimer timer) {}

  private record Pending(List<Proposal> proposals, long proposedNanos) {}

  private final Host host;
  private final ChainCore core;
  private final Room room;
  private final StateMachine machine;
  private final Elapsed elapsed = new Elapsed();
  private final Map<Long, Pending> pending = new HashMap<>();
  private long epoch;
  private long appliedNanos;

  Proposals(Host host, ChainCore core, Room room, StateMachine machine) {
    this.host = host;
    this.core = core;
    this.room = room;
    this.machine = machine;
    this.appliedNanos = host.clock().nanos();
  }

  /** True if this member has taken up a view since {@link #begin}. */
  boolean areOfAnotherEpoch() {
    return epoch != core.view().epoch();
  }

  /** Says again and again whether what is taken can be committed: else time stands still. */
  void ordered(boolean now, long at) {
    elapsed.ordered(now, appliedNanos, at);
  }

  /** The state has all that is committed: what else will come into it needs room. */
  void begin() {
    epoch = core.view().epoch();
    room.begin(core.pending());
  }

  void take(List<Proposal> proposals, long at) {
    List<Proposal> batch = new ArrayList<>();
    long bytes = 0;
    for (Proposal proposal : proposals) {
      if (!core.leads()) {
        refuse(proposal, Errno.NOT_PRIMARY, "this node is not the primary");
        continue;
      }
      int size = proposal.command.getSerializedSize();
      boolean full = batch.size() == BATCH_COMMANDS_MAX || bytes + size > BATCH_BYTES_MAX;
      if (full && !batch.isEmpty()) {
        enter(batch, at);
        batch = new ArrayList<>();
        bytes = 0;
      }
      boolean tooMuch = core.keptBytes() > PENDING_BYTES_MAX;
      switch (tooMuch ? Errno.EAGAIN : room.take(proposal.command)) {
        case OK -> {
          batch.add(proposal);
          bytes += size;
        }
        case EAGAIN ->
            refuse(proposal, Errno.EAGAIN, "too many commands are in flight in the chain");
        default ->
            refuse(
                proposal,
                Errno.ENOSPC,
                "no memory left: metadata, client sessions and the log use all of it");
      }
    }
    if (!batch.isEmpty()) {
      enter(batch, at);
    }
  }

  private static void refuse(Proposal proposal, Errno errno, String why) {
    proposal.outcome.completeExceptionally(new PosixException(errno, why));
  }

  private void enter(List<Proposal> proposals, long at) {
    Batch.Builder batch = Batch.newBuilder();
    proposals.forEach(proposal -> batch.addCommands(proposal.command));
    long sinceLast = elapsed.millis(core.view().epoch(), appliedNanos, at);
    if (Format.DOWNTIME.isAllowedAt(machine.featureLevel())) {
      batch.setDowntimeMs(elapsed.takeDowntimeMillis());
    }
    Batch timed = batch.setTimeMs(host.clock().millis()).setElapsedMs(sinceLast).build();
    pending.put(core.last() + 1, new Pending(proposals, at));
    room.entered(core.propose(Entry.Kind.COMMANDS, timed.toByteString()));
  }

  /** Carries out an entry, and answers those whose commands are in it. */
  void apply(Entry entry) {
    long began = host.clock().nanos();
    Batch batch = entry.commands();
    List<Outcome> outcomes = machine.apply(entry.index(), batch);
    appliedNanos = host.clock().nanos();
    room.applied(entry.index(), batch);
    Pending proposed = pending.remove(entry.index());
    if (proposed != null) {
      for (int i = 0; i < outcomes.size(); i++) {
        Proposal proposal = proposed.proposals.get(i);
        proposal.timer.charge(Stage.REPLICATION, began - proposed.proposedNanos);
        proposal.timer.charge(Stage.APPLY, appliedNanos - began);
        proposal.outcome.complete(outcomes.get(i));
      }
      host.telemetry()
          .committed(
              outcomes.size(),
              proposed.proposedNanos - proposed.proposals.getFirst().askedNanos,
              began - proposed.proposedNanos,
              host.clock().nanos() - began);
    }
  }

  /** The state is another member's, as of now. */
  void restored() {
    appliedNanos = host.clock().nanos();
  }

  void giveUp(LostException lost) {
    pending.values().forEach(p -> p.proposals.forEach(o -> o.outcome.completeExceptionally(lost)));
    pending.clear();
  }
}
