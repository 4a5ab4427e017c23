package io.sandstore.namespace;

import io.sandstore.namespace.internal.command.Charge;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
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

  /** Returns this cost with more bytes of heap. */
  public Cost plusHeap(long bytes) {
    return bytes == 0 ? this : new Cost(kind, heapBytes + bytes, diskBytes);
  }
}
