package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReserveQuota;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The space that this client's session has reserved in quotas and not yet spent on local changes.
 * Deleting refunds nothing, so a credit never exceeds what the cluster will have left of its
 * reservation. Thread-safe.
 */
final class QuotaCredits {

  /** A sixth of the time for which the cluster keeps a reservation. */
  private static final Duration USABLE = Duration.ofSeconds(10);

  /** After too small a reservation, no other is requested for this long. */
  private static final Duration BACKOFF = Duration.ofSeconds(1);

  private static final Duration RELEASE_LIMIT = Duration.ofSeconds(2);

  /** The files of one owner in one project. */
  record Account(int project, int uid) {}

  /**
   * The growth that a change causes.
   *
   * @param directory one of the project in which the caller may create files
   */
  record Need(Account account, long directory, long bytes, long files) {}

  private record Credit(long bytes, long files, Deadline usable, Deadline renewable) {}

  private final Clock clock;
  private final ClusterClient cluster;
  private final Journal journal;
  private final ScopedLock renewing = new ScopedLock();

  // Guarded by the journal.
  private final Map<Account, Credit> credits = new HashMap<>();

  /** Counts the calls of {@link #forget}. */
  private long generation;

  /** A caller that has requested a reservation since the last release. Guarded by the lock. */
  private @Nullable Requester holder;

  QuotaCredits(Clock clock, ClusterClient cluster, Journal journal) {
    this.clock = clock;
    this.cluster = cluster;
    this.journal = journal;
  }

  /** Spends credit if there is enough. The caller holds the journal's monitor. */
  boolean spend(Need need) {
    Credit was = covering(need);
    if (was != null) {
      credits.put(
          need.account,
          new Credit(was.bytes - need.bytes, was.files - need.files, was.usable, was.renewable));
    }
    return was != null;
  }

  private @Nullable Credit covering(Need need) {
    Credit credit = credits.get(need.account);
    return (credit != null
            && need.bytes <= credit.bytes
            && need.files <= credit.files
            && !credit.usable.passed())
        ? credit
        : null;
  }

  /** Returns false near a limit. The caller holds the journal's monitor. */
  boolean mayRenew(Need need) {
    Credit credit = credits.get(need.account);
    return credit == null || credit.renewable.passed();
  }

  /** Discards all credit. The caller holds the journal's monitor. */
  void forget() {
    credits.clear();
    generation++;
  }

  /**
   * Replaces a reservation unless it covers the need.
   *
   * @param wanted evaluated under the journal's monitor; false once the leases are being returned
   */
  void renew(Requester caller, Need need, BooleanSupplier wanted) throws IOException {
    try (var _ = renewing.hold()) {
      long before;
      synchronized (journal) {
        if (covering(need) != null || !mayRenew(need) || !wanted.getAsBoolean()) {
          return;
        }
        credits.remove(need.account);
        before = generation;
      }
      journal.drain(); // A new reservation ends the one that pending changes rely on.
      Deadline usable = clock.deadline(USABLE);
      holder = caller;
      Outcome reserved;
      try {
        reserved = caller.commit(reserve(need.directory), cluster.deadline());
      } catch (PosixException e) {
        reserved = Outcome.getDefaultInstance(); // The change is sent, and gets its own error.
      }
      boolean enough =
          need.bytes <= reserved.getValue() && need.files <= reserved.getReservedFiles();
      Deadline renewable = clock.deadline(enough ? Duration.ZERO : BACKOFF);
      synchronized (journal) {
        if (generation == before) {
          credits.put(
              need.account,
              new Credit(reserved.getValue(), reserved.getReservedFiles(), usable, renewable));
        }
      }
    }
  }

  /** Returns all reservations, after the pending changes. Local changes must have stopped. */
  void release() {
    try (var _ = renewing.hold()) {
      Requester caller = holder;
      holder = null;
      synchronized (journal) {
        forget();
      }
      if (caller != null) {
        journal.drain();
        caller.commit(reserve(0), clock.deadline(RELEASE_LIMIT));
      }
    } catch (IOException e) {
      // They expire.
    }
  }

  private static Command.Builder reserve(long directory) {
    return Command.newBuilder().setReserveQuota(ReserveQuota.newBuilder().setDirectory(directory));
  }
}
