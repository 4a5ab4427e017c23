package io.sandstore.block;

import io.sandstore.host.Threads;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the calls in flight on one disk, and lets their callers leave when it hangs. Time is
 * counted in ticks, so a pause of the whole process does not count. Thread-safe.
 */
final class CallWatch {

  static final Duration TICK = Duration.ofMillis(500);
  private static final int STALLED_TICKS = 10;
  private static final int HUNG_TICKS = 120;

  enum Kind {
    READ,
    WRITE,
    /** A write that another disk can take over when this one stalls. */
    MOVABLE_WRITE,
    /** Does not count as load. */
    UPKEEP
  }

  private static final class Call<T> {
    final Kind kind;
    final CompletableFuture<T> result = new CompletableFuture<>();
    int ticks;

    Call(Kind kind) {
      this.kind = kind;
    }
  }

  private final Threads threads;
  private final String name;
  private final Runnable onLateEnd;
  private final Set<Call<?>> calls = new LinkedHashSet<>();
  private int load;
  private @Nullable Call<?> oldest;

  /** For how long {@link #oldest} has been the oldest call. A long queue that moves is no stall. */
  private int stuckTicks;

  private boolean readsStalled;
  private boolean closed;

  /**
   * @param onLateEnd runs when a call ends that its caller has left
   */
  CallWatch(Threads threads, String name, Runnable onLateEnd) {
    this.threads = threads;
    this.name = name;
    this.onLateEnd = onLateEnd;
  }

  /**
   * Runs a call. If the caller leaves, the call may still read its buffers, but must not write
   * them.
   *
   * @param mayLeave false to run it on the calling thread
   * @throws PosixException EAGAIN if the disk hangs or has left
   */
  <T> T run(Kind kind, boolean mayLeave, IoCall<T> work) throws IOException {
    Call<T> call = begin(kind);
    if (!mayLeave) {
      try {
        return work.run();
      } finally {
        end(call);
      }
    }
    threads.start(name, () -> complete(call, work));
    try {
      return call.result.join();
    } catch (CompletionException e) {
      throw Waits.failure(new ExecutionException(e.getCause()));
    }
  }

  private <T> void complete(Call<T> call, IoCall<T> work) {
    boolean awaited;
    try {
      T result;
      try {
        result = work.run();
      } finally {
        end(call);
      }
      awaited = call.result.complete(result);
      if (!awaited && result instanceof AutoCloseable unused) {
        unused.close();
      }
    } catch (Exception | Error e) {
      awaited = call.result.completeExceptionally(e);
    }
    if (!awaited) {
      onLateEnd.run();
    }
  }

  private synchronized <T> Call<T> begin(Kind kind) throws PosixException {
    if (closed || (kind == Kind.READ && readsStalled)) {
      throw unavailable();
    }
    Call<T> call = new Call<>(kind);
    calls.add(call);
    load += kind == Kind.UPKEEP ? 0 : 1;
    return call;
  }

  @SuppressWarnings("ReferenceEquality")
  private synchronized void end(Call<?> call) {
    calls.remove(call);
    load -= call.kind == Kind.UPKEEP ? 0 : 1;
    if (call == oldest) {
      oldest = null;
      stuckTicks = 0;
      readsStalled = false;
    }
  }

  PosixException unavailable() {
    return new PosixException(Errno.EAGAIN, name + " is unavailable");
  }

  /** Advances the time, and returns true if a call has hung for a minute. */
  boolean tick() {
    List<Call<?>> leaving = new ArrayList<>();
    boolean hung;
    synchronized (this) {
      stuckTicks += oldest == null ? 0 : 1;
      oldest = calls.stream().findFirst().orElse(null);
      for (Call<?> call : calls) {
        call.ticks++;
        readsStalled |= isStalled() && call.kind == Kind.READ && call.ticks > STALLED_TICKS;
        if (isStalled() && call.kind == Kind.MOVABLE_WRITE) {
          leaving.add(call);
        }
      }
      hung = stuckTicks >= HUNG_TICKS;
    }
    release(leaving);
    return hung;
  }

  /** Returns true if {@code ticks} without progress mean that a disk hangs. */
  static boolean isHung(int ticks) {
    return ticks >= HUNG_TICKS;
  }

  private void release(List<Call<?>> leaving) {
    leaving.forEach(call -> call.result.completeExceptionally(unavailable()));
  }

  /** Rejects further calls, and releases the callers of those in flight. */
  void close() {
    List<Call<?>> leaving;
    synchronized (this) {
      closed = true;
      leaving = List.copyOf(calls);
    }
    release(leaving);
  }

  /** Closes unless a write is in flight or the condition is false. */
  synchronized boolean closeIf(BooleanSupplier condition) {
    closed |=
        calls.stream().noneMatch(call -> call.kind == Kind.WRITE || call.kind == Kind.MOVABLE_WRITE)
            && condition.getAsBoolean();
    return closed;
  }

  synchronized boolean isStalled() {
    return stuckTicks >= STALLED_TICKS;
  }

  synchronized boolean isBusy() {
    return !calls.isEmpty();
  }

  synchronized int load() {
    return load;
  }
}
