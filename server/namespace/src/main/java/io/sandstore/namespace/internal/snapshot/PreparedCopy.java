package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.TreeReaper;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.UnnamedTree;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * The new directories of a clone, copied in steps before its promotion (decision 73). The promotion
 * moves them into place instead of copying them, so it stays atomic whatever their size. The copy
 * is an unnamed tree that has only them and the directories above them.
 */
final class PreparedCopy {
  private record Pair(Inode original, Inode copy) {}

  private final NamespaceState state;
  private final Tree tree;
  private final UnnamedTree unnamed;

  /** The topmost new directories, by the inode number of their original. */
  private final Map<Long, BoundedWalk.Entry> directories = new HashMap<>();

  private final Map<Keys.Dentry, BoundedWalk.Entry> moves = new LinkedHashMap<>();

  /**
   * @throws Refused ESTALE unless the root is the caller's complete copy of the clone as it is now
   */
  PreparedCopy(NamespaceState state, long root, TreeRecord clone) {
    this.state = state;
    this.tree = state.tree;
    UnnamedTree found = tree.unnamed.records.get(root);
    if (found == null
        || !found.hasClone()
        || found.getClone().getSince() == 0
        || found.getClone().getDirectory() != 0
        || found.getClone().getRecord().getCreator() != Callers.ids(state.caller).uid()
        || !state.history.areSame(found.getClone().getSnapshot(), clone.getRoot())) {
      throw new Refused(Errno.ESTALE, Reason.PROMOTE_COPY_OUTDATED);
    }
    this.unnamed = found;
    findNewDirectories(new Pair(tree.inode(clone.getRoot()), tree.inode(root)), clone.getStart());
  }

  private void findNewDirectories(Pair top, long start) {
    BoundedWalk walk = new BoundedWalk(tree, Access.unchecked());
    ArrayDeque<Pair> pending = new ArrayDeque<>(List.of(top));
    while (!pending.isEmpty()) {
      Pair next = pending.removeFirst();
      for (BoundedWalk.Entry entry : walk.list(next.copy, "")) {
        Inode original = tree.child(next.original.id(), entry.name()).orElseThrow();
        if (state.history.inSnapshot(start, original.id()) == 0) {
          directories.put(original.id(), entry);
        } else {
          pending.add(new Pair(original, entry.inode()));
        }
      }
    }
  }

  /**
   * Plans that the copy of a directory gets a name. Returns false if it has no copy with the wanted
   * owner and quota, from which those of its contents follow.
   */
  boolean planMove(Inode original, Inode wanted, Keys.Dentry name) {
    BoundedWalk.Entry entry = directories.get(original.id());
    if (entry == null
        || entry.inode().uid() != wanted.uid()
        || entry.inode().gid() != wanted.gid()
        || entry.inode().mode() != wanted.mode()
        || entry.inode().project() != wanted.project()) {
      return false;
    }
    moves.put(name, entry);
    return true;
  }

  /** Says that a directory does not land whole, so only its subdirectories can be moved. */
  void split(Inode original) {
    BoundedWalk.Entry copy = directories.remove(original.id());
    if (copy != null) {
      for (BoundedWalk.Entry entry :
          new BoundedWalk(tree, Access.unchecked()).list(copy.inode(), "")) {
        if (entry.inode().isDirectory()) {
          directories.put(tree.child(original.id(), entry.name()).orElseThrow().id(), entry);
        }
      }
    }
  }

  /** Takes the planned directories out of the copy, and passes each to the linker. */
  void apply(BiConsumer<Keys.Dentry, Inode> linker) {
    moves.forEach(
        (name, entry) -> {
          Inode moved =
              Arrivals.record(state, entry.inode().movedTo(name.parent(), state.time.dateMs()));
          tree.dentries.remove(entry.key());
          tree.inodes.put(moved.id(), moved);
          linker.accept(name, moved);
        });
  }

  /** Starts the deletion of what is not moved, and deletes the copy's snapshots of the clone. */
  void release() {
    TreeReaper.abandon(state, unnamed);
  }
}
