package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.DiskTable;
import io.sandstore.cli.internal.output.EscapingPrintStream;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.cli.internal.serve.BrokenMounts;
import io.sandstore.cli.internal.serve.MountJournals;
import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.control.StatusJson;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.health.internal.Severity;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Door;
import io.sandstore.wire.Event;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** What every node says of itself. */
@Command(
    description =
        "Show the cluster's health conditions, and each node's role, readiness, term, "
            + "log position, blocks, disk usage, zone and data still to move. "
            + "Exits with 69 if there is no primary, and with 3 for any other critical condition, "
            + "such as a full heap or disk, or lost data. Warnings do not change the exit code.")
public final class StatusCommand extends FileCommand {

  @Option(names = "--json", description = "print JSON")
  boolean json;

  @Option(names = "--watch", description = "refresh every second until interrupted")
  boolean watch;

  private static final Duration EVERY = Duration.ofSeconds(1);
  private static final int EVENTS_SHOWN = 5;
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT).withZone(ZoneId.systemDefault());

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    BrokenMounts.warn();
    while (true) {
      ClusterStatus status = ask(client);
      if (watch && System.console() != null) {
        EscapingPrintStream.printExactly(
            System.out, "\033[H\033[2J"); // to the top of an empty screen
      }
      if (json) {
        System.out.println(StatusJson.pretty(status));
      } else {
        print(status);
      }
      MountJournals.describeAll().forEach(json ? System.err::println : System.out::println);
      if (!watch) {
        exitCode = exitCode(status);
        return;
      }
      Thread.sleep(EVERY);
    }
  }

  static ExitCode exitCode(ClusterStatus all) {
    Health health = Health.of(all);
    if (health.has(Code.NO_PRIMARY)) {
      return ExitCode.UNAVAILABLE;
    }
    return health.severity() == Severity.CRITICAL ? ExitCode.DEGRADED : ExitCode.DONE;
  }

  /** On a busy machine a JVM's first handshake takes longer than a node has for its answer. */
  private static ClusterStatus ask(SandstoreClient client) throws IOException {
    for (int attempt = 1; ; attempt++) {
      ClusterStatus status = client.status();
      if (attempt == 3 || status.getNodesList().stream().anyMatch(n -> n.hasStatus())) {
        return status;
      }
    }
  }

  private static void print(ClusterStatus all) {
    Table table =
        new Table()
            .left("NODE", 12)
            .fitted("ADDRESS")
            .left("ROLE", 9)
            .left("READY", 5)
            .right("TERM", 6)
            .right("APPLIED", 9)
            .right("LAG", 5)
            .right("BLOCKS", 7)
            .right("REPAIR", 7)
            .right("USED", 9)
            .right("FREE", 9)
            .gap(2)
            .left("MEMBERS");
    long commit =
        all.getNodesList().stream().mapToLong(n -> n.getStatus().getCommitIndex()).max().orElse(0);
    for (ClusterStatus.Entry node : all.getNodesList()) {
      if (!node.hasStatus()) {
        table.row(node.getName(), node.getAddress(), "not responding");
        continue;
      }
      NodeStatus s = node.getStatus();
      List<String> members = new ArrayList<>();
      for (Member member : s.getMembersList()) {
        if (!member.getStorage()) {
          members.add(member.getName() + (member.getLearner() ? " (learner)" : ""));
        }
      }
      if (members.size() < s.getMembersCount()) {
        members.add((s.getMembersCount() - members.size()) + " storage");
      }
      table.row(
          s.getName(),
          node.getAddress(),
          s.getRole(),
          s.getReady() ? "yes" : "no",
          s.getTerm(),
          s.getAppliedIndex(),
          Math.max(0, commit - s.getAppliedIndex()),
          s.getBlocks(),
          Health.repairableBlocks(s),
          Text.bytes(s.getDiskTotalBytes() - s.getDiskFreeBytes()),
          Text.bytes(s.getDiskFreeBytes()),
          String.join(", ", members));
    }
    table.print();
    DiskTable.printIfSeveral(all);
    healthLines(Health.of(all)).forEach(System.out::println);
    MemberView view = new MemberView(all);
    MemberTable.lines(view).forEach(System.out::println);
    printLevels(view.responding());
    printGeneration(all);
    printDoors(all);
    printLoad(all);
  }

  /** Consecutive conditions with the same help share its line. */
  static List<String> healthLines(Health health) {
    List<String> lines = new ArrayList<>();
    lines.add("health: " + health.severity().label());
    List<Condition> conditions = health.conditions();
    for (int i = 0; i < conditions.size(); i++) {
      Condition condition = conditions.get(i);
      Code code = condition.code();
      lines.add(
          "  %s: %s [%s]".formatted(code.severity().label(), condition.summary(), code.label()));
      if (i + 1 == conditions.size() || !conditions.get(i + 1).help().equals(condition.help())) {
        lines.add("    help: " + condition.help());
      }
    }
    if (!health.redundancy().isEmpty()) {
      lines.add(health.redundancy());
    }
    return lines;
  }

  /** Mounts and gateways, each once: it may have spoken to several nodes. */
  private static void printDoors(ClusterStatus all) {
    Map<String, Integer> doors = new TreeMap<>();
    for (ClusterStatus.Entry node : all.getNodesList()) {
      for (Door door : node.getStatus().getDoorsList()) {
        doors.merge(door.getKind() + " " + door.getName(), door.getClients(), Math::max);
      }
    }
    doors.forEach((door, clients) -> System.out.printf("%s, clients: %d%n", door, clients));
  }

  /** The cluster's, and what each node knows while they differ. */
  private static void printLevels(List<NodeStatus> nodes) {
    int level = nodes.stream().mapToInt(NodeStatus::getFeatureLevel).max().orElse(0);
    boolean same = nodes.stream().allMatch(s -> s.getKnownLevel() == level);
    String known =
        nodes.stream()
            .map(s -> s.getName() + " supports " + s.getKnownLevel())
            .collect(Collectors.joining(", "));
    System.out.printf("feature level %d%s%n", level, same ? "" : ": " + known);
    nodes.stream()
        .map(NodeStatus::getUpgrade)
        .filter(s -> !s.isEmpty())
        .forEach(System.out::println);
  }

  /** Of a cluster whose log is in memory, and that is not the first. */
  private static void printGeneration(ClusterStatus all) {
    long generation =
        all.getNodesList().stream().mapToLong(n -> n.getStatus().getGeneration()).max().orElse(0);
    if (generation > 1) {
      System.out.printf(
          "generation %d: the previous generation's data was lost when its nodes stopped%n",
          generation);
    }
  }

  private static void printLoad(ClusterStatus all) {
    double rate = 0;
    double p99 = 0;
    List<Told> events = new ArrayList<>();
    for (ClusterStatus.Entry node : all.getNodesList()) {
      rate += node.getStatus().getOperationsPerSecond();
      p99 = Math.max(p99, node.getStatus().getP99Ms());
      node.getStatus().getEventsList().forEach(e -> events.add(new Told(node.getName(), e)));
    }
    System.out.printf("%.0f operations/s, p99 %.1f ms%n", rate, p99);
    events.stream()
        .sorted(Comparator.comparingLong((Told told) -> told.event.getTimeMs()).reversed())
        .limit(EVENTS_SHOWN)
        .forEach(
            told ->
                System.out.printf(
                    "  %s  %-12s %s%n",
                    TIME.format(Instant.ofEpochMilli(told.event.getTimeMs())),
                    told.node,
                    told.event.getText()));
  }

  private record Told(String node, Event event) {}
}
