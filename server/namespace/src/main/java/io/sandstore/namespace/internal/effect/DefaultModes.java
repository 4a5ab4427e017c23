package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.NewModes;

/** Decides the permissions of an entry whose creator names none (decision 123). */
final class DefaultModes {

  private static final int NOT_OWNER = 077;
  private static final int OTHER_READ = 004;
  private static final int OTHER_WRITE = 002;
  private static final int TEAM = Access.SET_GID | 020;

  private final NamespaceState state;

  DefaultModes(NamespaceState state) {
    this.state = state;
  }

  private boolean decides(int requested) {
    return (requested & NewModes.BY_DIRECTORY) != 0
        && state.semantics().derivesModesFromDirectories();
  }

  private boolean makesPrivate(int requested, Inode parent) {
    return decides(requested)
        && ((requested & NOT_OWNER) == 0
            || NewModes.sharesNothing(parent.id() == Inode.ROOT, parent.mode()));
  }

  /** Returns a new inode, which is private if its directory shares nothing. */
  Inode apply(int requested, Inode created, Inode parent) {
    if (!makesPrivate(requested, parent)) {
      return created;
    }
    Inode owner = created.uid() == 0 && isForParentsOwner(requested, parent) ? parent : created;
    return created.withOwner(
        created.mode() & ~NOT_OWNER, owner.uid(), owner.gid(), created.ctimeMs());
  }

  /**
   * An admin's entry goes to the owner of the directory if that is a user who has only let others
   * pass through, or a uid without an account: the admin's own on a mount.
   */
  private boolean isForParentsOwner(int requested, Inode parent) {
    if (parent.uid() == 0 || (parent.mode() & Access.STICKY) != 0) {
      return false;
    }
    boolean passage = parent.id() != Inode.ROOT && NewModes.isPassage(parent.mode());
    return (passage && (requested & OTHER_READ) != 0)
        || state.accounts.all.live.values().stream()
            .noneMatch(account -> account.getUser().getUid() == parent.uid());
  }

  /** Returns an inode that moves, which is private if only its old directories have guarded it. */
  Inode moved(Inode inode, Inode from, Inode to) {
    if (from.id() == to.id()
        || inode.isSymlink()
        || !makesPrivate(NewModes.BY_DIRECTORY | NOT_OWNER, to)) {
      return inode;
    }
    for (Inode above = from;
        above != null && above.id() != Inode.ROOT;
        above = state.tree.inodes.get(above.parent())) {
      if ((above.mode() & Access.EXECUTE) == 0 && !state.tree.isAbove(above, to)) {
        return inode.withMode(inode.mode() & ~NOT_OWNER);
      }
    }
    return inode;
  }

  /** Returns true if a new directory takes its parent's sharing, by {@link PrefixRules}. */
  boolean inherits(int requested, boolean implicit, Inode parent) {
    if (makesPrivate(requested, parent)) {
      return false;
    }
    return implicit
        || (decides(requested)
            && (requested & OTHER_READ) != 0
            && (parent.mode() & (TEAM | OTHER_WRITE)) == TEAM);
  }
}
