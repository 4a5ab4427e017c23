package io.sandstore.node.internal.membership;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.node.internal.maintenance.BlockHolds;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Command;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Delays the end of a drain for blocks that were uploaded before it but are not committed yet. The
 * namespace does not know them, and their commit would fail once all their holders are removed. Not
 * thread-safe.
 */
public final class UploadFence {

  /** Clients report their uncommitted blocks every 10 s. */
  private static final Duration REPORTED_WITHIN = Duration.ofSeconds(15);

  private static final Command NEXT_BLOCK =
      Command.newBuilder().setAllocateBlocks(AllocateBlocks.newBuilder().setCount(1)).build();

  private record Fence(long nextBlock, Deadline reported) {}

  private final Clock clock;
  private final Cluster cluster;
  private final BlockHolds holds;

  private final Map<Long, Fence> fences = new HashMap<>();
  private long epoch;

  public UploadFence(Clock clock, Cluster cluster, BlockHolds holds) {
    this.clock = clock;
    this.cluster = cluster;
    this.holds = holds;
  }

  /** Tracks exactly these members. A new primary starts again, since it has received no reports. */
  void track(List<Member> draining, long currentEpoch, Deadline deadline)
      throws IOException, InterruptedException {
    if (epoch != currentEpoch) {
      fences.clear();
      epoch = currentEpoch;
    }
    List<Long> ids = draining.stream().map(Member::getId).toList();
    fences.keySet().retainAll(ids);
    if (fences.size() < ids.size()) {
      Outcome next = Responses.check(cluster.mutate(NEXT_BLOCK, deadline));
      Fence fence = new Fence(next.getValue(), clock.deadline(REPORTED_WITHIN));
      ids.forEach(id -> fences.putIfAbsent(id, fence));
    }
  }

  /** Returns true if there is no upload to this member left to wait for. */
  boolean isClear(Member member) {
    Fence fence = fences.get(member.getId());
    return fence != null && fence.reported.passed() && holds.lowest() >= fence.nextBlock;
  }
}
