package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Tells users when the feature level will rise. {@link LevelRaise} updates it on the coordinator;
 * other nodes can only state the rule. Thread-safe.
 */
public final class UpgradeOutlook {

  private static final String FINALIZE =
      "; to raise it now and give up rollback, run 'sandstore finalize'";

  private final Clock clock;
  private final Duration grace;
  private volatile Optional<Supplier<String>> known = Optional.empty();

  public UpgradeOutlook(Clock clock, Duration grace) {
    this.clock = clock;
    this.grace = grace;
  }

  /** Records that all members are upgraded and the grace period ends at this monotonic time. */
  void risesAt(int level, long nanos) {
    known =
        Optional.of(
            () ->
                "the feature level rises to %d in about %d min%s"
                    .formatted(level, minutes(nanos - clock.nanos()), FINALIZE));
  }

  /** Records which members hold the level back, and why. */
  void blockedBy(String obstacles) {
    known = Optional.of(() -> "the feature level cannot rise while " + obstacles);
  }

  void forget() {
    known = Optional.empty();
  }

  /** Returns the coordinator's forecast, or empty on other nodes and if no upgrade is pending. */
  Optional<String> forecast() {
    return known.map(Supplier::get);
  }

  /** Adds the forecast to a fault that says that the feature level is too low. */
  public Fault explain(Fault fault) {
    if (fault.getErrno() != Errno.EPROTO || !fault.getMessage().contains("at feature level")) {
      return fault;
    }
    String rule =
        "the feature level rises %d min after the last node was upgraded%s"
            .formatted(minutes(grace.toNanos()), FINALIZE);
    String problem = fault.getMessage().replace(": upgrade all nodes", "");
    return fault.toBuilder().setMessage(problem + "; " + forecast().orElse(rule)).build();
  }

  private static long minutes(long nanos) {
    return Math.max(1, Math.ceilDiv(nanos, Duration.ofMinutes(1).toNanos()));
  }
}
