package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Changes;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Account;
import io.sandstore.wire.Rmdir;
import java.util.List;
import java.util.Set;

/**
 * Decides the permissions of a new S3 prefix, and whether a directory may go with its last key
 * (decision 117). These rules apply from feature level 12.
 */
final class PrefixRules {

  /** The S3 gateway stores the folder marker of a directory in this attribute. */
  private static final String FOLDER = Changes.MARKER;

  private static final int ALL = Access.READ | Access.WRITE | Access.EXECUTE;
  private static final int DEFAULT_MODE = 0755;
  private static final int OWNER_ALL = 0700;
  private static final int GROUP_WRITE = 020;
  private static final int OTHER_WRITE = 002;
  private static final int READERS = 055;
  private static final int NO_GROUP = -1;

  private final NamespaceState state;

  PrefixRules(NamespaceState state) {
    this.state = state;
  }

  boolean inForce() {
    return state.semantics().hasPrefixRules();
  }

  /**
   * Returns a new implicit directory that everyone can write who can write its parent. Its creator
   * owns it, and pays for it, unless that would lock out the parent's owner.
   */
  Inode inherit(Inode created, Inode parent) {
    if (!inForce()) {
      return created;
    }
    boolean shared = isShared(parent);
    int mode = inheritedMode(parent, created.mode());
    Inode own =
        created.withOwner(
            mode, created.uid(), shared ? parent.gid() : created.gid(), created.ctimeMs());
    return ownerMay(parent, NO_GROUP, own, ALL)
        ? own
        : created.withOwner(mode, parent.uid(), parent.gid(), created.ctimeMs());
  }

  private static boolean isShared(Inode directory) {
    return (directory.mode() & (GROUP_WRITE | OTHER_WRITE)) != 0;
  }

  private static int inheritedMode(Inode parent, int otherwise) {
    return isShared(parent) ? (parent.mode() & ~Access.SET_UID) | OWNER_ALL : otherwise;
  }

  /**
   * Drops the implicit mark of a directory that a file operation has emptied. Gateways take an
   * empty implicit directory for one that is about to be filled or removed, and list no key for it.
   * One with a grant or a quota stays unlisted, so that a recursive delete does not name it.
   */
  void keepIfEmptied(Inode directory) {
    Keys.Xattr mark = new Keys.Xattr(directory.id(), ObjectRules.IMPLICIT);
    if (inForce()
        && state.xattrs.values.get(mark) != null
        && (state.semantics().keepsUndo()
            ? BoundedWalk.count(state.tree, directory, 0) == 0 // It may hold snapshots.
            : state.tree.isEmpty(directory))
        && new ObjectRules(state).isImplicit(directory)) {
      state.xattrs.drop(mark);
    }
  }

  /** Returns true if the conditions of a removal rule it out. */
  boolean keeps(Rmdir op, Inode directory, Inode parent) {
    if (op.getUnlessBound() && inForce() && new Bindings(state).isBound(directory)) {
      return true;
    }
    ObjectRules objects = new ObjectRules(state);
    return op.getOnlyImplicit()
        && objects.inForce()
        && !objects.isImplicit(directory)
        && !(op.getOrPlain() && inForce() && isPlain(directory, parent));
  }

  /** Returns true if removing a directory loses no setting, whichever client created it. */
  private boolean isPlain(Inode directory, Inode parent) {
    return hasOnly(directory, Set.of(ObjectRules.IMPLICIT))
        && state.quotas.projectAt(directory).isEmpty()
        && state.schedules.of(directory.id()).isEmpty()
        && state.locks.files.get(directory.id()) == null
        && !wasGivenOwnMode(directory, parent)
        && !restricts(directory, parent)
        && !admitsWriters(directory, parent)
        && !keepsOutWriters(directory, parent)
        && !isNeededByClone(directory)
        && !new Bindings(state).isGranted(directory.id());
  }

