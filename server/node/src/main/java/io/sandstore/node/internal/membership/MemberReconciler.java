package io.sandstore.node.internal.membership;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.MemberControl;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the cluster towards the intent in its configuration: marks members out and in, assigns the
 * votes, and removes leaving members once they are empty. Runs on the primary and stores nothing,
 * so the next primary continues. Only {@link #describe} is thread-safe.
 */
public final class MemberReconciler {

  private static final Logger log = LoggerFactory.getLogger(MemberReconciler.class);

  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  /** The longest that one attempt at a removal pauses writes. */
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(1);

  private static final Duration SPACE_CHECK_INTERVAL = Duration.ofSeconds(10);

  /** A full primary hands over to a voter with at least this fraction of its disk available. */
  private static final int SPACE_DIVISOR = 50;

  private final Clock clock;
  private final CommandLog commands;
  private final MemberControl control;
  private final Catalog catalog;
  private final BlockPlane blocks;
  private final StatusPoll<List<NodeStatus>> otherNodes;
  private final UploadFence uploads;
  private final Duration outAfter;
  private Deadline nextSpaceCheck;
  private volatile Map<Long, MemberControl.Contact> contacts = Map.of();
  private volatile List<Long> withoutUploads = List.of();

  /** What a drain waits for, and since when that has not changed. */
  private record Progress(String obstacle, long sinceNanos) {}

  private volatile Map<Long, Progress> drains = Map.of();

  public MemberReconciler(
      Clock clock,
      CommandLog commands,
      Catalog catalog,
      BlockPlane blocks,
      StatusPoll<List<NodeStatus>> otherNodes,
      UploadFence uploads,
      Duration outAfter) {
    this.clock = clock;
    this.commands = commands;
    this.control = commands.memberControl().orElseThrow();
    this.catalog = catalog;
    this.blocks = blocks;
    this.otherNodes = otherNodes;
    this.uploads = uploads;
    this.outAfter = outAfter;
    this.nextSpaceCheck = clock.deadline(SPACE_CHECK_INTERVAL);
  }

  /** Takes the steps that are possible now. */
  void step() throws IOException, InterruptedException {
    if (!commands.standing().serves()) {
      contacts = Map.of();
      withoutUploads = List.of();
      drains = Map.of();
      return;
    }
    trackDrains();
    MemberControl.Roster roster =
        control.change(MemberReconciler::withNextRole, clock.deadline(TIMEOUT));
    if (!marked(roster).equals(roster.members())) {
      roster = control.change(this::marked, clock.deadline(TIMEOUT));
    }
    contacts = roster.contacts();
    long self = roster.primary();
    if (VoterRules.next(roster).filter(member -> member.getId() == self).isPresent()) {
      handOver(roster, _ -> true, "is giving up its vote");
      return;
    }
    List<Member> draining =
        roster.members().getMembersList().stream().filter(Member::getDraining).toList();
    uploads.track(draining, commands.standing().epoch(), clock.deadline(TIMEOUT));
    withoutUploads = draining.stream().filter(uploads::isClear).map(Member::getId).toList();
    if (draining.stream().anyMatch(this::isRemovable)) {
      control.changeWhileIdle(this::withoutRemovable, clock.deadline(IDLE_TIMEOUT));
    }
    handOverIfFull(roster);
  }

  private Configuration marked(MemberControl.Roster roster) {
    return DrainRules.marked(roster, outAfter, blocks.replicas(DrainRules.ACTIVE_MIN));
  }

  private void trackDrains() {
    Map<Long, Progress> unfinished = new HashMap<>();
    for (Member member : catalog.configuration().getMembersList()) {
      String obstacle =
          member.getDraining() ? obstacle(member, catalog.census().heldBy(member).blocks()) : "";
      if (!obstacle.isEmpty()) {
        Progress last = drains.get(member.getId());
        unfinished.put(
            member.getId(),
            last != null && last.obstacle.equals(obstacle)
                ? last
                : new Progress(obstacle, clock.nanos()));
      }
    }
    drains = unfinished;
  }

  private static Configuration withNextRole(MemberControl.Roster roster) {
    return VoterRules.next(roster)
        .filter(member -> member.getId() != roster.primary())
        .map(member -> Configurations.with(VoterRules.pinned(roster.members()), member.toBuilder()))
        .orElse(roster.members());
  }

  private Configuration withoutRemovable(MemberControl.Roster roster) {
    Configuration members = roster.members();
    for (Member member : roster.members().getMembersList()) {
      if (isRemovable(member)) {
        members = DrainRules.removed(members, member);
      }
    }
    return members;
  }

  private boolean isRemovable(Member member) {
    return member.getLeaving()
        && obstacle(member, catalog.census().heldBy(member).blocks()).isEmpty();
  }

  private String obstacle(Member member, long blocksHeld) {
    if (!member.getStorage()) {
      return "another node to take over its vote";
    }
    if (blocksHeld > 0) {
      return blocksHeld + " blocks to move";
    }
    return withoutUploads.contains(member.getId())
        ? ""
        : "clients to commit the writes that they started before the drain";
  }

  /** Commands are admitted against the primary's disk, which in a large cluster is one of many. */
  private void handOverIfFull(MemberControl.Roster roster)
      throws IOException, InterruptedException {
    if (roster.members().getMembersCount() <= blocks.replicas(DrainRules.ACTIVE_MIN)
        || !nextSpaceCheck.passed()
        || (blocks.lacks().isEmpty() && blocks.capacity().availableBytes() > 0)) {
      return;
    }
    nextSpaceCheck = clock.deadline(SPACE_CHECK_INTERVAL);
    List<Long> spacious =
        otherNodes.get(clock.deadline(TIMEOUT)).stream()
            .filter(
                other ->
                    other.getDegraded().isEmpty()
                        && other.getDiskAvailableBytes()
                            > other.getDiskTotalBytes() / SPACE_DIVISOR)
            .map(NodeStatus::getMemberId)
            .toList();
    handOver(roster, member -> spacious.contains(member.getId()), "has a full disk");
  }

  private void handOver(MemberControl.Roster roster, Predicate<Member> suitable, String reason)
      throws IOException, InterruptedException {
    Optional<Member> successor =
        roster.members().getMembersList().stream()
            .filter(member -> !member.getLearner() && member.getId() != roster.primary())
            .filter(member -> Configurations.isActive(member) && roster.contact(member).current())
            .filter(suitable)
            .findFirst();
    if (successor.isPresent()) {
      log.info("the primary {}: handing over to {}", reason, successor.get().getName());
      commands.stepAside(successor.get().getName(), clock.deadline(TIMEOUT));
    }
  }

  /** Adds a member's silence and what its drain is waiting for. */
  public void describe(MemberStatus.Builder entry) {
    MemberControl.Contact contact = contacts.get(entry.getMember().getId());
    if (contact != null) {
      entry.setSilentMs(contact.silence().toMillis());
    }
    if (entry.getMember().getDraining()) {
      entry.setWaitingFor(obstacle(entry.getMember(), entry.getBlocks()));
    }
    Progress drain = drains.get(entry.getMember().getId());
    if (drain != null && drain.obstacle.equals(entry.getWaitingFor())) {
      entry.setStalledMs(Duration.ofNanos(clock.nanos() - drain.sinceNanos).toMillis());
    }
  }
}
