package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.wire.CheckNodeReply;
import io.sandstore.wire.MetadataFinding;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The metadata scans in progress on this node, by the IDs that their clients chose. A scan that was
 * dropped starts again with its next request. Thread-safe.
 */
public final class Scans {
  /** A further scan replaces the one that has been unused the longest. */
  public static final int SCANS_MAX = 4;

  /** The rows that are read or looked up while commands wait. */
  public static final int PAGE_ROWS = 512;

  /** A scan slows commands down a little, so one whose client has gone is dropped. */
  public static final long IDLE_MS_MAX = 120_000;

  private static final class Running {
    final MetadataScan scan;
    final FeatureLevel level;
    volatile boolean used = true;
    long usedAgeMs = Long.MAX_VALUE;

    Running(NamespaceState state) {
      scan = new MetadataScan(state);
      level = state.level;
    }
  }

  private final NamespaceState state;
  private final ReadWriteLock lock;

  /** Guarded by the namespace's lock. */
  private final Map<Long, Running> running = new LinkedHashMap<>();

  public Scans(NamespaceState state, ReadWriteLock lock) {
    this.state = state;
    this.lock = lock;
  }

  /** Returns the view that scans for shared bytes read. */
  public SharingView sharing() {
    return new SharingView(state, lock.readLock());
  }

  /**
   * Starts or continues a scan, and releases the lock after each page.
   *
   * @param more is asked after each page whether to read another
   * @param digestsAt the log index whose digests to return, or 0
   */
  public CheckNodeReply advance(long id, int pageRows, BooleanSupplier more, long digestsAt) {
    boolean started = holding(lock.readLock(), () -> !running.containsKey(id));
    if (started) {
      holding(lock.writeLock(), () -> start(id));
    }
    while (holding(lock.readLock(), () -> step(id, pageRows)) && more.getAsBoolean()) {
      // Commands that waited for the lock are applied here.
    }
    return holding(lock.readLock(), () -> describe(id, digestsAt)).setStarted(started).build();
  }

  /** Runs a whole scan, for tests and tools. */
  public List<MetadataFinding> checkAll() {
    try {
      return advance(0, PAGE_ROWS, () -> true, 0).getFindingsList();
    } finally {
      end(0);
    }
  }

  public void end(long id) {
    holding(lock.writeLock(), () -> drop(id));
  }

  private Running start(long id) {
    if (!running.containsKey(id) && running.size() >= SCANS_MAX) {
      running.entrySet().stream()
          .min(Comparator.comparingLong(entry -> entry.getValue().usedAgeMs))
          .map(Map.Entry::getKey)
          .ifPresent(this::drop);
    }
    return running.computeIfAbsent(id, _ -> new Running(state));
  }

  /** Returns true if rows remain. */
  private boolean step(long id, int rows) {
    Running one = running.get(id);
    if (one == null) {
      return false;
    }
    one.used = true;
    return !one.scan.step(rows);
  }

  private CheckNodeReply.Builder describe(long id, long digestsAt) {
    Running one = running.get(id);
    return one == null ? CheckNodeReply.newBuilder() : one.scan.describe(digestsAt);
  }

  private boolean drop(long id) {
    Running one = running.remove(id);
    if (one != null) {
      one.scan.close();
    }
    return one != null;
  }

  /** Must be called after each batch, with the write lock. */
  public void applied(long index) {
    if (running.isEmpty()) {
      return;
    }
    long ageMs = state.time.ageMs();
    for (var entry : List.copyOf(running.entrySet())) {
      Running one = entry.getValue();
      if (one.used) { // Not set with the request: the age stands still in an idle cluster.
        one.used = false;
        one.usedAgeMs = ageMs;
      }
      // A new feature level may change the order and the encoding of rows.
      if (ageMs - one.usedAgeMs > IDLE_MS_MAX || one.level != state.level) {
        drop(entry.getKey());
      } else {
        one.scan.applied(index);
      }
    }
  }

  /** Must be called before the state is replaced, with the write lock. */
  public void dropAll() {
    List.copyOf(running.keySet()).forEach(this::drop);
  }

  private static <T> T holding(Lock held, Supplier<T> action) {
    held.lock();
    try {
      return action.get();
    } finally {
      held.unlock();
    }
  }
}