  /** Returns true if a directory has a folder marker, and no other attribute that a user set. */
  boolean isBareFolder(Inode directory) {
    return inForce()
        && state.xattrs.values.get(new Keys.Xattr(directory.id(), FOLDER)) != null
        && hasOnly(directory, Set.of(ObjectRules.IMPLICIT, FOLDER));
  }

  private boolean hasOnly(Inode directory, Set<String> xattrs) {
    return state.xattrs.of(directory.id()).keySet().stream()
        .allMatch(key -> xattrs.contains(key.name()));
  }

  /**
   * The mark starts with the original mode. After a recursive chmod, a new prefix may get the same.
   */
  private boolean wasGivenOwnMode(Inode directory, Inode parent) {
    ByteString mark = state.xattrs.values.get(new Keys.Xattr(directory.id(), ObjectRules.IMPLICIT));
    return mark != null
        && !mark.toStringUtf8().startsWith(Integer.toOctalString(directory.mode()) + " ")
        && directory.mode() != inheritedMode(parent, DEFAULT_MODE);
  }

  /** Returns true if a directory is read-only, or keeps out a reader that a new prefix lets in. */
  private boolean restricts(Inode directory, Inode parent) {
    int denied = ~directory.mode() & READERS;
    int allowed = directory.gid() == parent.gid() ? inheritedMode(parent, DEFAULT_MODE) : READERS;
    return (denied & allowed) != 0
        || (directory.mode() & OWNER_ALL) != OWNER_ALL
        || !ownerMay(parent, parent.gid(), directory, Access.READ | Access.EXECUTE);
  }

  /** Returns true if a directory is shared in a way that a new prefix would not inherit. */
  private boolean admitsWriters(Inode directory, Inode parent) {
    int added = directory.mode() & ~parent.mode();
    int addedToGroup = directory.gid() == parent.gid() ? added : directory.mode();
    // A umask of 002 goes with a group that has only its user, and the same number.
    boolean groupWrites =
        (addedToGroup & GROUP_WRITE) != 0
            && (parent.mode() & OTHER_WRITE) == 0
            && directory.gid() != directory.uid();
    return (added & (OTHER_WRITE | Access.STICKY)) != 0
        || (addedToGroup & Access.SET_GID) != 0
        || groupWrites
        || !ownerMay(directory, directory.gid(), parent, Access.WRITE);
  }

  /**
   * Returns true, from feature level 13 on, if a new prefix would give a user control that this
   * directory withholds. In a shared parent, the first writer owns a prefix.
   */
  private boolean keepsOutWriters(Inode directory, Inode parent) {
    if (!state.semantics().guardsClosedPrefixes()) {
      return false;
    }
    if (!isShared(parent)) {
      return directory.uid() != parent.uid();
    }
    int withheld = parent.mode() & ~directory.mode();
    return (withheld & (GROUP_WRITE | OTHER_WRITE | Access.STICKY)) != 0
        || (directory.gid() != parent.gid() && (parent.mode() & OTHER_WRITE) == 0);
  }

  /** A promotion also fails without the copy of a directory that has a grant or a quota. */
  private boolean isNeededByClone(Inode directory) {
    long id = directory.id();
    return state.copies.live.containsKey(id)
        || state.copyIndex.clones().stream()
            .anyMatch(
                clone ->
                    clone.getSource() == id
                        || clone.getBindingsList().stream().anyMatch(b -> b.getCopy() == id));
  }

  /**
   * Checks the mode of a target for the owner of another inode.
   *
   * @param assumedGid the owner's group if it has no account
   */
  private boolean ownerMay(Inode owned, int assumedGid, Inode target, int mask) {
    int uid = owned.uid();
    boolean groupMatters = uid != 0 && uid != target.uid() && (target.mode() & GROUP_WRITE) != 0;
    if (groupMatters) {
      for (Account account : state.accounts.all.live.values()) {
        Account.User user = account.getUser();
        if (account.hasUser() && user.getUid() == uid) {
          return new Access.Checked(uid, user.getGid(), state.accounts.groups(user))
              .may(target, mask);
        }
      }
    }
    return new Access.Checked(uid, assumedGid, List.of()).may(target, mask);
  }
}
