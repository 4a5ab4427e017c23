package io.sandstore.node.internal.eviction;

import io.sandstore.host.Clock;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.LongStream;

/**
 * Compares the members' wall clocks, on the primary. A node that has just started cannot tell
 * downtime from its own clock being ahead, but the others' clocks can. Thread-safe.
 */
final class MemberClocks {

  private static final Duration POLL_LIMIT = Duration.ofSeconds(1);
  private static final Duration VALID = Duration.ofMinutes(1);

  private record Reading(long dateMs, long atNanos) {}

  private final Clock clock;
  private final StatusPoll<List<NodeStatus>> otherNodes;
  private final Map<String, Reading> readings = new ConcurrentHashMap<>();
  private volatile boolean polled;

  MemberClocks(Clock clock, StatusPoll<List<NodeStatus>> otherNodes) {
    this.clock = clock;
    this.otherNodes = otherNodes;
  }

  void poll() throws IOException, InterruptedException {
    for (NodeStatus node : otherNodes.get(clock.deadline(POLL_LIMIT))) {
      if (node.getClockMs() != 0) {
        readings.put(node.getName(), new Reading(node.getClockMs(), clock.nanos()));
      }
    }
    readings.values().removeIf(reading -> age(reading).compareTo(VALID) > 0);
    polled = true;
  }

  private Duration age(Reading reading) {
    return Duration.ofNanos(clock.nanos() - reading.atNanos);
  }

  /** Returns a date that this node's clock and most of all have reached, or 0 before a poll. */
  long reachedMs() {
    long own = clock.millis();
    LongStream others =
        readings.values().stream().mapToLong(reading -> reading.dateMs + age(reading).toMillis());
    long[] all = LongStream.concat(LongStream.of(own), others).sorted().toArray();
    return polled ? Math.min(own, all[(all.length - 1) / 2]) : 0;
  }
}
