package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.tree.internal.ClusterPaths;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Orders the files for one side's {@link RenameSearch} as git visits them. If identical files have
 * moved, this alone decides which of them gets the other side's edit. Git postpones the directories
 * that the other side has left alone, and then takes them from a hash table.
 */
final class RenameOrder {
  /** The table's initial size. With over 51 postponed directories, git's order is another. */
  private static final int BUCKETS = 64;

  private RenameOrder() {}

  /**
   * @param files sorted by path
   * @param changedByOther the files that the other side has added, removed or changed
   * @param extended the directories that one side has removed, and the other has added a file to
   */
  static List<PathVersions> sort(
      Collection<PathVersions> files, Set<String> changedByOther, Set<String> extended) {
    Set<String> shared = new HashSet<>(changedByOther);
    changedByOther.forEach(path -> shared.addAll(ClusterPaths.ancestors(path)));
    List<PathVersions> order = new ArrayList<>();
    Map<String, List<PathVersions>> postponed =
        new TreeMap<>(
            Comparator.comparingInt(RenameOrder::bucket).thenComparing(Comparator.reverseOrder()));
    for (PathVersions file : files) {
      ClusterPaths.ancestors(file.path()).reversed().stream()
          .takeWhile(directory -> !extended.contains(directory))
          .filter(directory -> !shared.contains(directory))
          .findFirst()
          .map(directory -> postponed.computeIfAbsent(directory, _ -> new ArrayList<>()))
          .orElse(order)
          .add(file);
    }
    postponed.values().forEach(order::addAll);
    return order;
  }

  /** The 32-bit FNV-1 hash. */
  private static int bucket(String directory) {
    int hash = 0x811c9dc5;
    for (byte each : directory.getBytes(UTF_8)) {
      hash = (hash * 0x01000193) ^ (each & 0xff);
    }
    return hash & (BUCKETS - 1);
  }
}
