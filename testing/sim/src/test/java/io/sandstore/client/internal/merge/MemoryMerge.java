package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.FileStat;
import io.sandstore.client.Resolution;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/** Runs {@link ThreeWayMerge} on trees in memory, and applies its outcomes to the source. */
final class MemoryMerge implements MergeContents {

  /**
   * @param tree the source afterwards, with its directories; a conflict leaves its path as it was
   */
  record Result(
      SortedMap<String, Node> tree, Map<String, Conflict> conflicts, Map<String, String> oldPaths) {
    SortedMap<String, Node> files() {
      SortedMap<String, Node> files = new TreeMap<>(tree);
      files.values().removeIf(node -> node.type() == FileStat.Type.DIRECTORY);
      return files;
    }
  }

  /** Parent directories are implied in all three. */
  final SortedMap<String, Node> base;

  final SortedMap<String, Node> ours;
  final SortedMap<String, Node> theirs;

  /** Paths that count as changed on both sides even if their contents have not. */
  final Set<String> touched = new HashSet<>();

  final Map<String, Attributes> attributes = new HashMap<>();
  final List<List<FileStat>> batches = new ArrayList<>();
  boolean baseHasData = true;
  List<PathOutcome> outcomes = List.of();

  private final Map<FileStat, Node> nodes = new HashMap<>();
  private final Set<FileStat> ofBase = new HashSet<>();

  /** Starts with two unchanged sides. */
  MemoryMerge(Map<String, Node> base) {
    this(base, base, base);
  }

  MemoryMerge(Map<String, Node> base, Map<String, Node> ours, Map<String, Node> theirs) {
    this.base = new TreeMap<>(base);
    this.ours = new TreeMap<>(ours);
    this.theirs = new TreeMap<>(theirs);
  }

  Result run() throws IOException {
    return run(Map.of());
  }

  Result run(Map<String, Resolution> resolutions) throws IOException {
    SortedMap<String, Node> before = withDirectories(base);
    SortedMap<String, Node> workspace = withDirectories(ours);
    SortedMap<String, Node> source = withDirectories(theirs);
    Set<String> all = new TreeSet<>(before.keySet());
    all.addAll(workspace.keySet());
    all.addAll(source.keySet());
    List<PathVersions> paths = new ArrayList<>();
    for (String path : all) {
      Node original = before.get(path);
      boolean forced = original != null && (touched.contains(path) || attributes.containsKey(path));
      boolean oursChanged = forced || !Objects.equals(original, workspace.get(path));
      boolean theirsChanged = forced || !Objects.equals(original, source.get(path));
      if (oursChanged || theirsChanged) {
        FileStat baseStat = stat(original);
        ofBase.add(baseStat);
        paths.add(
            new PathVersions(
                path,
                baseStat,
                stat(workspace.get(path)),
                stat(source.get(path)),
                oursChanged,
                theirsChanged,
                false,
                attributes.getOrDefault(path, Attributes.UNCHANGED)));
      }
    }
    outcomes = ThreeWayMerge.merge(paths, this, resolutions);
    assertThat(outcomes.stream().map(PathOutcome::path).toList())
        .isEqualTo(paths.stream().map(PathVersions::path).toList());
    return apply(workspace, source);
  }

  private Result apply(Map<String, Node> workspace, SortedMap<String, Node> tree) {
    Result result = new Result(tree, new TreeMap<>(), new TreeMap<>());
    for (PathOutcome outcome : outcomes) {
      String path = outcome.path();
      outcome.renamedFrom().ifPresent(old -> result.oldPaths.put(path, old));
      switch (outcome.action()) {
        case KeepTheirs _ -> {}
        case TakeOurs _ -> tree.put(path, Objects.requireNonNull(workspace.get(path)));
        case Remove _ -> assertThat(tree.remove(path)).as(path).isNotNull();
        case Write write ->
            tree.put(
                path,
                new Node(
                    write.like().map(FileStat::type).orElse(FileStat.Type.FILE),
                    write.mode(),
                    new String(write.bytes(), ISO_8859_1)));
        case Conflict conflict -> result.conflicts.put(path, conflict);
      }
    }
    if (result.conflicts.isEmpty()) {
      assertThat(tree.keySet())
          .as("entries without a directory")
          .allMatch(
              path ->
                  ClusterPaths.ancestors(path).stream()
                      .allMatch(
                          above ->
                              tree.containsKey(above)
                                  && tree.get(above).type() == FileStat.Type.DIRECTORY));
    }
    return result;
  }

  static SortedMap<String, Node> withDirectories(Map<String, Node> files) {
    SortedMap<String, Node> tree = new TreeMap<>(files);
    for (String path : files.keySet()) {
      ClusterPaths.ancestors(path).forEach(above -> tree.putIfAbsent(above, Node.DIRECTORY));
    }
    return tree;
  }

  private FileStat stat(Node node) {
    if (node == null) {
      return null;
    }
    FileStat stat =
        new FileStat(
            nodes.size(),
            node.type(),
            node.mode(),
            0,
            0,
            node.text().length(),
            1,
            0,
            0,
            0,
            0,
            0,
            0,
            0);
    nodes.put(stat, node);
    return stat;
  }

  @Override
  public Map<FileStat, byte[]> read(List<FileStat> files) {
    batches.add(files);
    Map<FileStat, byte[]> found = new HashMap<>();
    for (FileStat file : files) {
      if (baseHasData || !ofBase.contains(file)) {
        found.put(file, nodes.get(file).text().getBytes(ISO_8859_1));
      }
    }
    return found;
  }

  @Override
  public Map<String, byte[]> readSource(List<String> paths, int bytesMax) {
    Map<String, byte[]> found = new HashMap<>();
    for (String path : paths) {
      if (theirs.containsKey(path)) {
        found.put(path, theirs.get(path).text().getBytes(ISO_8859_1));
      }
    }
    return found;
  }
}
