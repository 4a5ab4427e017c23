package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.commit.Requester;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalHeader;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongConsumer;

/**
 * Keeps the data of rejected changes, which write-back has acknowledged: under a conflict name, or
 * on the local disk (decision 92).
 */
public final class Rescues implements Recovery {

  private static final Duration RETRY = Duration.ofSeconds(2);

  private final Host host;
  private final JournalSender sender;
  private final JournalStore store;
  private final Function<Credentials, Requester> callers;
  private final LongConsumer breakLocks;

  /** Guarded by the journal. */
  private boolean retrying;

  /**
   * @param breakLocks makes the locks on a file fail, whose holders rely on a rejected change
   */
  public Rescues(
      Host host,
      JournalSender sender,
      JournalStore store,
      Function<Credentials, Requester> callers,
      LongConsumer breakLocks) {
    this.host = host;
    this.sender = sender;
    this.store = store;
    this.callers = callers;
    this.breakLocks = breakLocks;
  }

  @Override
  public void resolve(Journal journal, Failure failure) throws IOException {
    List<JournalEntry> pending = journal.pending();
    if (!failure.ofFirst()) {
      rescue(journal, pending, failure);
      return;
    }
    JournalHeader header = journal.header();
    try {
      if (header.getRow() != 0 && Conflicts.lostItsName(pending.getFirst(), failure.errno())) {
        store.recordRename(pending.getFirst());
        journal.replace(Conflicts.renameFirst(pending, header));
      } else {
        rescue(journal, Conflicts.firstWithDependents(pending, Set.of()), failure);
      }
    } catch (IOException localDisk) {
      // If a later change were committed, a successor would take the rejected one for committed.
      rescue(journal, pending, new Failure(localDisk, false));
    }
  }

  private void rescue(Journal journal, List<JournalEntry> changes, Failure failure)
      throws IOException {
    JournalHeader header = journal.header();
    boolean all = changes.size() == journal.pending().size();
    StringBuilder reason = new StringBuilder(Failures.describe(failure.cause()));
    reason.append(
        failure.ofFirst() ? "" : "; the cluster may already have the oldest of these changes");
    List<RescuedFile> local = new ArrayList<>();
    for (RescuedFile file : RescuedFile.of(changes)) {
      // Any other file may depend on a rejected change of its directory.
      boolean overtaken =
          failure.ofFirst()
              && failure.errno() == Errno.ESTALE
              && file.last().getAffected(0) == changes.getFirst().getAffected(0);
      Optional<String> copy =
          overtaken
              ? sender.storeConflictCopy(callers.apply(file.last().getCaller()), header, file)
              : Optional.empty();
      copy.ifPresentOrElse(
          path -> reason.append("; this client's version is ").append(path), () -> local.add(file));
    }
    reason.append(
        store.rescue(
            Conflicts.id(header, changes.getFirst()), local, changes, reason.toString(), all));
    journal.report(changes, failure.errno(), reason.toString());
    changes.stream()
        .flatMap(change -> Conflicts.locksRelyingOn(change).stream())
        .distinct()
        .forEach(breakLocks::accept);
    store.recordRescue(changes, all); // After the report, which a successor would not repeat.
    synchronized (journal) {
      journal.remove(changes);
      if (!retrying && store.hasPostponed()) {
        retrying = true;
        host.threads().start("rescue changes", () -> retryUntilThereIsSpace(journal));
      }
    }
  }

  private void retryUntilThereIsSpace(Journal journal) {
    try {
      var _ = store.force();
      while (true) {
        host.clock().sleep(RETRY);
        journal.retryRescues();
        synchronized (journal) {
          retrying = !journal.isStopped() && store.hasPostponed();
          if (!retrying) {
            return;
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
