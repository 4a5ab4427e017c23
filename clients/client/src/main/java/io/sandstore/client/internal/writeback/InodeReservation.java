package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.internal.Moment;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ReserveInodes;
import java.io.IOException;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * The inode numbers for local creates. They belong to a row in the cluster that also records the
 * journal's progress, so every local change needs a reservation. Thread-safe.
 */
final class InodeReservation {

  private static final int COUNT = 1024;

  /** The cluster keeps a row for at least a day longer. */
  private static final Duration ROW_USABLE = Duration.ofHours(1);

  /** Changes are written through for this long if the cluster or the local disk is full. */
  private static final Duration BACKOFF = Duration.ofSeconds(5);

  private static final Duration RELEASE_LIMIT = Duration.ofSeconds(2);

  private final Clock clock;
  private final ClusterClient cluster;
  private final Journal journal;
  private final ScopedLock renewing = new ScopedLock();

  // Guarded by the journal, so that the numbers are used in the order of the changes.
  private BooleanSupplier valid = () -> false;
  private Deadline renewable;
  private long next;
  private long end;

  InodeReservation(Clock clock, ClusterClient cluster, Journal journal) {
    this.clock = clock;
    this.cluster = cluster;
    this.journal = journal;
    this.renewable = clock.deadline(Duration.ZERO);
  }

  /** Returns the next number, or 0 if there is none. The caller holds the journal's monitor. */
  long peek() {
    return next < end && valid.getAsBoolean() && !journal.hasDiskFailed() ? next : 0;
  }

  /** The caller holds the journal's monitor. */
  void advance() {
    next++;
  }

  /** The caller holds the journal's monitor. */
  boolean mayRenew() {
    return renewable.passed();
  }

  /** Ends the reservation and delays the next. */
  void backOff() {
    synchronized (journal) {
      end = 0;
      renewable = clock.deadline(BACKOFF);
    }
  }

  /** Reserves new numbers unless some are left. */
  void renew(Requester caller) throws IOException {
    try (var _ = renewing.hold()) {
      synchronized (journal) {
        if (peek() != 0 || !mayRenew()) {
          return;
        }
        end = 0;
      }
      journal.drain(); // A new reservation ends the one that pending changes rely on.
      try {
        reserve(caller);
      } catch (PosixException e) {
        if (e.errno() == Errno.ETIMEDOUT) {
          throw e;
        }
        backOff(); // The change is sent, and gets its own result.
      }
    }
  }

  private void reserve(Requester caller) throws IOException {
    Deadline deadline = cluster.deadline();
    Moment requested = Moment.now(clock);
    long first = caller.commit(command(COUNT, true), deadline).getValue();
    synchronized (journal) {
      long losses = journal.losses(); // The cause of a loss may be that the row is gone.
      valid = () -> requested.isLessAgoThan(ROW_USABLE) && losses == journal.losses();
      next = first;
      end = first + COUNT;
      if (!journal.begin(cluster.clusterId(), first)) {
        backOff();
      }
    }
  }

  /** Deletes the row of a journal that is empty and accepts no more changes. */
  void release(Requester caller) {
    try {
      if (journal.row() != 0) {
        caller.commit(command(1, false), clock.deadline(RELEASE_LIMIT));
      }
    } catch (IOException e) {
      // A new row displaces it eventually.
    }
  }

  private Command.Builder command(int count, boolean forJournal) {
    return Command.newBuilder()
        .setReserveInodes(
            ReserveInodes.newBuilder()
                .setCount(count)
                .setForJournal(forJournal)
                .setEndsJournal(journal.row()));
  }
}
