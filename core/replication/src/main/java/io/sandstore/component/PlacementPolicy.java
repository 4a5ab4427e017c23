package io.sandstore.component;

import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Ranks the nodes and the disks for a block. A profile selects it with {@code placement = NAME}.
 *
 * <p>A policy decides only the order. Sand Store takes the first nodes that respond and have space,
 * in distinct zones and on distinct hosts where it can, and never one node twice. Each of them
 * takes its first disk that has space. Repeated and unknown entries of a ranking are ignored, and
 * omitted ones come last. If a call throws or takes a second, {@link #WEIGHTED} ranks instead.
 *
 * <p>Each node calls its policy on one thread, so calls must take microseconds and must not block.
 * All lists that a policy receives are immutable.
 */
public interface PlacementPolicy {

  /** The default: each node's share follows its weight, and it uses its least busy disk. */
  PlacementPolicy WEIGHTED = () -> true;

  /** Opens a policy. It stores nothing, so a cluster can change it at a restart. */
  interface Provider extends Component {

    /**
     * Returns the policy.
     *
     * @param options a value for each of {@link #options}, by name
     */
    PlacementPolicy open(Map<String, String> options);
  }

  /**
   * A block that is new, or that needs another replica.
   *
   * @param bytes its size before compression, 1 or more
   */
  record Block(long id, int bytes) {}

  /**
   * A disk that accepts blocks.
   *
   * @param name unique within its node
   * @param diskClass as the operator gave it, such as {@code ssd}; empty if it has none
   * @param availableBytes the space that blocks may still take; 0 if it is full
   * @param load the reads and writes in flight
   */
  record Disk(String name, String diskClass, long totalBytes, long availableBytes, int load) {}

  /**
   * A node that accepts blocks.
   *
   * @param zone empty if it has none, like {@code host}
   * @param weight its share of the blocks, relative to the other nodes; above 0
   * @param disks as it last reported them, about a second ago on a busy cluster; empty if it has
   *     never responded
   */
  record Node(String name, String zone, String host, double weight, List<Disk> disks) {}

  /**
   * Returns the nodes, best first. Not called while there are no more nodes than replicas, nor for
   * a small write that travels in the log.
   *
   * @param nodes one or more, shuffled by the block's id so that each is among the first in
   *     proportion to its weight. A stable sort keeps that balance among equals
   */
  default List<Node> rankNodes(Block block, List<Node> nodes) {
    return nodes;
  }

  /**
   * Returns this node's disks, best first. The default puts the least busy one first.
   *
   * @param disks two or more, shuffled by the block's id so that each is first in proportion to its
   *     available space
   */
  default List<Disk> rankDisks(Block block, List<Disk> disks) {
    return disks.stream().sorted(Comparator.comparingInt(Disk::load)).toList();
  }

  /**
   * Returns true if {@link #rankNodes} ignores load, available space and earlier calls. Then blocks
   * move to the nodes that rank first, for example to fill a new node. Otherwise a block stays
   * where it was written, unless its node is drained or its replicas must spread over more zones or
   * hosts.
   */
  boolean isStable();
}
