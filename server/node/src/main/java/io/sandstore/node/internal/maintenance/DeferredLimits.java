package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.node.internal.admission.LimitedDisk;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Puts this node's deferred disk limits into effect, but only while all members are ready. The
 * space that a lost volume frees on a shared disk is needed to refill its replacement.
 */
public final class DeferredLimits extends PeriodicJob {

  private static final Duration INTERVAL = Duration.ofSeconds(2);

  private final LimitedDisk disk;
  private final StatusPoll<List<NodeStatus>> allNodes;

  public DeferredLimits(Clock clock, LimitedDisk disk, StatusPoll<List<NodeStatus>> allNodes) {
    super("applying the disk limits", clock, INTERVAL);
    this.disk = disk;
    this.allNodes = allNodes;
  }

  /** Returns true if members responded, and none defers a limit or runs a release without them. */
  public static boolean areEnforcedBy(List<NodeStatus> nodes) {
    List<NodeStatus> members = nodes.stream().filter(node -> node.getDiskTotalBytes() > 0).toList();
    return !members.isEmpty()
        && members.stream()
            .allMatch(node -> node.hasDiskShare() && node.getDiskLimitsDeferred().isEmpty());
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    if (disk.canTighten() && allAreReady(allNodes.get(clock.deadline(INTERVAL)))) {
      disk.tighten();
    }
    if (!disk.defers()) {
      close();
    }
  }

  private static boolean allAreReady(List<NodeStatus> nodes) {
    List<NodeStatus> ready = nodes.stream().filter(NodeStatus::getReady).toList();
    List<Long> ids = ready.stream().map(NodeStatus::getMemberId).toList();
    return !ready.isEmpty()
        && ready.stream()
            .flatMap(node -> node.getMembersList().stream())
            .allMatch(member -> ids.contains(member.getId()));
  }
}
