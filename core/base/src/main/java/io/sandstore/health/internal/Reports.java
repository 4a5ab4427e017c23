package io.sandstore.health.internal;

import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;

/** The responses in a cluster's status, as the checks need them. */
record Reports(ClusterStatus status) {

  private static final Comparator<NodeStatus> CURRENCY =
      Comparator.comparingLong(NodeStatus::getTerm)
          .thenComparing(node -> node.getName().equals(node.getPrimary()))
          .thenComparingLong(NodeStatus::getAppliedIndex);

  List<NodeStatus> responding() {
    return status.getNodesList().stream()
        .filter(ClusterStatus.Entry::hasStatus)
        .map(ClusterStatus.Entry::getStatus)
        .toList();
  }

  /** Returns the names of the nodes that did not respond. */
  List<String> unresponsive() {
    return status.getNodesList().stream()
        .filter(entry -> !entry.hasStatus())
        .map(ClusterStatus.Entry::getName)
        .toList();
  }

  /** Returns the status of the primary, or else of the most current node. */
  NodeStatus source() {
    return mostCurrent(_ -> true);
  }

  /** Like {@link #source}, among the nodes that report the fields of release 0.4.0. */
  NodeStatus detailed() {
    return mostCurrent(node -> node.getReplicas() > 0);
  }

  private NodeStatus mostCurrent(Predicate<NodeStatus> eligible) {
    return responding().stream()
        .filter(eligible)
        .max(CURRENCY)
        .orElse(NodeStatus.getDefaultInstance());
  }

  Optional<Member> member(String name) {
    return source().getMembersList().stream()
        .filter(member -> member.getName().equals(name))
        .findFirst();
  }

  static boolean isInMemory(NodeStatus node) {
    return node.getGeneration() > 0;
  }

  /** Formats a number with its noun: "1 block", "2,000 blocks". */
  static String count(long number, String noun) {
    return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
  }
}
