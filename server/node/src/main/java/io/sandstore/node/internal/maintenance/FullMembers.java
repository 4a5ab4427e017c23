package io.sandstore.node.internal.maintenance;

import io.sandstore.health.internal.Health;
import io.sandstore.host.Clock;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * Finds, on the primary, the other members whose full disks stop writes. They cannot reject the
 * log, so metadata and small files would use up their headroom or reserve.
 */
public final class FullMembers extends PeriodicJob {

  private static final Duration INTERVAL = Duration.ofSeconds(2);

  private final BooleanSupplier isPrimary;
  private final StatusPoll<List<NodeStatus>> otherNodes;
  private volatile Optional<String> shortage = Optional.empty();

  public FullMembers(
      Clock clock, BooleanSupplier isPrimary, StatusPoll<List<NodeStatus>> otherNodes) {
    super("checking the members' disks", clock, INTERVAL);
    this.isPrimary = isPrimary;
    this.otherNodes = otherNodes;
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    List<NodeStatus> others =
        isPrimary.getAsBoolean() ? otherNodes.get(clock.deadline(INTERVAL)) : List.of();
    shortage =
        others.stream()
            .filter(node -> Health.stopsGrowth(node, others))
            .findFirst()
            .map(node -> "the disk of " + node.getName() + ": " + node.getDiskShortage());
  }

  /** Returns why the state must not grow, or empty. Thread-safe. */
  public Optional<String> shortage() {
    return shortage;
  }
}
