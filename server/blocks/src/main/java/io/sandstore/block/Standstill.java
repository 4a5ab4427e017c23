package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the cluster's repairs or moves have stopped. Each member asks its own policy whether
 * a block is its task, so all may answer no. Used by one thread.
 */
final class Standstill {
  /** Longer than members wait for an unresponsive one. */
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final Clock clock;
  private @Nullable Topology topology;
  private long fewest;
  private Deadline limit;
  private boolean reached;

  Standstill(Clock clock) {
    this.clock = clock;
    this.limit = clock.deadline(PATIENCE);
  }

  /**
   * Returns true from 30 s after the last progress, until no block remains or the members change.
   */
  boolean observe(Topology current, long remainingBlocks) {
    boolean changed = topology == null || !topology.configuration.equals(current.configuration);
    if (changed || fewest == 0 || remainingBlocks == 0 || (remainingBlocks < fewest && !reached)) {
      topology = current;
      fewest = remainingBlocks;
      limit = clock.deadline(PATIENCE);
    }
    reached = limit.passed();
    return reached;
  }
}
