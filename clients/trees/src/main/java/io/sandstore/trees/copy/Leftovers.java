package io.sandstore.trees.copy;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Selects the partial files that a sync removes from a cluster: those unchanged for a day, and
 * those of the files that it copies. The others may belong to a copy that is running or will
 * resume.
 */
final class Leftovers {
  private static final long KEPT_MS = Duration.ofDays(1).toMillis();

  /** Further ones stay until they are a day old. */
  private static final int RECENT_MAX = 4096;

  private final long nowMs;
  private final NavigableMap<String, CopyStep> recent = new TreeMap<>();

  Leftovers(long nowMs) {
    this.nowMs = nowMs;
  }

  /** Goes by the ctime, because a partial file gets its source's mtime before it is renamed. */
  boolean keeps(CopyStep removal) {
    boolean kept = nowMs - removal.stat().ctimeMs() < KEPT_MS;
    if (kept && recent.size() < RECENT_MAX) {
      recent.put(removal.to(), removal);
    }
    return kept;
  }

  void removeSuperseded(CopyPlan plan) throws IOException {
    if (recent.isEmpty()) {
      return;
    }
    plan.steps(plan.contents)
        .forEach(
            file -> {
              String prefix = PartialFiles.prefix(file.to());
              Map<String, CopyStep> ofFile = recent.subMap(prefix, prefix + Character.MAX_VALUE);
              for (CopyStep removal : ofFile.values()) {
                plan.surplus.add(removal);
              }
            });
  }
}
