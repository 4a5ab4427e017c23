package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Plans and applies the removal of files and trees. Open files survive as after an unlink. */
final class TreeDeletion {
  private final NamespaceState state;
  private final Tree tree;
  private final Names names;
  private final QuotaDemand demand;
  private final TreeWalk walk;
  private final SnapshotDirectories snapshots;
  private final boolean withSnapshots;

  private final List<TreeWalk.Entry> tops = new ArrayList<>();
  private final List<TreeWalk.Entry> descendants = new ArrayList<>();
  private final List<TreeRecord> deletedSnapshots = new ArrayList<>();

  /** Files with hard links, without the names planned so far. */
  private final Map<Long, Inode> linked = new HashMap<>();

  /**
   * Starts an empty plan.
   *
   * @param withSnapshots delete the snapshots of removed directories, instead of rejecting them
   */
  TreeDeletion(
      NamespaceState state, Names names, QuotaDemand demand, TreeWalk walk, boolean withSnapshots) {
    this.state = state;
    this.tree = state.tree;
    this.names = names;
    this.demand = demand;
    this.walk = walk;
    this.snapshots = new SnapshotDirectories(state);
    this.withSnapshots = withSnapshots;
  }

  void add(Inode directory, TreeWalk.Entry top) {
    tops.add(checked(directory, top));
    if (top.inode().isDirectory()) {
      walk.forEach(top.inode(), (parent, entry) -> descendants.add(checked(parent, entry)));
    }
  }

  private TreeWalk.Entry checked(Inode directory, TreeWalk.Entry entry) {
    Inode inode = linked.getOrDefault(entry.inode().id(), entry.inode());
    if (!state.caller.owns(directory)) {
      state.caller.requireRemove(directory, inode, entry.name());
    }
    demand.unlink(inode);
    if (inode.isDirectory()) {
      for (TreeRecord snapshot : snapshots.of(inode, "").toList()) {
        boolean overrules = state.caller.isRoot() && snapshot.getCreator() != 0;
        if (!withSnapshots && !overrules) {
          throw SnapshotDirectories.inTheWay(entry.name());
        }
        snapshots.requireDelete(inode, snapshot);
        deletedSnapshots.add(snapshot);
      }
    } else if (inode.links() > 1) {
      linked.put(inode.id(), inode.withLinks(inode.links() - 1, inode.ctimeMs()));
    }
    return entry;
  }

  /** Returns the directories that will be removed. */
  List<TreeWalk.Entry> directories() {
    return Stream.concat(tops.stream(), descendants.stream())
        .filter(entry -> entry.inode().isDirectory())
        .toList();
  }

  /** Watchers see only the top of each tree go, as in a rename. */
  void apply() {
    deletedSnapshots.forEach(snapshots::delete);
    descendants.reversed().forEach(this::remove);
    for (TreeWalk.Entry top : tops) {
      remove(top);
      tree.touch(top.key().parent(), top.inode().isDirectory() ? -1 : 0, state.time.dateMs());
      state.changes.removed(top.key(), top.inode());
    }
  }

  private void remove(TreeWalk.Entry entry) {
    Inode inode = tree.inode(entry.inode().id());
    tree.dentries.remove(entry.key());
    if (inode.isDirectory()) {
      state.remove(inode.id());
      tree.directories--;
      return;
    }
    if (inode.links() > 1) {
      state.linked.count(inode.id(), entry.key().parent(), -1);
    }
    names.drop(inode, state.time.ageMs());
  }
}
