package io.sandstore.client.internal.cache;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/**
 * Finds the subtree that a program is working through. Resolving one path passes through one entry
 * of each directory, so the evidence is a directory in which recent accesses took different
 * entries. Not thread-safe.
 */
public final class AccessTrail {
  /** Older accesses are no evidence. */
  public static final long RECENT_NANOS = Duration.ofSeconds(2).toNanos();

  /** The most ancestors that are considered. */
  static final int DEPTH_MAX = 32;

  private static final int DIRECTORIES_MAX = 256;

  private record Visit(String name, long nanos, long branchedNanos) {}

  private final SequencedMap<Long, Visit> visits = new LinkedHashMap<>();

  /**
   * Records an access.
   *
   * @param name of the entry; empty for the directory itself
   * @return the highest directory at or above this one in which accesses have branched, or 0
   */
  public long record(CacheStore store, long directory, String name) {
    long top = 0;
    long at = directory;
    String entry = name;
    for (int depth = 0; at != 0 && depth < DEPTH_MAX; depth++) {
      top = branches(at, entry, store.nowNanos) ? at : top;
      CacheStore.Scope scope = store.peekScope(at);
      if (scope == null) {
        break;
      }
      at = scope.parent;
      entry = scope.name;
    }
    return top;
  }

  private boolean branches(long directory, String name, long now) {
    Visit last = visits.get(directory);
    long branched = now - RECENT_NANOS;
    if (last != null && now - last.nanos < RECENT_NANOS) {
      branched = last.name.equals(name) ? last.branchedNanos : now;
    }
    visits.putLast(directory, new Visit(name, now, branched));
    if (visits.size() > DIRECTORIES_MAX) {
      visits.pollFirstEntry();
    }
    return now - branched < RECENT_NANOS;
  }
}
