package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.ScopedLock;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.wire.Command;
import io.sandstore.wire.ReserveInodes;
import java.io.IOException;

/** The inode numbers that this client's session has reserved for local creates. Thread-safe. */
final class InodeReservation {

  private static final int COUNT = 1024;

  private final ClusterClient cluster;
  private final Session clientSession;
  private final Journal journal;
  private final ScopedLock renewing = new ScopedLock();

  // Guarded by the journal, so that the numbers are used in the order of the changes.
  private long session;
  private long next;
  private long end;

  InodeReservation(ClusterClient cluster, Session clientSession, Journal journal) {
    this.cluster = cluster;
    this.clientSession = clientSession;
    this.journal = journal;
  }

  /** Returns the next number, or 0 if there is none. The caller holds the journal's monitor. */
  long peek() {
    return next < end && clientSession.isConfirmed(session) ? next : 0;
  }

  /** The caller holds the journal's monitor. */
  void advance() {
    next++;
  }

  /** Reserves new numbers unless some are left. */
  void renew(Requester caller) throws IOException {
    try (var _ = renewing.hold()) {
      synchronized (journal) {
        if (peek() != 0) {
          return;
        }
        end = 0;
      }
      journal.drain(); // A new reservation ends the one that pending creates rely on.
      Deadline deadline = cluster.deadline();
      Command.Builder command =
          Command.newBuilder().setReserveInodes(ReserveInodes.newBuilder().setCount(COUNT));
      long before = clientSession.id(deadline);
      long first = caller.commit(command, deadline).getValue();
      synchronized (journal) {
        session = before; // If it has expired meanwhile, the numbers stay unused.
        next = first;
        end = first + COUNT;
      }
    }
  }
}
