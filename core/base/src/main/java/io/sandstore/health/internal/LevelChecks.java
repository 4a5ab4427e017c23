package io.sandstore.health.internal;

import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Adds the conditions of an upgrade whose feature level does not rise. */
record LevelChecks(Reports reports, List<Condition> found) {

  /** The hour for a rollback, after one change of the primary has restarted it, with a margin. */
  private static final Duration OVERDUE = Duration.ofHours(3);

  void run() {
    List<NodeStatus> nodes = reports.responding();
    int level = nodes.stream().mapToInt(NodeStatus::getFeatureLevel).max().orElse(0);
    int newest = nodes.stream().mapToInt(NodeStatus::getKnownLevel).max().orElse(0);
    List<Member> members = reports.source().getMembersList();
    if (newest <= level || members.isEmpty()) {
      return;
    }
    List<Condition> blocked =
        members.stream().flatMap(member -> check(member, level, newest).stream()).toList();
    found.addAll(blocked);
    if (blocked.isEmpty()
        && nodes.stream().allMatch(node -> node.getUptimeMs() >= OVERDUE.toMillis())) {
      found.add(
          new Condition(
              Code.LEVEL_STUCK,
              "",
              ("The feature level is still %d, although all members have supported a higher one"
                      + " for %d hours: each change of the primary restarts the wait of one hour.")
                  .formatted(level, OVERDUE.toHours()),
              "sandstore finalize"));
    }
  }

  private Optional<Condition> check(Member member, int level, int newest) {
    String name = member.getName();
    String stuck =
        "The feature level cannot rise from %d to %d while %s".formatted(level, newest, name);
    Optional<NodeStatus> status =
        reports.responding().stream().filter(node -> node.getName().equals(name)).findFirst();
    if (status.isEmpty()) {
      boolean resizable = reports.source().getVotersWanted() > 0;
      return condition(
          name,
          stuck + " does not respond.",
          "start it with the new release"
              + (resizable ? ", or remove it: sandstore node remove " + name : ""));
    }
    if (status.get().getKnownLevel() <= level) {
      return condition(
          name,
          "%s runs an older release (up to level %d)."
              .formatted(stuck, status.get().getKnownLevel()),
          "restart it with the new release, or roll the other nodes back");
    }
    return status.get().getMemberId() == member.getId()
        ? Optional.empty()
        : condition(name, stuck + " is rejoining.", "if this lasts, read the node's log");
  }

  private static Optional<Condition> condition(String node, String summary, String help) {
    return Optional.of(new Condition(Code.LEVEL_STUCK, node, summary, help));
  }
}
