package io.sandstore.task.internal;

import io.sandstore.host.internal.IoCall;
import java.io.IOException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicIntegerArray;

/**
 * Counts how often one call has had to wait for the cluster, and for what. Work in the background
 * counts only if the call waits for it. Thread-safe.
 */
public final class ClusterWaits {

  public enum Kind {
    /** Any other request, usually for metadata that was not in the cache. */
    QUERY,
    /** The download or upload of a block. */
    DATA,
    COMMIT
  }

  private static final ScopedValue<ClusterWaits> CURRENT = ScopedValue.newInstance();
  private static final int KINDS = Kind.values().length;

  private final AtomicIntegerArray counts = new AtomicIntegerArray(KINDS);

  /** Notes that the calling thread is about to wait. */
  public static void note(Kind kind) {
    if (CURRENT.isBound()) {
      CURRENT.get().counts.incrementAndGet(index(kind));
    }
  }

  /** Notes that the calling thread needs the result of background work. */
  public static void noteUnlessDone(Future<?> work, Kind kind) {
    if (!work.isDone()) {
      note(kind);
    }
  }

  /** Returns an action whose waits count for the calling thread's call, on whichever thread. */
  static <T> IoCall<T> onBehalf(IoCall<T> action) {
    if (!CURRENT.isBound()) {
      return action;
    }
    ClusterWaits waits = CURRENT.get();
    return () -> waits.during(action);
  }

  public <T> T during(IoCall<T> call) throws IOException {
    return ScopedValue.where(CURRENT, this).call(call::run);
  }

  public int count(Kind kind) {
    return counts.get(index(kind));
  }

  @SuppressWarnings("EnumOrdinal") // It is never stored.
  private static int index(Kind kind) {
    return kind.ordinal();
  }
}
