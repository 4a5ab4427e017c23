package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.NewModes;
import java.util.Set;

/**
 * Keeps a clone from being more open than its source. Only its top directory is narrowed, because a
 * promotion applies the modes of all others.
 */
final class CloneModes {
  private CloneModes() {}

  /**
   * Returns the top of a clone without the rights that directories above its source deny. Like any
   * new entry, it is private in a directory that shares nothing.
   *
   * @param parent the directory that gets the clone; it and those above it still apply
   */
  static Inode narrowed(Tree tree, Inode source, Inode parent, Inode top) {
    Set<Long> common = Set.copyOf(tree.scopes(parent.id(), Integer.MAX_VALUE));
    boolean sharesNothing = NewModes.sharesNothing(parent.id() == Inode.ROOT, parent.mode());
    int denied = sharesNothing || source.isRestricted() ? 077 : 0;
    for (long id : tree.scopes(source.parent(), Integer.MAX_VALUE)) {
      Inode above = tree.inodes.get(id);
      if (above == null || common.contains(id)) {
        break;
      }
      if (above.isRestricted() || (above.mode() & 010) == 0) {
        denied = 077;
      } else if ((above.mode() & 001) == 0) {
        denied |= above.gid() == top.gid() ? 007 : 077;
      }
    }
    return top.withMode(top.mode() & ~denied);
  }

  /** Returns true if a copy has another group, which could not read the original. */
  static boolean opensToGroup(Inode source, Inode copy) {
    int reads = source.isDirectory() ? 05 : 04;
    return copy.gid() != source.gid() && (copy.mode() >> 3 & ~source.mode() & reads) != 0;
  }

  /** Leaves a clone to its owner. */
  static void close(Tree tree, long root) {
    Inode top = tree.inode(root);
    tree.inodes.put(root, top.withMode(top.mode() & ~077));
  }
}
