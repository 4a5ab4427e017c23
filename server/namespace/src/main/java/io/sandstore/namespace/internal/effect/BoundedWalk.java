package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.History;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.stream.StreamSupport;

/** Lists the directories of one tree for one request, and bounds the work that this takes. */
public final class BoundedWalk {
  // The largest tree that one command copies, if its client can continue a clone in steps.
  public static final int AT_ONCE_ENTRIES_MAX = 1000;

  /** A member of a chain sends no heartbeats meanwhile, and loses its data if it is removed. */
  public static final int IN_MEMORY_ENTRIES_MAX = 10_000;

  /** A longer listing is read twice instead of being kept, because its rows may be on disk. */
  private static final int KEPT_MAX = 1024;

  public record Entry(Keys.Dentry key, Inode inode) {
    public String name() {
      return key.name();
    }
  }

  private final Tree tree;
  private final Access caller;
  private int entries;

  public BoundedWalk(Tree tree, Access caller) {
    this.tree = tree;
    this.caller = caller;
  }

  /** Resolves the top of a tree, which must not be part of a backup's copy. */
  public static Inode directory(NamespaceState state, Location location, Access caller) {
    Inode inode = state.tree.find(location, true, caller);
    if (!inode.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.NAME_NOT_DIRECTORY, location.getPath());
    }
    if (state.isInUnnamedTree(inode.id())) {
      throw new Refused(Errno.ESTALE, Reason.DIRECTORY_UNNAMED);
    }
    return inode;
  }

  /**
   * Counts the entries below a directory, without its snapshots. Stops at one more than the limit.
   */
  public static int count(Tree tree, Inode top, int limit) {
    return count(tree, top, limit, _ -> {}, _ -> {});
  }

  /**
   * Also passes on the inode number of each entry within the limit, and each directory among them.
   */
  public static int count(
      Tree tree, Inode top, int limit, Consumer<Long> inodes, Consumer<Inode> directories) {
    ArrayDeque<Inode> pending = new ArrayDeque<>(List.of(top));
    int count = 0;
    while (!pending.isEmpty()) {
      Inode directory = pending.removeLast();
      int subdirectories = directory.links() - 2; // After the last one, no inode is read.
      for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(directory.id()).entrySet()) {
        if (entry.getKey().name().equals(Tree.SNAPSHOTS)
            && tree.snapshotsOf(directory).isPresent()) {
          continue;
        }
        if (++count > limit) {
          return count;
        }
        inodes.accept(entry.getValue());
        Inode inode = subdirectories > 0 ? tree.inode(entry.getValue()) : null;
        if (inode != null && inode.isDirectory()) {
          subdirectories--;
          directories.accept(inode);
          pending.add(inode);
        }
      }
    }
    return count;
  }

  /** Returns true if a tree has more entries than one command may walk. */
  public static boolean isLarge(Tree tree, Inode top) {
    return count(tree, top, tree.walkLimit) > tree.walkLimit;
  }

  /** Returns true if a tree is a clone that was too large to walk when it was made. */
  public static boolean isLargeClone(NamespaceState state, Inode top) {
    TreeRecord clone = state.copies.get(top.id());
    return clone != null && clone.getStart() != 0 && clone.getFiles() - 1 > state.tree.walkLimit;
  }

  /** Returns true if a clone had so many entries that a walk would delay other clients. */
  public static boolean isSlowToWalk(NamespaceState state, TreeRecord clone) {
    return state.semantics().skipsUnchangedParts()
        && clone.getStart() != 0
        && clone.getFiles() - 1 > AT_ONCE_ENTRIES_MAX;
  }

  /**
   * Returns true if a tree is a clone whose removal is left to the reaper, whatever its present
   * size. Under a quota, any clone that one command can walk must free its usage immediately.
   */
  public static boolean isReapedClone(NamespaceState state, Inode top) {
    TreeRecord clone = state.copies.get(top.id());
    return isLargeClone(state, top)
        || (clone != null && isSlowToWalk(state, clone) && !mayCountTowardOuterQuota(state, top));
  }

  /** A detached tree counts until it is reaped, but users delete in order to write again. */
  static boolean mayCountTowardOuterQuota(NamespaceState state, Inode top) {
    Set<Long> ancestors = new HashSet<>(state.tree.scopes(top.parent(), Integer.MAX_VALUE));
    return state.quotas.records.live.values().stream()
        .filter(QuotaTable::isLimited)
        .anyMatch(quota -> quota.getDirectory() == 0 || ancestors.contains(quota.getDirectory()));
  }

  /** An owner needs no permission bits, because it could set them. */
  public static void requireRead(Access caller, Inode inode, String name) {
    if ((inode.isDirectory() || inode.isRegular()) && !caller.owns(inode)) {
      caller.require(inode, Access.READ, name);
      if (inode.isDirectory()) {
        caller.require(inode, Access.EXECUTE, name);
      }
    }
  }

  /** Returns true if {@link #requireRead} passes. */
  public static boolean mayRead(Access caller, Inode inode) {
    return !(inode.isDirectory() || inode.isRegular())
        || caller.owns(inode)
        || caller.may(inode, Access.READ | (inode.isDirectory() ? Access.EXECUTE : 0));
  }

  /**
   * Returns the entries of a directory in name order, without its snapshots. Valid until the tree
   * changes.
   */
  public Iterable<Entry> list(Inode directory, String name) {
    return list(directory, name, _ -> false);
  }

  /** Likewise, without the entries of some inodes, which do not count toward the limit. */
  public Iterable<Entry> list(Inode directory, String name, LongPredicate skipped) {
    requireRead(caller, directory, name);
    List<Entry> found = new ArrayList<>();
    for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(directory.id()).entrySet()) {
      if (skipped.test(entry.getValue())) {
        continue;
      }
      Inode inode = tree.inode(entry.getValue());
      if (inode.isHiddenIn(directory)) {
        continue;
      }
      countEntry();
      if (found.size() < KEPT_MAX) {
        found.add(new Entry(entry.getKey(), inode));
      }
    }
    return found.size() < KEPT_MAX ? found : () -> reread(directory, skipped);
  }

  /** Returns the entries of a snapshot's directory whose names a live directory lacks. */
  public List<Entry> removed(History history, Inode saved, Inode live) {
    List<Entry> found = new ArrayList<>();
    if (history.original(saved.id()) != live.id()) {
      list(saved, "").forEach(found::add);
      found.removeIf(
          each ->
              tree.child(live.id(), each.name()).filter(now -> !now.isHiddenIn(live)).isPresent());
      return found;
    }
    for (String name : history.removedNames(tree, saved.id(), tree.walkLimit + 1)) {
      countEntry();
      found.add(
          new Entry(new Keys.Dentry(saved.id(), name), tree.child(saved.id(), name).orElseThrow()));
    }
    return found;
  }

  private void countEntry() {
    if (++entries > tree.walkLimit) {
      throw new Refused(Errno.E2BIG, Reason.TOO_MANY_ENTRIES, tree.walkLimit);
    }
  }

  private Iterator<Entry> reread(Inode directory, LongPredicate skipped) {
    var rows = tree.entries(directory.id()).entrySet().iterator();
    return StreamSupport.stream(
            Spliterators.spliteratorUnknownSize(rows, Spliterator.ORDERED), false)
        .filter(row -> !skipped.test(row.getValue()))
        .map(row -> new Entry(row.getKey(), tree.inode(row.getValue())))
        .filter(entry -> !entry.inode.isHiddenIn(directory))
        .iterator();
  }

  /** Passes each entry below the top to the visitor, with its directory. Parents come first. */
  public void forEach(Inode top, BiConsumer<Inode, Entry> visitor) {
    forEach(top, _ -> false, visitor);
  }

  void forEach(Inode top, LongPredicate skipped, BiConsumer<Inode, Entry> visitor) {
    ArrayDeque<Entry> pending = new ArrayDeque<>();
    pending.add(new Entry(new Keys.Dentry(top.parent(), "the directory"), top));
    while (!pending.isEmpty()) {
      Entry directory = pending.removeFirst();
      for (Entry entry : list(directory.inode, directory.name(), skipped)) {
        visitor.accept(directory.inode, entry);
        if (entry.inode.isDirectory()) {
          pending.add(entry);
        }
      }
    }
  }

  public static Inode directoryToChange(NamespaceState state, Location location, Access caller) {
    Inode directory = directory(state, location, caller);
    requireChange(caller, directory, location.getPath());
    return directory;
  }

  public static void requireChange(Access caller, Inode directory, String path) {
    directory.requireWritable();
    if (!caller.owns(directory)) {
      caller.require(directory, Access.WRITE | Access.EXECUTE, path);
    }
  }
}
