package io.sandstore.namespace.internal.state;

import io.sandstore.wire.TreeRecord;
import java.util.Collection;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Derived from the records of snapshots and clones. Every recursive delete leaves a snapshot for a
 * week, so there can be too many of them to scan in a command.
 */
public final class CopyIndex {
  private final TreeMap<Long, TreeRecord> clones = new TreeMap<>();
  private final TreeMap<Long, Integer> snapshotCounts = new TreeMap<>();

  /** Returns the clones in the order of their top directories. */
  public Collection<TreeRecord> clones() {
    return clones.values();
  }

  /** Returns the directories that have snapshots. */
  public Set<Long> snapshotHolders() {
    return snapshotCounts.keySet();
  }

  public void clear() {
    clones.clear();
    snapshotCounts.clear();
  }

  void changed(@Nullable TreeRecord before, @Nullable TreeRecord after) {
    if (before != null && before.getName().isEmpty()) {
      clones.remove(before.getRoot());
    } else if (before != null) {
      snapshotCounts.computeIfPresent(before.getSource(), (_, n) -> n == 1 ? null : n - 1);
    }
    if (after != null && after.getName().isEmpty()) {
      clones.put(after.getRoot(), after);
    } else if (after != null) {
      snapshotCounts.merge(after.getSource(), 1, Integer::sum);
    }
  }
}
