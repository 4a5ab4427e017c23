package io.sandstore.health.internal;

import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Adds the conditions of the nodes, their membership and their certificates. */
record NodeChecks(Reports reports, List<Condition> found) {

  private static final int LAG_ENTRIES_MAX = 5000;
  private static final int ACTIVE_MIN = 3;

  /** Shorter than the default wait of {@code node drain}, whose error refers to the status. */
  private static final Duration STALL = Duration.ofMinutes(4);

  private static final Pattern ORDINAL = Pattern.compile("-(\\d{1,4})$");

  void run() {
    if (reports.responding().isEmpty()) {
      found.add(
          new Condition(
              Code.NO_PRIMARY,
              "",
              "No node responds: the cluster is down or unreachable, has no quorum to authenticate"
                  + " users, or rejects the credentials.",
              "start the nodes, or check --target and --certs"));
      return;
    }
    if (reports.responding().stream().allMatch(node -> node.getPrimary().isEmpty())) {
      found.add(
          new Condition(
              Code.NO_PRIMARY,
              "",
              "There is no primary, so reads and writes time out.",
              "a failover takes seconds; if this lasts, start a majority of the voters"));
    }
    reports.unresponsive().forEach(this::addUnresponsive);
    reports.responding().stream().filter(node -> !node.getReady()).forEach(this::addNotReady);
    new TreeMap<>(reports.source().getBehindMap()).forEach(this::checkLag);
    reports.source().getMemberStatusesList().forEach(this::checkDrain);
    reports.responding().forEach(this::checkCertificate);
  }

  private void addUnresponsive(String name) {
    found.add(
        reports.member(name).filter(Member::getOut).isPresent()
            ? new Condition(
                Code.MEMBER_OUT,
                name,
                name
                    + " does not respond and is marked out, so other nodes take over its replicas.",
                helpForUnresponsive())
            : new Condition(
                Code.NODE_DOWN,
                name,
                name + " does not respond, so the cluster tolerates fewer failures.",
                helpForUnresponsive()));
  }

  /** A grown cluster may have been scaled down without a drain. */
  private String helpForUnresponsive() {
    NodeStatus source = reports.source();
    if (source.getMembersCount() <= ACTIVE_MIN || source.getVotersWanted() == 0) {
      return "read the node's log and start it again";
    }
    List<String> members = source.getMembersList().stream().map(Member::getName).sorted().toList();
    List<String> missing = members.stream().filter(reports.unresponsive()::contains).toList();
    boolean removable =
        source.getName().equals(source.getPrimary())
            && reports.status().getUnavailableBlocks() == 0
            && !missing.isEmpty()
            && members.size() - missing.size() >= ACTIVE_MIN;
    return "start the node again; after a scale-down: kubectl scale statefulset sandstore --replicas="
        + statefulSetSize(members)
        + (removable
            ? "; to continue without: sandstore node remove " + String.join(" ", missing)
            : "");
  }

  /** Returns the size that starts every member, even if ordinals have gaps. */
  private static int statefulSetSize(List<String> members) {
    return members.stream()
        .map(ORDINAL::matcher)
        .filter(Matcher::find)
        .mapToInt(ordinal -> Integer.parseInt(ordinal.group(1)) + 1)
        .reduce(members.size(), Math::max);
  }

  private void addNotReady(NodeStatus node) {
    found.add(
        new Condition(
            Code.NODE_NOT_READY,
            node.getName(),
            "%s is not ready: %s."
                .formatted(node.getName(), String.join("; ", node.getNotReadyList())),
            "sandstore status --watch; if this lasts, read the node's log"));
  }

  private void checkLag(String name, long entries) {
    if (entries > LAG_ENTRIES_MAX && !reports.unresponsive().contains(name)) {
      found.add(
          new Condition(
              Code.MEMBER_LAGS,
              name,
              "%s is %s log entries behind the primary.".formatted(name, entries),
              "sandstore status --watch; unless it is catching up, check its disk and network"));
    }
  }

  private void checkDrain(MemberStatus status) {
    Duration stalled = Duration.ofMillis(status.getStalledMs());
    String name = status.getMember().getName();
    if (stalled.compareTo(STALL) >= 0) {
      found.add(
          new Condition(
              Code.DRAIN_STALLED,
              name,
              "The drain of %s has made no progress for %s minutes, and waits for %s."
                  .formatted(name, stalled.toMinutes(), status.getWaitingFor()),
              "start the nodes that are down and free space on full ones, or cancel it: "
                  + "sandstore node drain --undo "
                  + name));
    }
  }

  /** Every release reports these as text, which ends with advice in parentheses. */
  private void checkCertificate(NodeStatus node) {
    String warning = node.getWarning().replaceFirst(" \\([^()]*\\)$", "");
    if (warning.startsWith("INSECURE")) {
      Condition insecure =
          new Condition(Code.INSECURE, "", warning + ".", "sandstore certs create");
      if (!found.contains(insecure)) {
        found.add(insecure);
      }
    } else if (!warning.isEmpty()) {
      found.add(
          new Condition(
              Code.CERTIFICATE_EXPIRING,
              node.getName(),
              "On %s, %s.".formatted(node.getName(), warning),
              "sandstore certs rotate"));
    }
  }
}
