package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.node.internal.admission.HeapMembers;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.replication.CommandLog;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs on nodes with metadata on disk. While such a node is the primary of members that are not
 * converted yet, it polls their sizes for {@link HeapMembers}. If one of them needs a snapshot, it
 * hands its role to another, whose snapshot every node can read.
 */
public final class HeapMemberPoll extends PeriodicJob {

  private static final Logger log = LoggerFactory.getLogger(HeapMemberPoll.class);
  private static final Duration INTERVAL = Duration.ofMillis(100);
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);
  private static final Duration HANDOVER_TIMEOUT = Duration.ofSeconds(3);

  /** Commands wait during a handover, so one that fails is not repeated immediately. */
  private static final Duration HANDOVER_PAUSE = Duration.ofSeconds(15);

  private static final long SUCCESSOR_LAG_MAX = 1000;

  private final CommandLog commands;
  private final Peers peers;
  private final HeapMembers members;
  private final StatusPoll<List<NodeStatus>> others;
  private Deadline nextHandover;

  public HeapMemberPoll(
      Clock clock,
      CommandLog commands,
      Peers peers,
      HeapMembers members,
      StatusPoll<List<NodeStatus>> others) {
    super("heap members", clock, INTERVAL);
    this.commands = commands;
    this.peers = peers;
    this.members = members;
    this.others = others;
    this.nextHandover = clock.deadline(Duration.ZERO);
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    CommandLog.Standing standing = commands.standing();
    if (!standing.serves()) {
      members.forget();
      return;
    }
    Set<String> names = peers.withMetadataOnHeap();
    HeapMembers.Mark mark = members.mark(() -> commands.standing().appliedIndex());
    List<NodeStatus> reports =
        names.isEmpty() ? List.of() : others.get(clock.deadline(POLL_TIMEOUT));
    members.update(standing.epoch(), mark, names, reports, clock.nanos());
    if (reports.stream().anyMatch(node -> node.getConversion().getStranded())
        && nextHandover.passed()) {
      handOver(reports, names, mark.index());
    }
  }

  private void handOver(List<NodeStatus> reports, Set<String> onHeap, long index)
      throws IOException, InterruptedException {
    for (NodeStatus node : reports) {
      if (onHeap.contains(node.getName())
          && node.getReady()
          && node.getAppliedIndex() + SUCCESSOR_LAG_MAX >= index
          && node.getMembersList().stream()
              .anyMatch(member -> member.getId() == node.getMemberId() && !member.getLearner())) {
        log.info(
            "a member needs a snapshot of the heap engine; handing over to {}", node.getName());
        nextHandover = clock.deadline(HANDOVER_PAUSE);
        commands.stepAside(node.getName(), clock.deadline(HANDOVER_TIMEOUT));
        return;
      }
    }
  }
}
