package io.sandstore.namespace.internal;

import io.sandstore.namespace.Cost;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.command.AffectedRows;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.SavingCost;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.snapshot.ScheduleCommands;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;

/** The view of a namespace that decides whether a command may enter the log. Thread-safe. */
@NullMarked
public final class AdmissionView {

  private final NamespaceState state;
  private final boolean onDisk;
  private final Lock readLock;

  private volatile long heapBytes;
  private volatile long sessionBytes;

  public AdmissionView(NamespaceState state, boolean onDisk, Lock readLock) {
    this.state = state;
    this.onDisk = onDisk;
    this.readLock = readLock;
  }

  /** Called under the write lock after the state has changed. */
  public void refresh() {
    heapBytes = state.heapBytes() + (onDisk ? Weights.MARK * state.xattrs.marked.size() : 0);
    sessionBytes = state.sessions.sessions.bytes() + state.sessions.outcomes.bytes();
  }

  public boolean isOnDisk() {
    return onDisk;
  }

  /** Returns the estimated heap size of the state after the last batch, in bytes. */
  public long bytes() {
    return heapBytes;
  }

  /** Returns the part of {@link #bytes} that sessions and their stored outcomes take. */
  public long sessionBytes() {
    return sessionBytes;
  }

  /** Returns the heap that the state takes, without what the next snapshot releases. */
  public long liveBytes() {
    return reading(NamespaceState::liveBytes);
  }

  /** Returns true if this member still has the outcome of this exact request. */
  public boolean hasAnswered(Command command) {
    return reading(n -> n.sessions.hasAnswered(command));
  }

  /**
   * Returns the reason why a command must not be proposed at the cluster's feature level or by this
   * release, or empty if it may be.
   */
  public Optional<Fault> tooEarly(Command command) {
    FeatureLevel needed = Operations.of(command).level();
    FeatureLevel now = state.level;
    if (!now.includes(needed)) {
      return Optional.of(Refused.levelTooLow(now, needed).fault());
    }
    if (command.getRaiseLevel().getLevel() > state.known.number()) {
      return Optional.of(
          new Refused(Errno.EPROTO, Reason.UNKNOWN_LEVEL, command.getRaiseLevel().getLevel())
              .fault());
    }
    return Optional.empty();
  }

  /** Returns EACCES if the caller lacks access to the top of a tree that the command works on. */
  public Optional<Fault> treeDenial(Command command) {
    return reading(n -> Operations.of(command).treeDenial(n));
  }

  /**
   * Returns a command's cost with this namespace's engine and snapshots, without {@link
   * #affectedBytes}.
   */
  public Cost cost(Command command) {
    if (command.hasCreateSnapshot()) {
      return costOfCopyOnWrite(command);
    }
    if (command.hasRunSchedule()) {
      return costOfScheduleRun(
          command, reading(n -> ScheduleCommands.keepsSnapshotCount(n, command.getRunSchedule())));
    }
    Cost own = onDisk ? costOnDisk(command) : Cost.of(command);
    return state.history.moments.newest() == 0
        ? own
        : withSavedRows(own, reading(n -> SavingCost.heapBytes(n, command)));
  }

  /**
   * Returns the cost with metadata on disk. There a copy also brings the rows that it reads, and
   * those of the blocks that it shares, onto the heap.
   */
  private static Cost costOnDisk(Command command) {
    Cost cost = Cost.of(command);
    Operation<?> operation = Operations.of(command);
    boolean loadsRows = operation.has(Trait.LOADS_ROWS) || operation.heapLimit().isPresent();
    return loadsRows ? cost.plusHeap(cost.heapBytes()) : cost;
  }

  /**
   * Returns the cost of taking a copy-on-write snapshot, which a full cluster needs for a backup.
   */
  private static Cost costOfCopyOnWrite(Command command) {
    Cost record = Cost.of(command.toBuilder().setHeapBytesMax(0).build());
    long bindings = Math.clamp(command.getHeapBytesMax(), 0, SnapshotCommands.RECORD_BYTES_MAX);
    return new Cost(
        Cost.Kind.ADJUSTS, record.heapBytes() + bindings, record.diskBytes() + bindings);
  }

  /** Returns the cost of a schedule's run, without which its last snapshot cannot expire. */
  private static Cost costOfScheduleRun(Command command, boolean keepsSnapshotCount) {
    Cost cost = costOfCopyOnWrite(command);
    return keepsSnapshotCount
        ? new Cost(Cost.Kind.FREES, cost.heapBytes(), cost.diskBytes())
        : cost;
  }

  /** Returns a cost with rows that are saved for snapshots. Such a command frees nothing. */
  private static Cost withSavedRows(Cost cost, long bytes) {
    Cost.Kind kind = cost.kind() == Cost.Kind.FREES ? Cost.Kind.ADJUSTS : cost.kind();
    return bytes == 0 ? cost : new Cost(kind, cost.heapBytes() + bytes, cost.diskBytes() + bytes);
  }

  /** Returns the heap that a command takes for the existing rows it changes. May walk a tree. */
  public long affectedBytes(Command command) {
    AffectedRows.Estimate estimate = Operations.of(command).affectedRows(onDisk);
    return estimate == AffectedRows.NONE
        ? 0
        : reading(n -> AffectedRows.heapBytes(n, onDisk, command, estimate, this::yieldToWriter));
  }

  /** A new reader queues behind a waiting writer. The caller holds the read lock. */
  @SuppressWarnings("LockNotBeforeTry") // The caller unlocks.
  private void yieldToWriter() {
    readLock.unlock();
    readLock.lock();
  }

  private <T> T reading(Function<NamespaceState, T> read) {
    readLock.lock();
    try {
      return read.apply(state);
    } finally {
      readLock.unlock();
    }
  }
}
