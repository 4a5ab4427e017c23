package io.sandstore.mount.internal.activity;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.host.internal.IoCall;
import io.sandstore.mount.internal.activity.Activity.Calls;
import io.sandstore.mount.internal.activity.Activity.Time;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.task.internal.ClusterWaits.Kind;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;

/**
 * Measures a mount's calls. It always knows the running ones, but everything else only for calls
 * that begin during a {@link Watch}, because it costs some percent. Thread-safe.
 */
public final class CallMeter {

  /** The rows that a watch keeps between two readings. Further processes share theirs. */
  static final int ROWS_MAX = 4096;

  private static final Caller OTHERS = new Caller(0, "others");

  private record Row(Caller caller, String name) {}

  private final class Call {
    final int thread;
    final String name;
    final boolean reads;
    final long beginNanos = clock.getAsLong();
    final ClusterWaits waits = new ClusterWaits();

    Call(int thread, String name, boolean reads) {
      this.thread = thread;
      this.name = name;
      this.reads = reads;
    }

    Calls soFar() {
      long nanos = clock.getAsLong() - beginNanos;
      int commits = waits.count(Kind.COMMIT);
      boolean hit = false;
      Time time;
      if (commits > 0) {
        time = new Time(0, 0, 0, nanos);
      } else if (waits.count(Kind.DATA) > 0) {
        time = new Time(0, 0, nanos, 0);
      } else if (waits.count(Kind.QUERY) > 0) {
        time = new Time(0, nanos, 0, 0);
      } else {
        time = new Time(nanos, 0, 0, 0);
        hit = reads;
      }
      return new Calls(callers.apply(thread), name, 1, reads ? 1 : 0, hit ? 1 : 0, commits, time);
    }
  }

  private final LongSupplier clock;
  private final IntFunction<Caller> callers;
  private final IntPredicate exited;
  private final Map<Long, Call> running = new ConcurrentHashMap<>();
  private final AtomicLong numbers = new AtomicLong();
  private final List<Watch> watches = new CopyOnWriteArrayList<>();

  /**
   * @param callers finds the process of a thread
   * @param exited tells whether a process has exited
   */
  public CallMeter(LongSupplier clock, IntFunction<Caller> callers, IntPredicate exited) {
    this.clock = clock;
    this.callers = callers;
    this.exited = exited;
  }

  /**
   * Runs a call.
   *
   * @param reads whether a cache could answer it
   */
  public <T> T measure(int thread, String name, boolean reads, IoCall<T> work) throws IOException {
    Call call = new Call(thread, name, reads);
    Long number = numbers.incrementAndGet();
    boolean watched = !watches.isEmpty();
    running.put(number, call);
    try {
      return watched ? call.waits.during(work) : work.run();
    } finally {
      running.remove(number);
      if (watched) {
        Calls ended = call.soFar();
        watches.forEach(watch -> watch.add(ended));
      }
    }
  }

  public Watch watch() {
    Watch watch = new Watch();
    watches.add(watch);
    return watch;
  }

  private static void addTo(Map<Row, Calls> rows, Calls calls) {
    rows.merge(new Row(calls.caller(), calls.name()), calls, Calls::plus);
  }

  /** Adds up the calls until it is closed. Thread-safe. */
  public final class Watch implements AutoCloseable {

    @GuardedBy("this")
    private Map<Row, Calls> rows = new HashMap<>();

    @GuardedBy("this")
    private long sinceNanos = clock.getAsLong();

    private Watch() {}

    private synchronized void add(Calls calls) {
      boolean fits =
          rows.size() < ROWS_MAX || rows.containsKey(new Row(calls.caller(), calls.name()));
      addTo(rows, fits ? calls : calls.by(OTHERS));
    }

    /**
     * Returns what has happened since the last reading. Processes that have exited are joined by
     * program, since a build may start hundreds of compilers.
     */
    public Activity read() {
      Map<Row, Calls> taken;
      long nanos;
      synchronized (this) {
        taken = rows;
        rows = new HashMap<>();
        nanos = clock.getAsLong() - sinceNanos;
        sinceNanos += nanos;
      }
      Map<Row, Calls> joined = new HashMap<>();
      for (Calls calls : taken.values()) {
        Caller caller = calls.caller();
        addTo(
            joined, exited.test(caller.pid()) ? calls.by(new Caller(0, caller.program())) : calls);
      }
      return new Activity(
          nanos, List.copyOf(joined.values()), running.values().stream().map(Call::soFar).toList());
    }

    @Override
    public void close() {
      watches.remove(this);
    }
  }
}
