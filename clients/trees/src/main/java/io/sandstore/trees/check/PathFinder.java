package io.sandstore.trees.check;

import io.sandstore.wire.Inspect;
import io.sandstore.wire.Inspected;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Finds the paths of inodes. An inode knows only its directories, so each of those is searched once
 * for all names that are needed.
 */
final class PathFinder {
  private static final long ROOT = 1;
  private static final int PARENTS_PAGE = 256;
  private static final int WANTED_MAX = 4096;

  /** A rename between two queries hides a name. */
  private static final int ATTEMPTS = 3;

  private record Link(long inode, long directory) {}

  /** One path of each inode that has any. */
  final Map<Long, String> paths = new HashMap<>();

  /** The inodes that are certain to have no path: deleted files, and those of internal copies. */
  final Set<Long> unnamed = new HashSet<>();

  private final Nodes nodes;
  private final Map<Long, List<Long>> parents = new HashMap<>();
  private final Map<Link, String> names = new HashMap<>();

  PathFinder(Nodes nodes) {
    this.nodes = nodes;
  }

  /** Appends a name to a path, unless that is unknown. */
  static String join(String path, String name) {
    return path.isEmpty() || name.isEmpty() ? path : (path.equals("/") ? "" : path) + "/" + name;
  }

  void find(Collection<Long> inodes) throws IOException {
    Set<Long> left = new LinkedHashSet<>(inodes);
    left.removeIf(this::isKnown);
    for (int attempt = 0; attempt < ATTEMPTS && !left.isEmpty(); attempt++) {
      parents.clear();
      names.clear();
      findParents(left);
      findNames();
      left.forEach(this::assemble);
      left.removeIf(this::isKnown);
    }
  }

  private boolean isKnown(long inode) {
    return paths.containsKey(inode) || unnamed.contains(inode);
  }

  /** Returns the numbers under which snapshots may still show inodes that have no path. */
  List<Long> versionsOfUnnamed(Collection<Long> inodes) throws IOException {
    List<Long> left = inodes.stream().filter(unnamed::contains).toList();
    List<Long> versions = new ArrayList<>();
    for (int from = 0; from < left.size(); from += PARENTS_PAGE) {
      Inspect.Builder op = Inspect.newBuilder();
      op.getVersionsBuilder()
          .addAllIds(left.subList(from, Math.min(left.size(), from + PARENTS_PAGE)));
      versions.addAll(nodes.inspect(op).getInodesList());
    }
    return versions;
  }

  private void findParents(Set<Long> inodes) throws IOException {
    ArrayDeque<Long> pending = new ArrayDeque<>(inodes);
    while (!pending.isEmpty()) {
      Inspect.Ids.Builder page = Inspect.Ids.newBuilder();
      while (!pending.isEmpty() && page.getIdsCount() < PARENTS_PAGE) {
        long inode = pending.pop();
        if (parents.putIfAbsent(inode, new ArrayList<>(1)) == null) {
          page.addIds(inode);
        }
      }
      for (var link : nodes.inspect(Inspect.newBuilder().setParents(page)).getLinksList()) {
        parents.computeIfAbsent(link.getInode(), _ -> new ArrayList<>()).add(link.getDirectory());
        pending.add(link.getDirectory());
      }
    }
  }

  private void findNames() throws IOException {
    Map<Long, List<Long>> children = new TreeMap<>();
    parents.forEach(
        (inode, all) ->
            all.forEach(one -> children.computeIfAbsent(one, _ -> new ArrayList<>()).add(inode)));
    for (var directory : children.entrySet()) {
      List<Long> wanted = directory.getValue();
      for (int from = 0; from < wanted.size(); from += WANTED_MAX) {
        search(
            directory.getKey(), wanted.subList(from, Math.min(wanted.size(), from + WANTED_MAX)));
      }
    }
  }

  private void search(long directory, List<Long> wanted) throws IOException {
    Inspect.Builder op = Inspect.newBuilder();
    op.getNamesBuilder().setDirectory(directory).addAllInodes(wanted);
    Inspected page;
    do {
      page = nodes.inspect(op);
      page.getLinksList()
          .forEach(link -> names.put(new Link(link.getInode(), directory), link.getName()));
      op = page.getNext().toBuilder();
    } while (page.hasNext());
  }

  private void assemble(long inode) {
    if (inode == ROOT) {
      paths.put(inode, "/");
      return;
    }
    boolean named = false;
    for (long directory : parentsOf(inode)) {
      ArrayDeque<String> path = new ArrayDeque<>();
      long at = directory;
      path.push(names.getOrDefault(new Link(inode, at), ""));
      while (!parentsOf(at).isEmpty() && path.size() <= parents.size()) { // Ends in a cycle too.
        long above = parentsOf(at).getFirst();
        path.push(names.getOrDefault(new Link(at, above), ""));
        at = above;
      }
      if (at == ROOT && !path.contains("")) {
        paths.put(inode, "/" + String.join("/", path));
        return;
      }
      named |= at == ROOT;
    }
    if (!named) {
      unnamed.add(inode);
    }
  }

  private List<Long> parentsOf(long inode) {
    return parents.getOrDefault(inode, List.of());
  }
}
