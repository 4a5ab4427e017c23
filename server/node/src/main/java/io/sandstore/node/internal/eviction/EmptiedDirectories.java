package io.sandstore.node.internal.eviction;

import io.sandstore.host.Clock;
import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.wire.Evict;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Removes the directories that eviction has emptied, and the parents that this empties. A directory
 * that its users created or emptied is never entered here, so a writer keeps the one it has just
 * made. The list is lost with the primary; scarce heap evicts what is left. Not thread-safe.
 */
final class EmptiedDirectories {

  /** A writer that still uses a directory has this long to add its next file. */
  private static final Duration GRACE = Duration.ofSeconds(10);

  private static final int TRACKED_MAX = 32_768;

  /** Proposes the eviction of entries. */
  interface Remover {
    void remove(List<Evict.Entry> entries) throws IOException, InterruptedException;
  }

  private record Emptied(long atNanos, long changedMs) {}

  private final Clock clock;
  private final CacheSpace space;
  private final Map<Long, Emptied> emptied = new HashMap<>();

  EmptiedDirectories(Clock clock, CacheSpace space) {
    this.clock = clock;
    this.space = space;
  }

  /** Records a directory from which something was evicted, if it is empty now. */
  void add(long directory) {
    if (emptied.size() < TRACKED_MAX && space.parentIfEmpty(directory) != 0) {
      emptied.put(directory, new Emptied(clock.nanos(), space.changedMs(directory)));
    }
  }

  /** Removes those that have not changed for the grace period. */
  void removeDue(Remover remover) throws IOException, InterruptedException {
    long dueNanos = clock.nanos() - GRACE.toNanos();
    Set<Long> due = new HashSet<>();
    emptied.forEach(
        (directory, when) -> {
          if (when.atNanos - dueNanos <= 0 && when.changedMs == space.changedMs(directory)) {
            due.add(directory);
          }
        });
    for (Set<Long> level = due; !level.isEmpty(); ) {
      level = remove(level, remover);
    }
    emptied.values().removeIf(when -> when.atNanos - dueNanos <= 0);
  }

  /** Returns the parents. An inode does not know its name, so each of them is searched once. */
  private Set<Long> remove(Set<Long> directories, Remover remover)
      throws IOException, InterruptedException {
    Set<Long> parents =
        directories.stream()
            .map(space::parentIfEmpty)
            .filter(parent -> parent != 0)
            .collect(Collectors.toSet());
    List<Evict.Entry> entries = new ArrayList<>();
    for (long parent : parents) {
      for (Optional<String> after = Optional.of(""); after.isPresent(); ) {
        CacheSpace.Removable page = space.removable(parent, after.get(), directories);
        entries.addAll(page.entries());
        after = page.next();
      }
    }
    remover.remove(entries);
    return entries.stream().map(Evict.Entry::getDirectory).collect(Collectors.toSet());
  }
}
