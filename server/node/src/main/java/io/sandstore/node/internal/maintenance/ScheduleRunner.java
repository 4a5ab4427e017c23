package io.sandstore.node.internal.maintenance;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.ScheduleTable;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.RunSchedule;
import io.sandstore.wire.ScheduleRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Proposes the runs of snapshot schedules and reports their failures. For one thread. */
final class ScheduleRunner {
  private static final Logger log = LoggerFactory.getLogger(ScheduleRunner.class);
  private static final Duration LIMIT = Duration.ofSeconds(10);
  private static final Duration RETRY = Duration.ofMinutes(1);

  private final Clock clock;
  private final Cluster cluster;
  private final Map<ScheduleTable.Key, Deadline> retries = new HashMap<>();
  private final AtomicLong failures = new AtomicLong();
  private final Set<ScheduleTable.Key> failing = ConcurrentHashMap.newKeySet();

  ScheduleRunner(Clock clock, Cluster cluster) {
    this.clock = clock;
    this.cluster = cluster;
  }

  /** Thread-safe. */
  long failures() {
    return failures.get();
  }

  /** Returns the number of schedules whose last run failed. Thread-safe. */
  int failing() {
    return failing.size();
  }

  /** Runs schedules in order until the budget has passed. One that fails does not stop others. */
  void run(List<ScheduleRecord> due, Deadline budget) throws InterruptedException {
    retries.values().removeIf(Deadline::passed);
    // A schedule stays due until it has run or is removed.
    failing.retainAll(due.stream().map(ScheduleTable.Key::of).collect(Collectors.toSet()));
    for (ScheduleRecord schedule : due) {
      ScheduleTable.Key key = ScheduleTable.Key.of(schedule);
      if (!budget.passed() && !retries.containsKey(key)) {
        try {
          propose(key);
          failing.remove(key);
        } catch (IOException e) {
          failed(schedule, e);
        }
      }
    }
  }

  private void propose(ScheduleTable.Key key) throws IOException, InterruptedException {
    RunSchedule.Builder op =
        RunSchedule.newBuilder()
            .setDirectory(key.directory())
            .setCreator(key.creator())
            .setEveryMs(key.everyMs());
    Command command =
        Command.newBuilder()
            .setRunSchedule(op)
            .setHeapBytesMax(SnapshotCommands.RECORD_BYTES_MAX)
            .build();
    Responses.check(cluster.mutate(command, clock.deadline(LIMIT)));
  }

  private void failed(ScheduleRecord schedule, IOException cause) {
    if (!(cause instanceof PosixException refusal) || refusal.errno() == Errno.EAGAIN) {
      // A failover or a busy primary: the next round tries again.
      log.debug("scheduled snapshot of {} is delayed: {}", schedule.getPath(), cause.toString());
      return;
    }
    failures.incrementAndGet();
    failing.add(ScheduleTable.Key.of(schedule));
    retries.put(ScheduleTable.Key.of(schedule), clock.deadline(RETRY));
    log.warn("scheduled snapshot of {} failed: {}", schedule.getPath(), Failures.describe(cause));
  }
}
