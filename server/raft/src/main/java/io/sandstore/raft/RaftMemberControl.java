package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.replication.MemberControl;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Change;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** Runs configuration changes on the Raft thread and waits until they are applied. Thread-safe. */
final class RaftMemberControl implements MemberControl {

  private static final Duration POLL = Duration.ofMillis(5);

  /** Proposals resume this long after the last poll of a change that waits for an idle log. */
  private static final Duration PAUSE = Duration.ofMillis(100);

  private static final long CURRENT_LAG_MAX = 64;

  private final Clock clock;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final Applier applier;
  private final ProposalBatcher proposals;
  private final MembershipChanges membership;

  RaftMemberControl(
      Clock clock,
      RaftInbox inbox,
      RaftCore core,
      Applier applier,
      ProposalBatcher proposals,
      MembershipChanges membership) {
    this.clock = clock;
    this.inbox = inbox;
    this.core = core;
    this.applier = applier;
    this.proposals = proposals;
    this.membership = membership;
  }

  @Override
  public Roster change(Change change, Deadline deadline) throws IOException, InterruptedException {
    return complete(new Attempt(change, false), deadline);
  }

  @Override
  public Roster changeWhileIdle(Change change, Deadline deadline)
      throws IOException, InterruptedException {
    return complete(new Attempt(change, true), deadline);
  }

  @Override
  public void whenRemoved(BooleanSupplier keepsRunning) {
    membership.whenRemoved(keepsRunning);
  }

  private Roster complete(Attempt attempt, Deadline deadline)
      throws IOException, InterruptedException {
    while (!deadline.passed()) {
      CompletableFuture<Optional<Roster>> step = new CompletableFuture<>();
      inbox.submitTask(
          at -> {
            try {
              step.complete(attempt.advance(at));
            } catch (PosixException | RuntimeException e) {
              step.completeExceptionally(e);
            }
          });
      Optional<Roster> result = inbox.await(step, deadline);
      if (result.isPresent()) {
        return result.get();
      }
      clock.sleep(POLL);
    }
    throw RaftInbox.busy("a membership change is still in flight");
  }

  private Roster roster(long at) {
    Map<Long, Contact> contacts = new TreeMap<>();
    for (Member member : core.configuration().getMembersList()) {
      long id = member.getId();
      boolean current = id == core.leader() || core.hasCaughtUp(id, CURRENT_LAG_MAX, at);
      contacts.put(
          id,
          new Contact(Duration.ofNanos(core.silenceNanos(id, at)), core.isAlive(id, at), current));
    }
    return new Roster(core.configuration(), core.leader(), contacts);
  }

  /** The progress of one change. Raft thread only. */
  private final class Attempt {
    private final Change change;
    private final boolean needsIdleLog;
    private long index;
    private long term;

    Attempt(Change change, boolean needsIdleLog) {
      this.change = change;
      this.needsIdleLog = needsIdleLog;
    }

    Optional<Roster> advance(long at) throws PosixException {
      if (core.role() != RaftCore.Role.LEADER || (index != 0 && term != core.term())) {
        throw RaftInbox.notLeader();
      }
      if (!core.mayChangeMembers() || applier.applied() < Math.max(index, core.termStart())) {
        return Optional.empty();
      }
      Roster roster = roster(at);
      if (index != 0) {
        return Optional.of(roster);
      }
      if (needsIdleLog) {
        if (applier.applied() < core.lastIndex()) {
          proposals.pauseUntil(at + PAUSE.toNanos());
          return Optional.empty();
        }
        proposals.pauseUntil(at);
      }
      Configuration next = change.apply(roster);
      if (next.equals(roster.members())) {
        return Optional.of(roster);
      }
      requireSingleStep(roster.members(), next);
      term = core.term();
      index = core.proposeConfiguration(next, at);
      return Optional.empty();
    }
  }

  /** Majorities of two configurations overlap only if their voters differ by at most one (4.1). */
  private static void requireSingleStep(Configuration before, Configuration after)
      throws PosixException {
    List<Long> old = voters(before);
    List<Long> next = voters(after);
    long changed = old.size() + next.size() - 2 * old.stream().filter(next::contains).count();
    if (changed > 1) {
      throw new PosixException(
          Errno.EINVAL, "a change may add or remove one voter, not " + changed);
    }
  }

  private static List<Long> voters(Configuration members) {
    return members.getMembersList().stream()
        .filter(m -> !m.getLearner())
        .map(Member::getId)
        .toList();
  }
}
