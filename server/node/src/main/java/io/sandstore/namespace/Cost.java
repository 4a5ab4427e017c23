package io.sandstore.namespace;

import io.sandstore.namespace.internal.command.Charge;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.namespace.internal.effect.SnapshotCommands;
import io.sandstore.wire.Command;

/**
 * The worst-case cost of a command on each node, whatever state it is applied to. The primary
 * proposes a command only if this cost fits.
 *
 * <p>A new command does not compile until its {@link Operation} states a cost, and with assertions
 * enabled a command that takes more than its cost fails when it is applied. A command whose effect
 * depends on the state must carry its own limit and check it before it changes anything, as {@code
 * CopyTree} does. {@code AffectedRows} adds the existing rows that a command changes.
 *
 * @param heapBytes growth of the state, plus temporary memory while the command is applied
 * @param diskBytes the log entry, the block made of its inline data and the growth of a snapshot
 */
public record Cost(Kind kind, long heapBytes, long diskBytes) {

  /** Decides how much of a node's reserves a command may use. */
  public enum Kind {
    /** Adds files, data, attributes or locks. The first to be rejected. */
    GROWS,

    /** Is needed to clean up, but can grow the state a little each time, as a rename can. */
    ADJUSTS,

    /** Leaves nothing larger but the session tables. The last to be rejected. */
    FREES
  }

  /** Returns the cost of any command, valid or not. */
  public static Cost of(Command command) {
    Charge charge = Operations.of(command).cost();
    Kind kind =
        switch (charge.growth()) {
          case GROWS -> Kind.GROWS;
          case ADJUSTS -> Kind.ADJUSTS;
          case FREES -> Kind.FREES;
        };
    return new Cost(kind, charge.heapBytes(), charge.diskBytes());
  }

  /**
   * Returns the cost with metadata on disk. There a copy also brings the rows that it reads, and
   * those of the blocks that it shares, onto the heap.
   */
  static Cost onDisk(Command command) {
    Cost cost = of(command);
    Operation<?> operation = Operations.of(command);
    boolean loadsRows = operation.has(Trait.LOADS_ROWS) || operation.heapLimit().isPresent();
    return loadsRows ? cost.plusHeap(cost.heapBytes) : cost;
  }

  /**
   * Returns the cost of taking a copy-on-write snapshot, which a full cluster needs for a backup.
   */
  static Cost ofCopyOnWrite(Command command) {
    Cost record = of(command.toBuilder().setHeapBytesMax(0).build());
    long bindings = Math.clamp(command.getHeapBytesMax(), 0, SnapshotCommands.RECORD_BYTES_MAX);
    return new Cost(Kind.ADJUSTS, record.heapBytes + bindings, record.diskBytes + bindings);
  }

  /** Returns the cost of a schedule's run, without which its last snapshot cannot expire. */
  static Cost ofScheduleRun(Command command, boolean keepsSnapshotCount) {
    Cost cost = ofCopyOnWrite(command);
    return keepsSnapshotCount ? new Cost(Kind.FREES, cost.heapBytes, cost.diskBytes) : cost;
  }

  /** Returns this cost with rows that are saved for snapshots. Such a command frees nothing. */
  Cost saving(long bytes) {
    return bytes == 0
        ? this
        : new Cost(kind == Kind.FREES ? Kind.ADJUSTS : kind, heapBytes + bytes, diskBytes + bytes);
  }

  /** Returns this cost with more bytes of heap. */
  public Cost plusHeap(long bytes) {
    return bytes == 0 ? this : new Cost(kind, heapBytes + bytes, diskBytes);
  }
}
