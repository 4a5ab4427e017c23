package io.sandstore.raft;

import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.CorruptLogException;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds, promotes and removes members, one change at a time, and transfers leadership. {@link
 * #promoteLearner} and {@link #haltRemoved} run on the Raft thread; the rest is thread-safe.
 */
final class MembershipChanges implements MemberControl {

  private static final Logger log = LoggerFactory.getLogger(MembershipChanges.class);

  /** A member at most this many entries behind the leader is current, and may become a voter. */
  private static final long CURRENT_LAG_MAX = 64;

  private static final Duration TRANSFER_RETRY = Duration.ofMillis(20);

  private static final Duration POLL = Duration.ofMillis(5);

  /** Proposals resume this long after the last poll of a change that waits for an idle log. */
  private static final Duration PAUSE = Duration.ofMillis(100);

  /** An empty file that marks this member as removed from the cluster. */
  private static final String REMOVED = "raft/removed";

  private final Host host;
  private final Disk disk;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final RaftStatus status;
  private final LeaseReads reads;
  private final Applier applier;
  private final ProposalBatcher proposals;
  private volatile BooleanSupplier keepsRunning = () -> false;

  MembershipChanges(
      Host host,
      Disk disk,
      RaftInbox inbox,
      RaftCore core,
      RaftStatus status,
      LeaseReads reads,
      Applier applier,
      ProposalBatcher proposals) {
    this.host = host;
    this.disk = disk;
    this.inbox = inbox;
    this.core = core;
    this.status = status;
    this.reads = reads;
    this.applier = applier;
    this.proposals = proposals;
  }

  /** Throws {@link CorruptLogException} if the disk belongs to a member that was removed. */
  static void requireNotRemoved(Disk disk) throws IOException {
    if (disk.exists(REMOVED)) {
      throw new CorruptLogException("this member was removed from the cluster");
    }
  }

  /**
   * Takes the next step towards adding a member, and returns normally once it is one.
   *
   * @throws PosixException {@code EAGAIN} if the caller must try again
   */
  void join(String name, long id, Deadline deadline) throws IOException, InterruptedException {
    CompletableFuture<Boolean> joined = new CompletableFuture<>();
    inbox.submitTask(at -> advanceJoin(name, id, joined, at));
    inbox.await(joined, deadline);
  }

  private void advanceJoin(String name, long id, CompletableFuture<Boolean> joined, long at) {
    Configuration members = core.configuration();
    Optional<Member> former = Configurations.byName(members, name);
    if (core.role() != RaftCore.Role.LEADER) {
      joined.completeExceptionally(RaftInbox.notLeader());
    } else if (!core.mayChangeMembers()) {
      joined.completeExceptionally(RaftInbox.busy("a membership change is still in flight"));
    } else if (former.isPresent() && former.get().getId() == id) {
      joined.complete(true);
    } else if (former.isPresent() && core.isAlive(former.get().getId(), at)) {
      joined.completeExceptionally(
          RaftInbox.busy(name + " is still running under another identity"));
    } else if (former.isPresent()) {
      log.info("{} lost its disk: removing its former member", name);
      core.proposeConfiguration(Configurations.without(members, former.get().getId()), at);
      joined.completeExceptionally(RaftInbox.busy("removing the former member " + name));
    } else {
      log.info("{} joins as a new member", name);
      core.proposeConfiguration(Configurations.withLearner(members, id, name), at);
      joined.completeExceptionally(RaftInbox.busy("adding " + name));
    }
  }

  /** Promotes one learner that has caught up, if there is one and no change is in flight. */
  void promoteLearner(long at) {
    if (!core.mayChangeMembers()) {
      return;
    }
    for (Member member : core.configuration().getMembersList()) {
      if (Configurations.isCatchingUp(member)
          && core.hasCaughtUp(member.getId(), CURRENT_LAG_MAX, at)) {
        log.info("{} has caught up and becomes a voter", member.getName());
        core.proposeConfiguration(
            Configurations.promoted(core.configuration(), member.getId()), at);
        return;
      }
    }
  }

  /**
   * Transfers leadership and returns once this member is no longer the leader.
   *
   * @param to name of the preferred successor; the core picks one if it is not a member
   */
  void transferLeadership(String to, Deadline deadline) throws IOException, InterruptedException {
    while (status.published().leading()) {
      if (deadline.passed()) {
        throw new PosixException(Errno.ETIMEDOUT, "no new primary took over");
      }
      inbox.submitTask(at -> tryTransfer(to, at));
      host.clock().sleep(TRANSFER_RETRY);
    }
  }

  private void tryTransfer(String to, long at) {
    if (!reads.suspendPromises(at)) {
      return;
    }
    long target =
        Configurations.byName(core.configuration(), to)
            .map(Member::getId)
            .orElseGet(() -> core.successor(at));
    core.transferTo(target, at);
  }

  /**
   * Stops this member, which the cluster has removed and which must not serve any more requests.
   * The marker file makes the node join as a new member at its next start.
   */
  void haltRemoved() throws IOException {
    try (DiskFile marker = disk.open(REMOVED, true)) {
      marker.force();
    }
    disk.forceDirectory("raft");
    inbox.close();
    if (keepsRunning.getAsBoolean()) {
      return;
    }
    String reason = "this member was removed from the cluster; restart it to join as a new member";
    host.halt().halt(reason, new CorruptLogException(reason));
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
    this.keepsRunning = keepsRunning;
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
      host.clock().sleep(POLL);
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
