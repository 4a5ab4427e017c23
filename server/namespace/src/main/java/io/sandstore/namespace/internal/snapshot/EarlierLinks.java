package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the live file that an earlier part of a restore has put at another name of a hard-linked
 * file. An inode does not know its names, so each directory with one is listed, once per command.
 */
final class EarlierLinks {
  private final NamespaceState state;
  private final Tree tree;
  private final long root;
  private final Inode top;
  private final List<String> position;

  /** By directory of the snapshot: the names of its entries, by inode. */
  private final Map<Long, Map<Long, List<String>>> names = new HashMap<>();

  /** How many more entries the command may list. */
  private int budget;

  /**
   * @param root the top of the snapshot
   * @param top its live counterpart
   * @param position the path of the last name that earlier parts have restored
   */
  EarlierLinks(NamespaceState state, long root, Inode top, List<String> position) {
    this.position = position;
    this.state = state;
    this.tree = state.tree;
    this.root = root;
    this.top = top;
    this.budget = 5 * Math.max(tree.walkLimit, 1000);
  }

  /** Returns the first live file at one of a snapshot file's paths that passes a test. */
  @Nullable Inode find(Inode source, Predicate<Inode> suitable) {
    for (long directory : state.linked.allDirectories(source)) {
      List<String> above = pathOf(directory);
      if (above == null) {
        continue;
      }
      for (String name : namesIn(directory, source.id())) {
        List<String> path = Stream.concat(above.stream(), Stream.of(name)).toList();
        Inode file = isPassed(path) ? live(path) : null;
        if (file != null && suitable.test(file)) {
          return file;
        }
      }
    }
    return null;
  }

  private @Nullable List<String> pathOf(long directory) {
    List<Long> way = tree.scopes(directory, Tree.PATH_BYTES_MAX);
    int depth = way.indexOf(root);
    List<String> path = new ArrayList<>();
    for (int i = depth; i > 0; i--) {
      namesIn(way.get(i), way.get(i - 1)).stream().limit(1).forEach(path::add);
    }
    return path.size() == depth ? path : null;
  }

  /** This command may still replace the file at any other path. */
  private boolean isPassed(List<String> path) {
    for (int i = 0; i < Math.min(path.size(), position.size()); i++) {
      int order = Keys.compareBytes(path.get(i), position.get(i));
      if (order != 0) {
        return order < 0;
      }
    }
    return path.size() <= position.size();
  }

  private @Nullable Inode live(List<String> path) {
    Inode at = top;
    for (String name : path) {
      at = at != null && at.isDirectory() ? tree.visibleChild(at, name) : null;
    }
    return at;
  }

  private List<String> namesIn(long directory, long inode) {
    return names.computeIfAbsent(directory, this::list).getOrDefault(inode, List.of());
  }

  private Map<Long, List<String>> list(long directory) {
    Map<Long, List<String>> found = new HashMap<>();
    for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(directory).entrySet()) {
      if (--budget < 0) {
        break;
      }
      Inode inode = tree.inode(entry.getValue());
      if (inode.isDirectory() || inode.links() > 1) {
        found.computeIfAbsent(inode.id(), _ -> new ArrayList<>()).add(entry.getKey().name());
      }
    }
    return found;
  }
}
