package io.sandstore.node.internal.admission;

import io.sandstore.namespace.Cost;

/**
 * Sums the costs of commands that were admitted and may not be applied yet. Thread-safe.
 *
 * <p>A command whose proposal timed out may still be applied, so it keeps its reservation until a
 * command that was admitted after the timeout is applied. The log preserves their order.
 */
final class Reservations {

  /** How a proposal ended. */
  enum Fate {
    APPLIED,
    REJECTED,
    UNKNOWN
  }

  record Bytes(long heap, long disk) {
    static final Bytes NONE = new Bytes(0, 0);

    Bytes plus(Bytes other) {
      return new Bytes(heap + other.heap, disk + other.disk);
    }

    Bytes minus(Bytes other) {
      return new Bytes(heap - other.heap, disk - other.disk);
    }
  }

  /** One command's reservation. {@code withOthers} adds all that was reserved before it. */
  record Ticket(Bytes own, Bytes unknownBefore, Cost withOthers) {}

  private Bytes reserved = Bytes.NONE;

  /** Running total of the commands that ended as {@link Fate#UNKNOWN}. */
  private Bytes unknown = Bytes.NONE;

  /** The earliest part of {@link #unknown}, which is no longer reserved. */
  private Bytes resolved = Bytes.NONE;

  synchronized Ticket reserve(Cost cost) {
    Bytes own = new Bytes(cost.heapBytes(), cost.diskBytes());
    reserved = reserved.plus(own);
    return new Ticket(own, unknown, new Cost(cost.kind(), reserved.heap, reserved.disk));
  }

  synchronized void end(Ticket ticket, Fate fate) {
    if (fate == Fate.UNKNOWN) {
      unknown = unknown.plus(ticket.own);
      return;
    }
    reserved = reserved.minus(ticket.own);
    if (fate == Fate.APPLIED && ticket.unknownBefore.heap > resolved.heap) {
      reserved = reserved.minus(ticket.unknownBefore.minus(resolved));
      resolved = ticket.unknownBefore;
    }
  }

  /** Returns true if a command of unknown fate holds a reservation. */
  synchronized boolean hasUnknown() {
    return unknown.heap > resolved.heap;
  }
}
