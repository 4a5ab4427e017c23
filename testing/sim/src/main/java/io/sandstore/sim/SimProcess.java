package io.sandstore.sim;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Clock;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Memory;
import io.sandstore.host.Proof;
import io.sandstore.host.Telemetry;
import io.sandstore.host.Threads;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * A process: threads that all stop at once when it is killed, and stand still while it is paused. A
 * killed process's threads are simply never run again.
 */
public final class SimProcess {

  /**
   * How a machine's clocks run; it outlives the processes on it.
   *
   * <p>{@code rate}: seconds of the monotonic clock in a second of the world. {@code wallMillis}:
   * how far the wall clock is ahead of that of the world.
   */
  static final class Clocks {
    double rate = 1;
    long wallMillis;

    /** For how long the machine was suspended, which its monotonic clock does not count. */
    long suspendedNanos;
  }

  private static final long WALL_EPOCH_MILLIS = 1_700_000_000_000L;
  private static final Duration MONITOR_TIMEOUT = Duration.ofSeconds(30);

  public final String name;
  public final Host host;
  private final World world;
  final Clocks clocks;
  private final ArrayDeque<Runnable> held = new ArrayDeque<>();
  private boolean alive = true;
  private boolean paused;
  private String haltedBy = "";
  private Optional<Throwable> haltCause = Optional.empty();

  /**
   * How long a step of this process may have to wait for its turn: a machine that is overloaded.
   */
  long slownessNanos;

  /** Who it is to those at the other end of its links. */
  public Proof proof = new Proof.None();

  /** Below this its state has room. */
  public long stateBytesMax = Long.MAX_VALUE;

  /** A further limit, which other nodes learn of and which must not change once it runs. */
  long heapBytes = Long.MAX_VALUE;

  /** How often a thread of this process began, or went on after it had waited. */
  private long handOvers;

  public SimProcess(World world, String name, SimNetwork network) {
    this(world, name, network, new Clocks());
  }

  SimProcess(World world, String name, SimNetwork network, Clocks clocks) {
    this(world, name, network, clocks, Telemetry.NONE);
  }

  SimProcess(World world, String name, SimNetwork network, Clocks clocks, Telemetry telemetry) {
    this.world = world;
    this.name = name;
    this.clocks = clocks;
    this.host =
        new Host(
            new SimClock(),
            new Random(world.random.nextLong()),
            new SimThreads(this::schedule),
            network.of(this),
            new BufferPool(8, Frame.PAYLOAD_BYTES_MAX),
            new SimMemory(),
            telemetry,
            this::halt);
  }

  private void schedule(Runnable continuation) {
    handOvers++;
    if (paused) {
      held.addLast(continuation);
    } else if (alive && slownessNanos > 0) {
      world.after(world.random.nextLong(slownessNanos), () -> runOrHold(continuation));
    } else if (alive) {
      world.enqueue(() -> runOrHold(continuation));
    }
  }

  private void runOrHold(Runnable continuation) {
    if (paused) {
      held.addLast(continuation);
    } else if (alive) {
      continuation.run();
    }
  }

  /** Parks the calling thread, which is one of this process, in the world's time. */
  public void park(long worldNanos) {
    CompletableFuture<Boolean> over = new CompletableFuture<>();
    world.after(worldNanos, () -> over.complete(true));
    over.join();
  }

  long handOvers() {
    return handOvers;
  }

  boolean alive() {
    return alive;
  }

  /** Why the process ended itself; empty if it did not. */
  String haltedBy() {
    return haltedBy;
  }

  /** Returns true if the causes for which the process ended itself include such an exception. */
  <T extends Throwable> boolean haltedBy(Class<T> type, Predicate<T> matches) {
    Optional<Throwable> cause = haltCause;
    while (cause.isPresent() && !type.isInstance(cause.get())) {
      cause = cause.map(Throwable::getCause);
    }
    return cause.map(type::cast).filter(matches).isPresent();
  }

  public void kill() {
    alive = false;
    held.clear();
  }

  /** Ends the process from one of its own threads, which does not return from here. */
  void killSelf() {
    kill();
    while (true) {
      LockSupport.park();
    }
  }

  private void halt(String reason, Throwable cause) {
    haltedBy = reason;
    haltCause = Optional.of(cause);
    killSelf();
  }

  public void pause() {
    paused = true;
  }

  public void resume() {
    paused = false;
    while (!held.isEmpty()) {
      schedule(held.pollFirst());
    }
  }

  private final class SimMemory implements Memory {
    @Override
    public boolean hasRoom(long stateBytes) {
      return stateBytes < Math.min(stateBytesMax, heapBytes);
    }

    @Override
    public long stateBytesMax() {
      return heapBytes;
    }
  }

  private final class SimClock implements Clock {
    @Override
    public long nanos() {
      return (long) ((world.nowNanos() - clocks.suspendedNanos) * clocks.rate);
    }

    @Override
    public long millis() {
      return WALL_EPOCH_MILLIS + world.nowNanos() / 1_000_000 + clocks.wallMillis;
    }

    /** What this machine takes for so much time. */
    private long inWorldNanos(Duration time) {
      return (long) (time.toNanos() / clocks.rate) + 1;
    }

    @Override
    public void sleep(Duration time) {
      park(inWorldNanos(time));
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit)
        throws InterruptedException, ExecutionException, TimeoutException {
      if (!future.isDone()) {
        CompletableFuture<Boolean> over = new CompletableFuture<>();
        future.whenComplete((result, failure) -> over.complete(true));
        world.after(inWorldNanos(limit), () -> over.complete(false));
        over.join();
      }
      if (!future.isDone()) {
        throw new TimeoutException();
      }
      return future.get();
    }
  }

  private record SimThreads(Executor scheduler) implements Threads {
    @Override
    public void start(String name, Runnable task) {
      new SimThread(name, task, scheduler, MONITOR_TIMEOUT).start();
    }

    @Override
    public void startDedicated(String name, Runnable task) {
      start(name, task);
    }

    @Override
    public boolean runAtOnce() {
      return false;
    }

    /** The real one has more digits in one run than in another, and so have messages then. */
    @Override
    public long processId() {
      return 1;
    }
  }
}
