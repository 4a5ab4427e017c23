package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.AccessTrail;
import io.sandstore.client.internal.cache.CacheStore;
import io.sandstore.client.internal.cache.Neighbors;
import io.sandstore.host.Clock;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.ExclusiveLease;
import io.sandstore.wire.FileType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.function.LongPredicate;

/**
 * The exclusive leases of a client. They are returned all at once, which ends their tenure. Not
 * thread-safe.
 */
final class ExclusiveLeases {

  /** Half of what the primary allows, so that it can always add new directories. */
  static final int DIRECTORIES_MAX = 1024;

  /** A directory that was refused is not requested again for this long. */
  private static final Duration BACKOFF = Duration.ofSeconds(1);

  /** The leases are returned when nothing was changed for this long. */
  static final Duration IDLE = Duration.ofSeconds(1);

  /** The most further directories in a request. Each grant of a tenure allows a quarter of them. */
  private static final int FURTHER_MAX = 256;

  /** Further directories leave room for this many that are certainly needed. */
  private static final int RESERVED = 32;

  final Map<Optional<Credentials>, Writer> writers = new HashMap<>();

  private final Clock clock;
  private final SequencedMap<Long, Long> refusedUntil = new LinkedHashMap<>();
  private final AccessTrail trail = new AccessTrail();
  private long tenure = 1;
  private int grantsInTenure;

  /** Identifies the cache epoch to which the leases belong; 0 if there are none. */
  private long grant;

  /** Counts the calls of {@link #requireNewGrants}. */
  private long generation;

  /** The directories of this tenure that the primary still counts, but no writer does. */
  private int forgotten;

  private boolean returning;
  private long usedNanos;

  // The primary's wall clock at a moment of the local monotonic clock.
  private long syncedMs;
  private long syncedNanos;

  ExclusiveLeases(Clock clock) {
    this.clock = clock;
  }

  long tenure() {
    return tenure;
  }

  long grant() {
    return grant;
  }

  boolean isReturning() {
    return returning;
  }

  boolean isIdle() {
    return clock.nanos() - usedNanos >= IDLE.toNanos();
  }

  boolean isFull() {
    return directories() >= DIRECTORIES_MAX;
  }

  private int directories() {
    return forgotten
        + writers.values().stream().mapToInt(writer -> writer.directories.size()).sum();
  }

  long generation() {
    return generation;
  }

  /** Has the primary check each directory again before the next local change in it. */
  void requireNewGrants() {
    generation++;
    forgotten = directories();
    writers.clear();
  }

  /** Discards a grant that was requested in an earlier {@link #generation}. */
  void forget(Optional<Credentials> caller, long directory) {
    Writer writer = writers.get(caller);
    if (writer != null && writer.directories.remove(directory) != null) {
      forgotten++;
    }
  }

  /** Returns the time for a local change. It is never ahead of the primary's clock. */
  long useNowMs() {
    usedNanos = clock.nanos();
    return syncedMs + (usedNanos - syncedNanos) / 1_000_000;
  }

  boolean wasRefused(long directory) {
    while (!refusedUntil.isEmpty() && refusedUntil.firstEntry().getValue() - clock.nanos() <= 0) {
      refusedUntil.pollFirstEntry();
    }
    return refusedUntil.containsKey(directory);
  }

  /**
   * Records that a caller needs a directory, and returns the cached ones that it is likely to need
   * next.
   *
   * @param changed selects the directories with pending changes, which the primary cannot check
   */
  List<Long> predict(
      CacheStore store, Optional<Credentials> caller, long directory, LongPredicate changed) {
    long top = trail.record(store, directory, "");
    Writer writer = writers.get(caller);
    if (top == 0 || writer == null) {
      return List.of();
    }
    int limit =
        Math.min(
            Math.min(grantsInTenure, 4) * FURTHER_MAX / 4,
            DIRECTORIES_MAX - RESERVED - directories());
    List<Long> further = new ArrayList<>();
    Neighbors neighbors = new Neighbors(store, directory, "", top);
    for (long id = neighbors.next(FileType.DIRECTORY);
        id != 0 && further.size() < limit;
        id = neighbors.next(FileType.DIRECTORY)) {
      if (store.peek(id) != null && !writer.directories.containsKey(id) && !changed.test(id)) {
        further.add(id);
      }
    }
    return further;
  }

  /** Applies the response to a request of a tenure. Returns true if the lease was granted. */
  boolean receive(long ofTenure, Optional<Credentials> caller, long directory, CacheUpdate update) {
    if (!update.hasExclusive()) {
      refusedUntil.putLast(directory, clock.nanos() + BACKOFF.toNanos());
      return false;
    }
    if (ofTenure != tenure || returning || (grant != 0 && grant != update.getGrant())) {
      return false;
    }
    long nowMs = update.getExclusive().getNowMs();
    syncedMs = grant == 0 ? nowMs : Math.max(nowMs, useNowMs());
    syncedNanos = clock.nanos();
    usedNanos = syncedNanos;
    grant = update.getGrant();
    grantsInTenure++;
    ExclusiveLease lease = update.getExclusive();
    Writer writer = writers.computeIfAbsent(caller, _ -> new Writer(lease.getWriter()));
    writer.directories.put(directory, lease.getTerms());
    lease
        .getFurtherList()
        .forEach(further -> writer.directories.put(further.getDirectory(), further.getTerms()));
    return true;
  }

  /** Stops local changes. Returns false if this tenure is already being returned, or over. */
  boolean beginReturn(long ofTenure) {
    boolean begins = ofTenure == tenure && !returning;
    returning |= begins;
    return begins;
  }

  /** Starts the next tenure, and returns its number. */
  long endReturn() {
    writers.clear();
    forgotten = 0;
    grantsInTenure = 0;
    grant = 0;
    returning = false;
    return ++tenure;
  }
}
