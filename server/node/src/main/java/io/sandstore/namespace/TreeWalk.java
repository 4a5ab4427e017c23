package io.sandstore.namespace;

import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.BiConsumer;
import java.util.stream.StreamSupport;

/** Lists the directories of one tree for one request, and bounds the work that this takes. */
final class TreeWalk {
  /** Of one tree. All other commands wait while it is walked. */
  static final int ENTRIES_MAX = 100_000;

  /** A member of a chain sends no heartbeats meanwhile, and loses its data if it is removed. */
  static final int IN_MEMORY_ENTRIES_MAX = 10_000;

  /** A longer listing is read twice instead of being kept, because its rows may be on disk. */
  private static final int KEPT_MAX = 1024;

  record Entry(Keys.Dentry key, Inode inode) {
    String name() {
      return key.name();
    }
  }

  private final Tree tree;
  private final Access caller;
  private int entries;

  TreeWalk(Tree tree, Access caller) {
    this.tree = tree;
    this.caller = caller;
  }

  /** Resolves the top of a tree, which must not be part of a backup's copy. */
  static Inode directory(NamespaceState state, Location location, Access caller) {
    Inode inode = state.tree.find(location, true, caller);
    if (!inode.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, location.getPath() + " is not a directory");
    }
    if (new TreeCopies(state).isInCopy(inode.id())) {
      throw new Refused(Errno.ESTALE, "the directory has no name");
    }
    return inode;
  }

  /** An owner needs no permission bits, because it could set them. */
  static void requireRead(Access caller, Inode inode, String name) {
    if ((inode.isDirectory() || inode.isRegular()) && !caller.owns(inode)) {
      caller.require(inode, Access.READ, name);
      if (inode.isDirectory()) {
        caller.require(inode, Access.EXECUTE, name);
      }
    }
  }

  /**
   * Returns the entries of a directory in name order, without its snapshots. Valid until the tree
   * changes.
   */
  Iterable<Entry> list(Inode directory, String name) {
    requireRead(caller, directory, name);
    List<Entry> found = new ArrayList<>();
    for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(directory.id()).entrySet()) {
      Inode inode = tree.inode(entry.getValue());
      if (inode.isHiddenIn(directory)) {
        continue;
      }
      if (++entries > tree.walkLimit) {
        throw new Refused(
            Errno.E2BIG,
            "the tree has more than "
                + tree.walkLimit
                + " entries: work on its subdirectories separately");
      }
      if (found.size() < KEPT_MAX) {
        found.add(new Entry(entry.getKey(), inode));
      }
    }
    return found.size() < KEPT_MAX ? found : () -> reread(directory);
  }

  private Iterator<Entry> reread(Inode directory) {
    var rows = tree.entries(directory.id()).entrySet().iterator();
    return StreamSupport.stream(
            Spliterators.spliteratorUnknownSize(rows, Spliterator.ORDERED), false)
        .map(row -> new Entry(row.getKey(), tree.inode(row.getValue())))
        .filter(entry -> !entry.inode.isHiddenIn(directory))
        .iterator();
  }

  /** Passes each entry below the top to the visitor, with its directory. Parents come first. */
  void forEach(Inode top, BiConsumer<Inode, Entry> visitor) {
    ArrayDeque<Entry> pending = new ArrayDeque<>();
    pending.add(new Entry(new Keys.Dentry(top.parent(), "the directory"), top));
    while (!pending.isEmpty()) {
      Entry directory = pending.removeFirst();
      for (Entry entry : list(directory.inode, directory.name())) {
        visitor.accept(directory.inode, entry);
        if (entry.inode.isDirectory()) {
          pending.add(entry);
        }
      }
    }
  }
}
