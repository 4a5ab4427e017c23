package io.sandstore.bench;

import io.sandstore.host.Stage;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.StageTotals;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** A reading of the time that clients' requests have spent in the nodes' stages. Immutable. */
public final class StageTimes {

  /** A number of requests and their summed nanoseconds in each of {@link Stage#IN_NODES}. */
  public record Spent(long requests, Map<Stage, Long> nanos) {

    public static final Spent NONE = new Spent(0, Map.of());

    public long nanos(Stage stage) {
      return nanos.getOrDefault(stage, 0L);
    }

    public long totalNanos() {
      return nanos.values().stream().mapToLong(Long::longValue).sum();
    }

    public Spent plus(Spent other) {
      return add(other, 1);
    }

    private Spent add(Spent other, int sign) {
      Map<Stage, Long> sum = new EnumMap<>(Stage.class);
      Stage.IN_NODES.forEach(stage -> sum.put(stage, nanos(stage) + sign * other.nanos(stage)));
      return new Spent(requests + sign * other.requests, sum);
    }
  }

  private final Map<String, NodeStatus> nodes = new HashMap<>();
  private final boolean complete;

  private StageTimes(ClusterStatus status) {
    for (ClusterStatus.Entry entry : status.getNodesList()) {
      if (entry.getStatus().hasStages()) {
        nodes.put(entry.getName(), entry.getStatus());
      }
    }
    complete = !nodes.isEmpty() && nodes.size() == status.getNodesCount();
  }

  public static StageTimes of(ClusterStatus status) {
    return new StageTimes(status);
  }

  /** Returns false if a node did not respond, or runs a release that reports no stages. */
  public boolean isComplete() {
    return complete;
  }

  /**
   * Returns the increase by operation, summed over the nodes that are in both readings. A node that
   * has restarted counts from zero. Operations without an increase are absent.
   */
  public SortedMap<String, Spent> since(StageTimes before) {
    SortedMap<String, Spent> increase = new TreeMap<>();
    nodes.forEach(
        (name, now) -> {
          NodeStatus then = before.nodes.get(name);
          if (then != null) {
            increase(then, now).forEach((op, spent) -> increase.merge(op, spent, Spent::plus));
          }
        });
    increase.values().removeIf(spent -> spent.requests == 0 && spent.totalNanos() == 0);
    return increase;
  }

  private static Map<String, Spent> increase(NodeStatus then, NodeStatus now) {
    Map<String, Spent> increase = totals(now);
    totals(then)
        .forEach((op, old) -> increase.put(op, increase.getOrDefault(op, Spent.NONE).add(old, -1)));
    // In a container, every process has the same ID.
    boolean restarted =
        now.getPid() != then.getPid()
            || now.getUptimeMs() < then.getUptimeMs()
            || increase.values().stream().anyMatch(s -> s.requests < 0 || s.totalNanos() < 0);
    return restarted ? totals(now) : increase;
  }

  private static Map<String, Spent> totals(NodeStatus node) {
    Map<String, Spent> totals = new HashMap<>();
    for (StageTotals.Operation operation : node.getStages().getOperationsList()) {
      Map<Stage, Long> nanos = new EnumMap<>(Stage.class);
      Stage.IN_NODES.forEach(s -> nanos.put(s, operation.getNanosOrDefault(s.label(), 0)));
      totals.put(operation.getName(), new Spent(operation.getRequests(), nanos));
    }
    return totals;
  }
}
