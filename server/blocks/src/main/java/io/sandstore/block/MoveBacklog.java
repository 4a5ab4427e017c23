package io.sandstore.block;

import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Member;
import java.util.Map;

/**
 * The moves that are due, as one member estimates them from the census without reading any row.
 *
 * @param misplacedBlocks in the cluster, including those that still list a removed member
 * @param misplacedBytes the part of those that this member reports
 * @param deficitBytes by how much this member is below its share
 * @param imbalance that deficit or the largest excess of any member, as a fraction of its share
 */
record MoveBacklog(long misplacedBlocks, long misplacedBytes, long deficitBytes, double imbalance) {

  static MoveBacklog of(Topology topology, BlockCensus census, long own) {
    long blocks = 0;
    long bytes = 0;
    long total = 0;
    long[] held = new long[Configurations.SLOTS_MAX];
    for (Map.Entry<Long, BlockUsage> entry : census.byWhere().entrySet()) {
      long where = entry.getKey();
      BlockUsage usage = entry.getValue();
      long counted = where & topology.counted;
      long misplaced =
          (MovePlan.isMisplaced(topology, where, true) ? usage.smallBytes() : 0)
              + (MovePlan.isMisplaced(topology, where, false) ? usage.largeBytes() : 0);
      if (misplaced > 0 || MovePlan.listsRemovedMember(topology, where)) {
        blocks += usage.blocks();
      }
      long draining = counted & ~topology.active;
      if (((draining == 0 ? Long.lowestOneBit(counted) : draining) & own) != 0) {
        bytes += misplaced;
      }
      for (long left = where & topology.active; left != 0; left &= left - 1) {
        held[Long.numberOfTrailingZeros(left)] += usage.largeBytes();
        total += usage.largeBytes();
      }
    }
    long deficit = 0;
    double imbalance = 0;
    if (total > 0
        && (own & topology.active) != 0
        && Long.bitCount(topology.active) > topology.replicas) {
      for (Member member : topology.members(topology.active)) {
        double share = Math.max(1, topology.share(member) * total);
        double excess = held[member.getSlot()] - share;
        if (HolderMask.has(own, member)) {
          deficit = (long) Math.max(0, -excess);
          excess = -excess;
        }
        imbalance = Math.max(imbalance, excess / share);
      }
    }
    return new MoveBacklog(blocks, bytes, deficit, imbalance);
  }
}
