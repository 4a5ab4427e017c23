package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.namespace.internal.fault.Reason;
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
    if (!Reason.LEVEL_TOO_LOW.is(fault)) {
      return fault;
    }
    String rule =
        "the feature level rises %d min after the last node was upgraded%s"
            .formatted(minutes(grace.toNanos()), FINALIZE);
    String message =
        "the cluster is at feature level %s, but this operation needs level %s; %s"
            .formatted(fault.getArguments(0), fault.getArguments(1), forecast().orElse(rule));
    return Fault.newBuilder().setErrno(fault.getErrno()).setMessage(message).build();
  }

  private static long minutes(long nanos) {
    return Math.max(1, Math.ceilDiv(nanos, Duration.ofMinutes(1).toNanos()));
  }
}
