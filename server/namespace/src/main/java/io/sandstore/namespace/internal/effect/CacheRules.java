package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Account;
import io.sandstore.wire.Credentials;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the cache mark that governs a file.
 *
 * <p>The nearest mark decides. A pin counts whoever owns it. Any other mark acts with the rights of
 * the owner of the marked inode: it evicts only what that user could remove, and, unless the owner
 * is root, nothing in directories of other users. A mark without those rights defers to the next
 * one above, which then may not expire the file any sooner.
 *
 * <p>Caches lookups, so an instance serves one scan or one command. Not thread-safe.
 */
final class CacheRules {

  private static final int CHANGE = Access.WRITE | Access.EXECUTE;

  private final NamespaceState state;
  private long lastDirectory;
  private CacheMark lastInherited = CacheMark.NONE;
  private @Nullable Map<Integer, List<Account>> usersByUid;

  CacheRules(NamespaceState state) {
    this.state = state;
  }

  CacheMark of(Inode file, long directoryId) {
    Inode directory = state.tree.inode(directoryId);
    Optional<CacheMark> own = state.xattrs.cacheMark(file.id());
    if (own.isPresent() && (!own.get().evictable() || mayRemoveFrom(directory, file.uid()))) {
      return own.get();
    }
    CacheMark inherited = inDirectory(directoryId);
    return own.map(inherited::keepingAsLongAs).orElse(inherited);
  }

  /** Returns the mark that governs a directory's files that have none of their own. */
  CacheMark inDirectory(long directoryId) {
    if (directoryId != lastDirectory) {
      lastDirectory = directoryId;
      lastInherited = inherited(state.tree.inode(directoryId));
    }
    return lastInherited;
  }

  private CacheMark inherited(Inode directory) {
    Optional<CacheMark> nearer = Optional.empty();
    boolean oneOwner = true;
    for (Inode here = directory; ; here = state.tree.inode(here.parent())) {
      oneOwner &= here.uid() == directory.uid();
      Optional<CacheMark> found = state.xattrs.cacheMark(here.id());
      if (found.isPresent()) {
        CacheMark mark = nearer.map(found.get()::keepingAsLongAs).orElse(found.get());
        boolean reaches = oneOwner || here.uid() == 0;
        if (!mark.evictable() || (reaches && mayRemoveFrom(directory, here.uid()))) {
          return mark;
        }
        nearer = Optional.of(mark);
      }
      if (here.id() == Inode.ROOT) {
        return CacheMark.NONE;
      }
    }
  }

  /**
   * Returns the mark by the rule of release 0.2.0, which overlooks pins of other owners and checks
   * no permission. Replicas must apply {@code Evict} by it below feature level 10.
   */
  CacheMark beforeLevel10(Inode file, long directoryId) {
    Optional<CacheMark> mark = state.xattrs.cacheMark(file.id());
    Inode here = state.tree.inode(directoryId);
    int owner = here.uid();
    boolean oneOwner = true;
    while (mark.isEmpty()) {
      oneOwner &= here.uid() == owner;
      mark = oneOwner || here.uid() == 0 ? state.xattrs.cacheMark(here.id()) : Optional.empty();
      if (here.id() == Inode.ROOT) {
        break;
      }
      here = state.tree.inode(here.parent());
    }
    return mark.orElse(CacheMark.NONE);
  }

  /** The user owns the directory or the file, so the sticky bit does not matter. */
  private boolean mayRemoveFrom(Inode directory, int uid) {
    if (uid == 0) {
      return true;
    }
    List<Account> users = usersByUid().getOrDefault(uid, List.of());
    return users.isEmpty()
        ? !isRevoked(uid) && modesAllowRemoval(directory, uid)
        : users.stream().allMatch(user -> accountAllowsRemoval(directory, user));
  }

  private boolean isRevoked(int uid) {
    return state.semantics().remembersRevokedUsers() && state.accounts.wasGivenOut(uid);
  }

  private Map<Integer, List<Account>> usersByUid() {
    if (usersByUid == null) {
      usersByUid =
          state.accounts.all.live.values().stream()
              .filter(Account::hasUser)
              .collect(Collectors.groupingBy(account -> account.getUser().getUid()));
    }
    return usersByUid;
  }

  private boolean accountAllowsRemoval(Inode directory, Account user) {
    try {
      Access access =
          Confined.of(
              state, Credentials.newBuilder().setUser(user.getName()).setItself(true).build());
      access.requireWayTo(directory);
      return access.may(directory, CHANGE);
    } catch (Refused refused) {
      return false;
    }
  }

  /**
   * The groups of a user without an account are unknown. The directory must be writable whether or
   * not the user is in its group. The directories above it need only be searchable in one of the
   * two cases, since the user has reached the marked inode.
   */
  private boolean modesAllowRemoval(Inode directory, int uid) {
    if (!member(uid, directory).may(directory, CHANGE)
        || !nonMember(uid, directory).may(directory, CHANGE)) {
      return false;
    }
    Inode here = directory;
    while (here.id() != Inode.ROOT) {
      here = state.tree.inode(here.parent());
      if (!member(uid, here).may(here, Access.EXECUTE)
          && !nonMember(uid, here).may(here, Access.EXECUTE)) {
        return false;
      }
    }
    return true;
  }

  private static Access member(int uid, Inode inode) {
    return new Access.Checked(uid, inode.gid(), List.of());
  }

  private static Access nonMember(int uid, Inode inode) {
    return new Access.Checked(uid, ~inode.gid(), List.of());
  }
}
