package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.session.Session;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.JournalEntry;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/**
 * Drops the rejected changes of new files, and treats a rejected create as a lost lock on its name.
 * Nothing is rescued, because the flush that would have acknowledged the data fails.
 *
 * @param failHandles makes the open handles of a file fail
 */
public record RejectedCreates(BiConsumer<Long, PosixException> failHandles) implements Recovery {

  @Override
  public void resolve(Journal journal, Failure failure) {
    List<Journal.Entry> entries = journal.entries();
    // The cluster has applied a prefix of a predecessor's changes.
    boolean all = !failure.ofFirst() || journal.isReplaying();
    List<JournalEntry> lost =
        all ? journal.pending() : Conflicts.firstWithDependents(journal.pending(), fenced(entries));
    String reason =
        journal.isReplaying()
            ? "an earlier process ended before it had committed them"
            : Failures.describe(failure.cause());
    boolean lacksSpace = failure.errno() == Errno.ENOSPC || failure.errno() == Errno.EDQUOT;
    PosixException cause =
        lacksSpace ? new PosixException(failure.errno(), reason) : Session.lost();
    Set<Long> numbers = Journal.numbers(lost);
    for (Journal.Entry entry : entries) {
      Compound.Step step = entry.change().getStep();
      if (step.hasCreate() && numbers.contains(entry.number())) {
        entry.claims().forEach(claim -> claim.lose(step.getCreate().getLocation(), cause));
        failHandles.accept(step.getInode(), cause);
      }
    }
    journal.report(lost, failure.errno(), reason);
    journal.remove(lost);
  }

  /** Returns the numbers of the changes that rely on the oldest, if that is a create. */
  private static Set<Long> fenced(List<Journal.Entry> entries) {
    Journal.Entry first = entries.getFirst();
    List<NameClaims> lost = first.change().getStep().hasCreate() ? first.claims() : List.of();
    return entries.stream()
        .filter(entry -> !Collections.disjoint(entry.claims(), lost))
        .map(Journal.Entry::number)
        .collect(Collectors.toSet());
  }
}
