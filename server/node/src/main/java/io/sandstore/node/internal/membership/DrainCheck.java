package io.sandstore.node.internal.membership;

import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Rejects a drain that cannot finish safely. Pure.
 *
 * @param responses the status of every node that has just responded
 */
public record DrainCheck(List<NodeStatus> responses, BlockCensus census) {

  /** Checks the members that start to drain between two configurations. */
  void verify(Configuration before, Configuration after, int replicas) throws PosixException {
    List<Member> starting =
        after.getMembersList().stream()
            .filter(Member::getDraining)
            .filter(
                member -> !Configurations.byId(before, member.getId()).orElseThrow().getDraining())
            .toList();
    if (starting.isEmpty()) {
      return;
    }
    String refused =
        starting.stream()
            .map(Member::getName)
            .collect(Collectors.joining(", ", "cannot drain ", ": "));
    List<NodeStatus> remaining =
        after.getMembersList().stream()
            .filter(Configurations::isActive)
            .flatMap(member -> response(member).stream())
            .toList();
    if (remaining.size() < DrainRules.ACTIVE_MIN) {
      throw new PosixException(
          Errno.EPERM,
          refused
              + "the quorum and the replicas need %d active nodes that respond, but %d would remain; add or restart nodes first"
                  .formatted(DrainRules.ACTIVE_MIN, remaining.size()));
    }

    long lastCopies =
        unavailableBlocks(after)
            - census.heldOnlyBy(silentSlots(after) & ~Configurations.slots(starting)).blocks();
    if (lastCopies > 0) {
      throw new PosixException(
          Errno.EPERM,
          refused
              + "the last copies of %d blocks are on nodes that do not respond; start those nodes first"
                  .formatted(lastCopies));
    }
    long stored = (long) (census.storedBytes() * compression(after));
    long fits =
        ClusterSpace.storable(
            remaining.stream().mapToLong(node -> space(node, remaining, after)), replicas);
    if (stored > fits) {
      throw new PosixException(
          Errno.ENOSPC,
          refused
              + "%d bytes are stored, but the remaining nodes have space for %d"
                  .formatted(stored, fits));
    }
  }

  /** Returns what a node holds, plus its share of the free space of its file system. */
  private long space(NodeStatus node, List<NodeStatus> remaining, Configuration members) {
    long beyondCapacity = node.getDiskShare().getBeyondCapacityBytes();
    long free = node.getDiskAvailableBytes() + beyondCapacity;
    int sharers = 0;
    for (NodeStatus other : responses) {
      if (other.equals(node)
          || (!node.getDiskId().isEmpty() && other.getDiskId().equals(node.getDiskId()))) {
        if (remaining.contains(other)) {
          sharers++;
        } else {
          free += held(other, members);
        }
      }
    }
    long limit = beyondCapacity > 0 ? node.getDiskAvailableBytes() : Long.MAX_VALUE;
    return held(node, members) + Math.min(limit, free / sharers);
  }

  private long held(NodeStatus node, Configuration members) {
    return (long) (heldOriginalBytes(node, members) * compression(members));
  }

  /**
   * Returns an upper bound for the disk space that a byte takes: less than 1 only if every node
   * holds more than its disk has in use, which takes a codec.
   */
  private double compression(Configuration members) {
    return responses.stream()
        .filter(node -> heldOriginalBytes(node, members) > 0)
        .mapToDouble(
            node -> {
              double used = node.getDiskTotalBytes() - node.getDiskFreeBytes();
              return used > 0 ? Math.min(1, used / heldOriginalBytes(node, members)) : 1;
            })
        .max()
        .orElse(1);
  }

  private long heldOriginalBytes(NodeStatus node, Configuration members) {
    return Configurations.byId(members, node.getMemberId())
        .map(member -> census.heldBy(member).bytes())
        .orElse(0L);
  }

  /** Returns the number of blocks that no responding member holds. */
  public long unavailableBlocks(Configuration members) {
    return census.heldOnlyBy(silentSlots(members)).blocks();
  }

  private long silentSlots(Configuration members) {
    return Configurations.slots(
        members.getMembersList().stream().filter(member -> response(member).isEmpty()).toList());
  }

  private Optional<NodeStatus> response(Member member) {
    return responses.stream().filter(status -> status.getMemberId() == member.getId()).findAny();
  }
}
