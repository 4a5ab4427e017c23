package io.sandstore.health.internal;

import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/**
 * A cluster's health: a pure function of what its nodes report (decision 77). A node of an earlier
 * release reports less, and its absent fields cause no condition.
 *
 * @param conditions the critical ones first
 * @param redundancy what the profile's number of replicas survives; empty if no node reports it
 */
public record Health(List<Condition> conditions, String redundancy) {

  public static Health of(ClusterStatus status) {
    Reports reports = new Reports(status);
    List<Condition> found = new ArrayList<>();
    new NodeChecks(reports, found).run();
    new DataChecks(reports, found).run();
    new SpaceChecks(reports, found).run();
    DiskChecks.run(reports, found);
    new LevelChecks(reports, found).run();
    found.sort(Comparator.comparing(Condition::code));
    return new Health(List.copyOf(found), redundancy(reports.detailed()));
  }

  /** Returns the severity of the worst condition. */
  public Severity severity() {
    return conditions.isEmpty() ? Severity.OK : conditions.getFirst().code().severity();
  }

  public boolean has(Code code) {
    return conditions.stream().anyMatch(condition -> condition.code() == code);
  }

  /**
   * Returns the status of the primary, or else of the most current node; empty if none responds.
   */
  public static NodeStatus mostCurrent(ClusterStatus status) {
    return new Reports(status).source();
  }

  /** Returns the number of blocks that lack a replica and are not lost. */
  public static long repairableBlocks(NodeStatus node) {
    return Math.max(0, node.getUnderReplicatedBlocks() - node.getLostBlocks());
  }

  private static String redundancy(NodeStatus node) {
    if (node.getReplicas() == 0) {
      return "";
    }
    String replicas = Reports.count(node.getReplicas(), "replica") + " per block";
    if (Reports.isInMemory(node)) {
      return replicas
          + (node.getReplicas() == 1
              ? ", in memory: a node that stops loses its blocks"
              : ", in memory: data survives if one node stops, but not if all do");
    }
    return replicas
        + (node.getReplicas() == 1
            ? ": data survives a power loss, but not a failed disk or a corrupt block"
            : ": data survives a power loss, and the loss of any one node or disk");
  }

  /**
   * Returns true for a node whose lack of disk space stops writes, although it is not the primary:
   * it has reached its disk limits, or the voters with space would be no majority of the log.
   */
  public static boolean stopsGrowth(NodeStatus node, List<NodeStatus> all) {
    if (!node.getDiskLimits().isEmpty() && isFull(node, _ -> true)) {
      return true;
    }
    Predicate<Member> votes = member -> !member.getLearner() && !member.getStorage();
    long fullVoters = all.stream().filter(each -> isFull(each, votes)).count();
    return isFull(node, votes)
        && 2 * fullVoters >= node.getMembersList().stream().filter(votes).count();
  }

  /** A member that is being drained does not count. */
  private static boolean isFull(NodeStatus node, Predicate<Member> kind) {
    return !node.getDiskShortage().isEmpty()
        && node.getMembersList().stream()
            .filter(kind)
            .anyMatch(member -> member.getId() == node.getMemberId() && !member.getDraining());
  }
}
