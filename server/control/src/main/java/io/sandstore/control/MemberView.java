package io.sandstore.control;

import io.sandstore.health.internal.Health;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The membership in a cluster's status, as the primary or else the most current node reports it.
 */
public final class MemberView {

  private final ClusterStatus all;
  private final NodeStatus source;

  public MemberView(ClusterStatus all) {
    this.all = all;
    this.source = Health.mostCurrent(all);
  }

  public List<NodeStatus> responding() {
    return all.getNodesList().stream()
        .filter(ClusterStatus.Entry::hasStatus)
        .map(ClusterStatus.Entry::getStatus)
        .toList();
  }

  /** Returns the status that the members are taken from. */
  public NodeStatus source() {
    return source;
  }

  public boolean hasPrimary() {
    return !source.getName().isEmpty() && source.getName().equals(source.getPrimary());
  }

  public List<MemberStatus> members() {
    return source.getMemberStatusesList();
  }

  /** Returns the sorted names of the members that match. */
  public List<String> names(Predicate<Member> wanted) {
    return members().stream()
        .map(MemberStatus::getMember)
        .filter(wanted)
        .map(Member::getName)
        .sorted()
        .toList();
  }

  public Optional<MemberStatus> member(String name) {
    return members().stream().filter(each -> each.getMember().getName().equals(name)).findFirst();
  }

  /** Returns each node's address by its name. */
  public Map<String, String> addresses() {
    Map<String, String> addresses = new TreeMap<>();
    all.getNodesList().forEach(node -> addresses.put(node.getName(), node.getAddress()));
    return addresses;
  }

  /** Returns a node's own status, if it responded. */
  public Optional<NodeStatus> node(String name) {
    return responding().stream().filter(node -> node.getName().equals(name)).findFirst();
  }

  /** Returns the estimated bytes that draining and rebalancing still have to move. */
  public long bytesToMove() {
    return Math.max(
        responding().stream().mapToLong(NodeStatus::getBytesToMove).sum(),
        members().stream().mapToLong(MemberStatus::getBytesToMove).sum());
  }

  /**
   * Returns the bytes that a draining member has to give up, or another one's share of the moves.
   */
  public long bytesToMove(String name) {
    return Math.max(
        member(name).map(MemberStatus::getBytesToMove).orElse(0L),
        node(name).map(NodeStatus::getBytesToMove).orElse(0L));
  }

  /** Returns the used fraction of a node's data file system, from 0 to 1. */
  public static double fill(NodeStatus node) {
    return node.getDiskTotalBytes() == 0
        ? 0
        : 1 - (double) node.getDiskFreeBytes() / node.getDiskTotalBytes();
  }
}
