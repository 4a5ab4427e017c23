package io.sandstore.node.internal.lease;

import io.sandstore.namespace.Touched;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Serializes commands of which one changes a name that the other resolves or changes, so that a
 * command's footprint stays valid until it is applied. {@link Leases} guards it.
 */
final class CommandOrder {

  // The number of commands in flight that resolve, and that change, each name.
  private final Map<Touched.Name, Integer> looked = new HashMap<>();
  private final Map<Touched.Name, Integer> changed = new HashMap<>();

  /** Returns false on a conflict. The caller then waits, and computes the footprint again. */
  boolean tryBegin(Touched touched) {
    if (touched.looked().stream().anyMatch(changed::containsKey)
        || touched.changed().stream()
            .anyMatch(name -> changed.containsKey(name) || looked.containsKey(name))) {
      return false;
    }
    touched.looked().forEach(name -> looked.merge(name, 1, Integer::sum));
    touched.changed().forEach(name -> changed.merge(name, 1, Integer::sum));
    return true;
  }

  void end(Touched touched) {
    touched.looked().forEach(name -> decrement(looked, name));
    touched.changed().forEach(name -> decrement(changed, name));
  }

  private static void decrement(Map<Touched.Name, Integer> counts, Touched.Name name) {
    assert counts.containsKey(name) : "a command ends once, after it began";
    counts.computeIfPresent(name, (_, count) -> count == 1 ? null : count - 1);
  }

  /** Returns true if a command in flight resolves or changes a name in one of the directories. */
  boolean anyChangeIn(Set<Long> directories) {
    return anyIn(directories, looked.keySet(), changed.keySet());
  }

  static boolean anyIn(Set<Long> directories, Set<Touched.Name> looked, Set<Touched.Name> changed) {
    return !directories.isEmpty()
        && Stream.concat(looked.stream(), changed.stream())
            .anyMatch(name -> directories.contains(name.directory()));
  }
}
