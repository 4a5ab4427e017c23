package io.sandstore.trees.check;

import io.sandstore.host.Deadline;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.wire.CheckNode;
import io.sandstore.wire.CheckNodeReply;
import io.sandstore.wire.MetadataFinding;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToLongFunction;

/** Has every node scan its metadata, and compares their digests at one log index. */
final class MetadataCheck {
  /** A node starts again after a restart, an installed snapshot or a new feature level. */
  private static final int STARTS_MAX = 4;

  private static final String REBUILD =
      "replace the node, one at a time: see 'Wrong metadata' in docs/operations/fsck.md";
  private static final String RESTORE =
      "take a backup now, and restore it into a new cluster: see 'Wrong metadata' in "
          + "docs/operations/fsck.md";

  private final Nodes nodes;
  private final List<String> members;
  private final CheckReport.Progress progress;
  private final long scan;
  private final Map<String, Integer> starts = new HashMap<>();

  /** The last reply of each node whose scan was complete. */
  private final SortedMap<String, CheckNodeReply> results = new TreeMap<>();

  /** By node, at {@link #index}. */
  private final SortedMap<String, Map<String, Long>> digests = new TreeMap<>();

  private long index;

  MetadataCheck(Nodes nodes, List<String> members, CheckReport.Progress progress) {
    this.nodes = nodes;
    this.members = members;
    this.progress = progress;
    this.scan = nodes.host.random().nextLong();
  }

  void run() throws IOException {
    scanAll();
    Deadline patience = nodes.patience();
    while (!awaited().isEmpty() && !patience.passed()) {
      Collection<CheckNodeReply> replies = advance().values();
      if (!replies.stream().allMatch(CheckNodeReply::getComplete)) {
        scanAll();
        patience = nodes.patience();
      } else if (index == 0 || awaited().stream().anyMatch(this::hasPassedIndex)) {
        chooseIndex();
      } else if (!awaited().isEmpty()) {
        nodes.pause();
      }
    }
    List<String> behind = awaited();
    nodes.call(members, _ -> request(CheckNode.Action.END_SCAN));
    behind.forEach(name -> nodes.failed.put(name, "it has not caught up with the log"));
  }

  private void scanAll() throws IOException {
    Collection<CheckNodeReply> replies;
    do {
      replies = advance().values();
      long rows = replies.stream().mapToLong(CheckNodeReply::getRows).min().orElse(0);
      progress.reached("metadata", rows, max(replies, CheckNodeReply::getTotalRows));
    } while (!replies.stream().allMatch(CheckNodeReply::getComplete));
  }

  /** Calls all nodes, because one that has finished must keep its scan for the comparison. */
  private SortedMap<String, CheckNodeReply> advance() throws IOException {
    var replies = nodes.call(members, _ -> request(CheckNode.Action.SCAN).setDigestsAt(index));
    replies.forEach(
        (name, reply) -> {
          if (reply.getStarted() && starts.merge(name, 1, Integer::sum) > STARTS_MAX) {
            nodes.failed.put(name, "its scan was interrupted " + STARTS_MAX + " times");
          }
          if (reply.getComplete()) {
            results.put(name, reply);
          }
          if (reply.getDigestsCount() > 0) {
            digests.put(name, reply.getDigestsMap());
          }
        });
    return replies;
  }

  private CheckNode.Builder request(CheckNode.Action action) {
    return CheckNode.newBuilder().setAction(action).setScan(scan);
  }

  /** Returns the nodes whose digests are still needed. */
  private List<String> awaited() {
    return members.stream()
        .filter(name -> !nodes.failed.containsKey(name) && !digests.containsKey(name))
        .toList();
  }

  private boolean hasPassedIndex(String name) {
    return results.getOrDefault(name, CheckNodeReply.getDefaultInstance()).getIndex() > index;
  }

  /** Every node applies the mark after the end of its scan, and so records its digests. */
  private void chooseIndex() throws IOException {
    index = 0;
    digests.clear();
    nodes.callAny(request(CheckNode.Action.MARK));
    index = max(advance().values(), CheckNodeReply::getIndex);
  }

  private static long max(Collection<CheckNodeReply> all, ToLongFunction<CheckNodeReply> value) {
    return all.stream().mapToLong(value).max().orElse(0);
  }

  long rows() {
    return max(results.values(), CheckNodeReply::getRows);
  }

  /** Returns the inodes that the findings refer to. */
  List<Long> inodes() {
    return results.values().stream()
        .flatMap(reply -> reply.getFindingsList().stream())
        .map(MetadataFinding::getInode)
        .filter(inode -> inode != 0)
        .distinct()
        .toList();
  }

  List<Finding> findings(Map<Long, String> paths) {
    Map<MetadataFinding, TreeSet<String>> found = new LinkedHashMap<>();
    Map<String, List<String>> skipped = new TreeMap<>();
    results.forEach(
        (name, reply) -> {
          for (MetadataFinding finding : reply.getFindingsList()) {
            found.computeIfAbsent(finding, _ -> new TreeSet<>()).add(name);
          }
          for (String check : reply.getSkippedList()) {
            skipped.computeIfAbsent(check, _ -> new ArrayList<>()).add(name);
          }
        });
    List<Finding> all = new ArrayList<>(disagreements());
    String remedy = results.keySet().stream().anyMatch(this::isSound) ? REBUILD : RESTORE;
    found.forEach(
        (finding, names) ->
            all.add(
                new Finding(
                    Severity.DAMAGE,
                    finding.getCode(),
                    finding.getMessage(),
                    PathFinder.join(paths.getOrDefault(finding.getInode(), ""), finding.getName()),
                    finding.getInode(),
                    List.copyOf(names),
                    remedy)));
    skipped.forEach(
        (check, names) ->
            all.add(
                new Finding(
                    Severity.NOTICE, "skipped", "not checked: " + check, "", 0, names, "")));
    return all;
  }

  private boolean isSound(String name) {
    return results.getOrDefault(name, CheckNodeReply.getDefaultInstance()).getFindingsCount() == 0;
  }

  /** Takes the largest group of equal nodes as right, unless only a smaller one is consistent. */
  private List<Finding> disagreements() {
    Map<Map<String, Long>, List<String>> groups = new LinkedHashMap<>();
    digests.forEach((name, own) -> groups.computeIfAbsent(own, _ -> new ArrayList<>()).add(name));
    if (groups.size() < 2) {
      return List.of();
    }
    Comparator<List<String>> trust =
        Comparator.comparing((List<String> group) -> group.stream().anyMatch(this::isSound))
            .thenComparingInt(List::size);
    var ranked = new ArrayList<>(groups.entrySet());
    ranked.sort(Map.Entry.comparingByValue(trust.reversed()));
    var best = ranked.removeFirst();
    boolean decided = trust.compare(best.getValue(), ranked.getFirst().getValue()) > 0;
    List<Finding> all = new ArrayList<>();
    for (var other : ranked) {
      List<String> tables =
          other.getKey().entrySet().stream()
              .filter(table -> !table.getValue().equals(best.getKey().get(table.getKey())))
              .map(Map.Entry::getKey)
              .sorted()
              .toList();
      String message =
          "the metadata at log index %d differs from that of %s in: %s"
              .formatted(index, String.join(", ", best.getValue()), String.join(", ", tables));
      String remedy = decided ? REBUILD : RESTORE;
      all.add(
          new Finding(Severity.DAMAGE, "nodes-disagree", message, "", 0, other.getValue(), remedy));
    }
    return all;
  }
}
