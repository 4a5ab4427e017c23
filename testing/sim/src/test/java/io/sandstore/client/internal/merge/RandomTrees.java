package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat.Type;
import io.sandstore.tree.internal.ClusterPaths;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;

/** The three trees of one seed. They hold only what git tracks: files, links and one mode bit. */
final class RandomTrees {
  static final String ATTRIBUTES = "*.log merge=union\n*.lock -merge\n";

  private static final List<String> DIRECTORIES =
      List.of("", "", "src/", "src/", "src/util/", "lib/", "lib/util/", "docs/");
  private static final List<String> NAMES =
      List.of(
          "a.c",
          "b.c",
          "c.c",
          "d.c",
          "main.c",
          "index.js",
          "notes.log",
          "deps.lock",
          "util",
          "docs");

  final long seed;
  final SortedMap<String, Node> base = new TreeMap<>();
  final SortedMap<String, Node> ours = new TreeMap<>();
  final SortedMap<String, Node> theirs = new TreeMap<>();

  private final SplittableRandom random;
  private final RandomText text;

  /** Odd seeds edit the lines of one file, and even seeds also rearrange a tree. */
  RandomTrees(long seed) {
    this.seed = seed;
    this.random = new SplittableRandom(seed);
    // Versions of git disagree on whether an unterminated last line counts for a rename.
    this.text = new RandomText(random, pick(List.of(0.2, 0.5, 0.8, 1.0)), seed % 2 == 0);
    if (seed % 2 == 1) {
      editOneFile();
    } else {
      rearrange();
    }
    List.of(base, ours, theirs).forEach(tree -> tree.put(".gitattributes", Node.file(ATTRIBUTES)));
  }

  private void editOneFile() {
    String path = random.nextInt(5) == 0 ? "notes.log" : "main.c";
    String original = text.create(pick(List.of(10, 40, 40, 150, 150, 1500)));
    String shared = random.nextInt(4) == 0 ? text.edit(original) : original;
    base.put(path, Node.file(original));
    for (Map<String, Node> side : List.of(ours, theirs)) {
      String edited = shared;
      for (int i = random.nextInt(3); i >= 0; i--) {
        edited = text.edit(edited);
      }
      side.put(path, Node.file(edited));
    }
  }

  private void rearrange() {
    for (int i = random.nextInt(2, 9); i > 0; i--) {
      add(base);
    }
    ours.putAll(base);
    if (random.nextInt(4) == 0) {
      change(ours);
    }
    theirs.putAll(ours);
    for (SortedMap<String, Node> side : List.of(ours, theirs)) {
      for (int i = random.nextInt(4); i >= 0; i--) {
        change(side);
      }
    }
  }

  private void change(SortedMap<String, Node> tree) {
    if (tree.isEmpty()) {
      add(tree);
      return;
    }
    String path = pick(List.copyOf(tree.keySet()));
    Node node = tree.get(path);
    switch (random.nextInt(24)) {
      case 0, 1, 2 -> add(tree);
      case 3 -> tree.remove(path);
      case 4, 5 -> put(tree, newPath(), tree.remove(path));
      case 6, 7 -> put(tree, newPath(), edited(tree.remove(path)));
      case 8 -> put(tree, pick(DIRECTORIES) + ClusterPaths.name(path), edited(tree.remove(path)));
      case 9, 10 -> moveDirectory(tree, ClusterPaths.parent(path));
      case 11 -> tree.keySet().removeIf(each -> each.startsWith(ClusterPaths.parent(path) + "/"));
      case 12, 13 ->
          tree.put(path, node.type() == Type.FILE ? node.withMode(node.mode() ^ 0111) : node);
      case 14 -> tree.put(path, node.type() == Type.FILE ? Node.link(text.word()) : newFile());
      case 15 -> put(tree, path + "/" + pick(NAMES), random.nextBoolean() ? node : newFile());
      default -> tree.put(path, edited(node));
    }
  }

  private void add(SortedMap<String, Node> tree) {
    Node similar = tree.isEmpty() ? newFile() : pick(List.copyOf(tree.values()));
    put(
        tree,
        newPath(),
        switch (random.nextInt(12)) {
          case 0 -> Node.link(text.word());
          case 1 -> edited(similar);
          case 2 -> similar;
          default -> newFile();
        });
  }

  private void moveDirectory(SortedMap<String, Node> tree, String from) {
    String to = pick(DIRECTORIES) + pick(List.of("new/", "core/", ClusterPaths.name(from) + "/"));
    for (String path : new ArrayList<>(tree.keySet())) {
      if (path.startsWith(from + "/") && tree.containsKey(path)) {
        put(tree, to + path.substring(from.length() + 1), tree.remove(path));
      }
    }
  }

  /** Replaces any file above the path, and any directory at it. */
  private static void put(Map<String, Node> tree, String path, Node node) {
    ClusterPaths.ancestors(path).forEach(tree::remove);
    tree.keySet().removeIf(each -> each.startsWith(path + "/"));
    tree.put(path, node);
  }

  private Node edited(Node node) {
    return node.withText(node.type() == Type.FILE ? text.edit(node.text()) : text.word());
  }

  private Node newFile() {
    return Node.file(text.create(60));
  }

  private String newPath() {
    return pick(DIRECTORIES) + pick(NAMES);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
