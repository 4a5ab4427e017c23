package io.sandstore.node.internal.admission;

import io.sandstore.namespace.Cost;
import io.sandstore.wire.ConversionStatus;
import io.sandstore.wire.NodeStatus;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the members whose metadata is still on the heap, for a primary whose own is on disk and
 * says nothing about theirs. Each holds at most what it last reported plus the cost of the commands
 * since. One thread calls {@link #update}; the other methods are thread-safe.
 */
public final class HeapMembers {

  /**
   * A member that is silent for this long no longer limits commands. If the state has outgrown its
   * heap when it returns, it can still be converted.
   */
  static final Duration SILENCE_MAX = Duration.ofSeconds(10);

  /** A log index, and the cost of commands that are known to precede it. */
  public record Mark(long index, long charged) {}

  /**
   * A member's last report.
   *
   * @param charged the total cost of the commands that the report is known to include
   * @param awaited the position that its next report must have reached to include more
   * @param caughtUp false while it may lack earlier commands, whose cost is unknown
   */
  record Usage(
      String name,
      long bytes,
      long sessionBytes,
      long bytesMax,
      long charged,
      Mark awaited,
      boolean caughtUp,
      long heardNanos) {}

  private final AtomicLong charged = new AtomicLong();
  private volatile Map<String, Usage> usages = Map.of();
  private volatile long askedEpoch = -1;

  void charge(Cost cost) {
    charged.addAndGet(cost.heapBytes());
  }

  Collection<Usage> usages() {
    return usages.values();
  }

  /** Returns the most that a member's state has grown since its report. */
  long unreported(Usage member) {
    return charged.get() - member.charged;
  }

  boolean wereAskedIn(long epoch) {
    return askedEpoch == epoch;
  }

  /** Drops all reports, on a node that is not the primary. */
  public void forget() {
    askedEpoch = -1;
    usages = Map.of();
  }

  /** Returns the present position. Call it before asking for reports. */
  public Mark mark(LongSupplier appliedIndex) {
    long before = charged.get();
    return new Mark(appliedIndex.getAsLong(), before);
  }

  /**
   * Takes a round of reports.
   *
   * @param names the members with metadata on the heap
   * @param reports of any nodes, requested after {@code mark}
   */
  public void update(
      long epoch, Mark mark, Set<String> names, List<NodeStatus> reports, long nowNanos) {
    Map<String, Usage> next = new TreeMap<>(epoch == askedEpoch ? usages : Map.of());
    next.values().removeIf(usage -> nowNanos - usage.heardNanos > SILENCE_MAX.toNanos());
    for (NodeStatus report : reports) {
      if (report.getConversion().getStranded()) {
        next.remove(report.getName()); // It applies nothing.
      } else if (report.getConversion().getStateBytesMax() > 0) {
        next.compute(report.getName(), (_, last) -> usage(report, last, mark, nowNanos));
      }
    }
    next.keySet().retainAll(names);
    usages = next;
    askedEpoch = epoch;
  }

  private static Usage usage(NodeStatus report, @Nullable Usage last, Mark mark, long nowNanos) {
    long included = mark.charged;
    Mark awaited = mark;
    boolean caughtUp = report.getAppliedIndex() >= mark.index;
    if (last != null && !caughtUp) {
      boolean reached = report.getAppliedIndex() >= last.awaited.index;
      included = reached ? last.awaited.charged : last.charged;
      awaited = reached ? mark : last.awaited;
      caughtUp = reached || last.caughtUp;
    }
    ConversionStatus sizes = report.getConversion();
    return new Usage(
        report.getName(),
        sizes.getStateBytes(),
        sizes.getSessionBytes(),
        sizes.getStateBytesMax(),
        included,
        awaited,
        caughtUp,
        nowNanos);
  }
}
