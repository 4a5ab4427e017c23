package io.sandstore.trees.check;

import io.sandstore.host.Deadline;
import io.sandstore.trees.check.BlockVerdicts.Verdict;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.wire.CheckNode;
import io.sandstore.wire.CheckNodeReply.Replica;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Inspect;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Has the holders of blocks check their replicas. A bad replica counts only if the cluster still
 * records it afterwards, since blocks are deleted, compacted and moved meanwhile.
 */
final class ReplicaCheck {
  /** The most extents in one call of {@link #check}. */
  static final int BATCH = 1024;

  private record Copy(long block, String node) {}

  final BlockVerdicts verdicts = new BlockVerdicts();
  long blocks;
  long bytes;

  private final Nodes nodes;
  private final CheckNode.Action action;

  // By node: the bad replicas of blocks that have an intact one.
  private final SortedMap<String, Long> missing = new TreeMap<>();
  private final SortedMap<String, Long> corrupt = new TreeMap<>();

  /** By node: the replicas that it could not check. */
  private final SortedMap<String, Long> unverified = new TreeMap<>();

  private long underReplicated;
  private int wanted;

  /** What the holders have reported of the current batch. */
  private final Map<Copy, Replica> reported = new HashMap<>();

  ReplicaCheck(Nodes nodes, boolean read) {
    this.nodes = nodes;
    this.action = read ? CheckNode.Action.READ : CheckNode.Action.FIND;
  }

  /** Gives each block a verdict, unless nothing refers to it any more. */
  void check(List<Extent> extents) throws IOException {
    verdicts.trim();
    reported.clear();
    Map<Long, Extent> unknown = new LinkedHashMap<>();
    for (Extent extent : extents) {
      if (verdicts.get(extent.getBlock()) == Verdict.UNKNOWN) {
        unknown.putIfAbsent(extent.getBlock(), extent);
      }
    }
    query(unknown.values());
    List<Extent> suspects = new ArrayList<>();
    for (Extent block : unknown.values()) {
      long intact = count(block, Replica.INTACT);
      if (intact > 0 && intact >= wanted && intact == block.getHoldersCount()) {
        judge(block);
      } else {
        suspects.add(block);
      }
    }
    Deadline patience = nodes.patience();
    for (suspects = confirm(suspects); !suspects.isEmpty(); suspects = confirm(suspects)) {
      if (patience.passed()) {
        undecided(suspects)
            .keySet()
            .forEach(name -> nodes.failed.put(name, "it is behind the log"));
      }
      nodes.pause();
      query(suspects);
    }
  }

  /** Judges the blocks whose current holders have all reported, and returns the others. */
  private List<Extent> confirm(List<Extent> suspects) throws IOException {
    List<Extent> open = new ArrayList<>();
    if (!suspects.isEmpty()) {
      Inspect.Builder op = Inspect.newBuilder();
      suspects.forEach(block -> op.getBlocksBuilder().addIds(block.getBlock()));
      for (Extent block : nodes.inspect(op).getExtentsList()) {
        if (undecided(List.of(block)).isEmpty()) {
          judge(block);
        } else {
          open.add(block);
        }
      }
    }
    return open;
  }

  /** Returns by node the blocks on which a responsive holder has yet to report. */
  private Map<String, List<Long>> undecided(Collection<Extent> some) {
    Map<String, List<Long>> byNode = new TreeMap<>();
    for (Extent block : some) {
      for (String node : block.getHoldersList()) {
        if (!nodes.failed.containsKey(node) && state(block, node) == Replica.NOT_HOLDER) {
          byNode.computeIfAbsent(node, _ -> new ArrayList<>()).add(block.getBlock());
        }
      }
    }
    return byNode;
  }

  private void query(Collection<Extent> some) throws IOException {
    Map<String, List<Long>> left = undecided(some);
    while (!left.isEmpty()) {
      var replies =
          nodes.call(
              left.keySet(),
              node ->
                  CheckNode.newBuilder()
                      .setAction(action)
                      .addAllBlocks(left.getOrDefault(node, List.of())));
      left.keySet().retainAll(replies.keySet());
      replies.forEach(
          (node, reply) -> {
            List<Long> done =
                left.getOrDefault(node, List.of()).subList(0, reply.getReplicasCount());
            for (int i = 0; i < done.size(); i++) {
              reported.put(new Copy(done.get(i), node), reply.getReplicas(i));
            }
            done.clear();
            wanted = reply.getReplicasWanted();
          });
      left.values().removeIf(List::isEmpty);
    }
  }

  /** A holder that has not reported counts like one that does not know the block yet. */
  private Replica state(Extent block, String node) {
    return reported.getOrDefault(new Copy(block.getBlock(), node), Replica.NOT_HOLDER);
  }

  private long count(Extent block, Replica state) {
    return block.getHoldersList().stream().filter(node -> state(block, node) == state).count();
  }

  private void judge(Extent block) {
    blocks++;
    bytes += block.getBlockLength();
    block.getHoldersList().stream()
        .filter(node -> state(block, node) == Replica.UNVERIFIED)
        .forEach(node -> unverified.merge(node, 1L, Long::sum));
    if (count(block, Replica.INTACT) == 0) {
      boolean unknown = count(block, Replica.NOT_HOLDER) + count(block, Replica.UNVERIFIED) > 0;
      verdicts.put(block.getBlock(), unknown ? Verdict.UNAVAILABLE : Verdict.LOST);
      return;
    }
    verdicts.put(block.getBlock(), Verdict.READABLE);
    underReplicated += block.getHoldersCount() < wanted ? 1 : 0;
    for (String node : block.getHoldersList()) {
      Replica state = state(block, node);
      if (state == Replica.MISSING || state == Replica.CORRUPT) {
        (state == Replica.MISSING ? missing : corrupt).merge(node, 1L, Long::sum);
      }
    }
  }

  List<Finding> findings() {
    List<Finding> all = new ArrayList<>();
    missing.forEach((node, count) -> all.add(badReplicas("missing", node, count)));
    corrupt.forEach((node, count) -> all.add(badReplicas("corrupt", node, count)));
    unverified.forEach(
        (node, count) ->
            all.add(
                new Finding(
                    Severity.INCOMPLETE,
                    "unverified-replicas",
                    "replicas that the node cannot read or decode, or has yet to store: " + count,
                    "",
                    0,
                    List.of(node),
                    "run fsck again; if they remain, see the node's log, and check its disk and codec")));
    if (underReplicated > 0) {
      all.add(
          new Finding(
              Severity.NOTICE,
              "under-replicated",
              "blocks with fewer than %d replicas: %d".formatted(wanted, underReplicated),
              "",
              0,
              List.of(),
              "the nodes copy them; if the number does not fall, see 'sandstore status'"));
    }
    return all;
  }

  private static Finding badReplicas(String state, String node, long count) {
    return new Finding(
        Severity.DEGRADED,
        state + "-replicas",
        "%s replicas of blocks that another node has intact: %d".formatted(state, count),
        "",
        0,
        List.of(node),
        "the node repairs them; run fsck again, and replace the disk if more appear");
  }
}
