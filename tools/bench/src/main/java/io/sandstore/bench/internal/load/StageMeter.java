package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import io.sandstore.bench.StageTimes;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;

/**
 * Times a client's operations, their waits and their requests, and combines them with the nodes'
 * stages. The client must be the only busy one of its cluster. Thread-safe.
 */
public final class StageMeter {

  /** Counts, and times in nanoseconds. */
  record Sums(long operations, long latency, long waited, long requests, long roundTrips) {
    Sums since(Sums before) {
      return new Sums(
          operations - before.operations,
          latency - before.latency,
          waited - before.waited,
          requests - before.requests,
          roundTrips - before.roundTrips);
    }
  }

  /** The sums of the client and of the nodes, at a time when no operation runs. */
  public static final class Reading {
    private final Sums client;
    private final StageTimes nodes;

    private Reading(Sums client, StageTimes nodes) {
      this.client = client;
      this.nodes = nodes;
    }

    /**
     * Returns the stages of the operations since then, which are unknown unless all nodes report.
     */
    public Stages since(Reading before) {
      return nodes.isComplete() && before.nodes.isComplete()
          ? Stages.of(
              client.since(before.client),
              nodes.since(before.nodes).values().stream()
                  .reduce(StageTimes.Spent.NONE, StageTimes.Spent::plus))
          : Stages.UNKNOWN;
    }
  }

  /** Holds the nanoseconds for which this thread's operation has waited. */
  private static final ScopedValue<long[]> WAITED = ScopedValue.newInstance();

  private final LongAdder operations = new LongAdder();
  private final LongAdder latency = new LongAdder();
  private final LongAdder waited = new LongAdder();
  private final LongAdder requests = new LongAdder();
  private final LongAdder roundTrips = new LongAdder();

  /** Returns the host that the client must use. */
  public Host observe(Host host) {
    return new Host(
        new WaitClock(host.clock()),
        host.random(),
        host.threads(),
        host.network(),
        host.buffers(),
        host.memory(),
        new Calls(),
        host.halt());
  }

  /** Runs one operation of that client. */
  public long time(Bench.Operation operation) throws IOException {
    long[] waits = {0};
    long begin = System.nanoTime();
    long bytes = ScopedValue.where(WAITED, waits).call(operation::run);
    latency.add(System.nanoTime() - begin);
    waited.add(waits[0]);
    operations.increment();
    return bytes;
  }

  public Reading read(SandstoreClient client) throws IOException {
    return new Reading(
        new Sums(operations.sum(), latency.sum(), waited.sum(), requests.sum(), roundTrips.sum()),
        StageTimes.of(client.status()));
  }

  private static void addWait(long nanos) {
    if (WAITED.isBound()) {
      WAITED.get()[0] += nanos;
    }
  }

  private final class Calls implements Telemetry {
    @Override
    public void called(Header.BodyCase request, long nanos) {
      switch (request) {
        case MUTATE, ASK, READ_BLOCK, READ_RANGES, WRITE_BLOCK, PING -> {
          requests.increment();
          roundTrips.add(nanos);
        }
        default -> {} // No operation waits for it.
      }
    }

    @Override
    public void blocked(long nanos) {
      addWait(nanos);
    }
  }

  private record WaitClock(Clock clock) implements Clock {
    @Override
    public long nanos() {
      return clock.nanos();
    }

    @Override
    public long millis() {
      return clock.millis();
    }

    /** A pause before a retry is the client's own time. */
    @Override
    public void sleep(Duration time) throws InterruptedException {
      clock.sleep(time);
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit)
        throws InterruptedException, ExecutionException, TimeoutException {
      long begin = clock.nanos();
      try {
        return clock.await(future, limit);
      } finally {
        addWait(clock.nanos() - begin);
      }
    }
  }
}
