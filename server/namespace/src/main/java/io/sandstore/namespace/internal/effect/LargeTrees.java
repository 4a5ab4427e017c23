package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Inspects the trees that one command removes without a walk over all of their entries. */
final class LargeTrees {
  /** A permission check only reads, so it may visit this multiple of {@link Tree#walkLimit}. */
  private static final int CHECKED_MULTIPLE = 5;

  private final NamespaceState state;
  private final Tree tree;
  private int checked;

  /** The directories with records, and their ancestors, by parent. */
  private @Nullable Map<Long, List<Inode>> children;

  private final Set<Long> withRecords = new TreeSet<>();

  LargeTrees(NamespaceState state) {
    this.state = state;
    this.tree = state.tree;
  }

  /**
   * Checks that the caller may remove every entry below a directory. That depends only on the
   * directories, unless one is sticky, so each listing stops at the last subdirectory.
   *
   * @param exemptsOwner ignore the mode of a directory that the caller owns
   * @throws Refused EACCES or EPERM; E2BIG if the check takes too many entries
   */
  void requireRemovable(BoundedWalk.Entry top, Access caller, boolean exemptsOwner) {
    ArrayDeque<BoundedWalk.Entry> pending = new ArrayDeque<>(List.of(top));
    while (!caller.isRoot() && !pending.isEmpty()) {
      BoundedWalk.Entry next = pending.removeLast();
      Inode directory = next.inode();
      if (exemptsOwner) {
        BoundedWalk.requireRead(caller, directory, next.name());
      } else {
        caller.require(directory, Access.READ, next.name());
      }
      boolean restricted =
          !caller.owns(directory)
              || !(exemptsOwner || caller.may(directory, Access.WRITE | Access.EXECUTE));
      int subdirectories = directory.links() - 2;
      if (!restricted && subdirectories == 0) {
        continue;
      }
      boolean checksAll = restricted && (directory.mode() & Access.STICKY) != 0;
      for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(directory.id()).entrySet()) {
        Inode inode = tree.inode(entry.getValue());
        if (inode.isHiddenIn(directory)) {
          continue;
        }
        if (++checked > CHECKED_MULTIPLE * tree.walkLimit) {
          throw new Refused(
              Errno.E2BIG,
              Reason.REMOVAL_CHECK_TOO_LARGE,
              top.name(),
              CHECKED_MULTIPLE * tree.walkLimit);
        }
        if (restricted) {
          caller.requireRemove(directory, inode, entry.getKey().name());
        }
        if (inode.isDirectory()) {
          subdirectories--;
          pending.add(new BoundedWalk.Entry(entry.getKey(), inode));
        }
        if (subdirectories == 0 && !checksAll) {
          break;
        }
      }
    }
  }

  /**
   * Returns the top, and the directories below it that have a snapshot, a grant or a quota. Their
   * names are unknown, so errors show the inode number.
   */
  List<BoundedWalk.Entry> directoriesWithRecords(BoundedWalk.Entry top) {
    if (children == null) {
      children = index();
    }
    List<BoundedWalk.Entry> found = new ArrayList<>(List.of(top));
    ArrayDeque<Inode> pending = new ArrayDeque<>(List.of(top.inode()));
    while (!pending.isEmpty()) {
      for (Inode child : children.getOrDefault(pending.removeLast().id(), List.of())) {
        pending.add(child);
        if (withRecords.contains(child.id())) {
          String name = top.name() + "/.../<inode " + child.id() + ">";
          found.add(new BoundedWalk.Entry(new Keys.Dentry(child.parent(), name), child));
        }
      }
    }
    return found;
  }

  private Map<Long, List<Inode>> index() {
    withRecords.addAll(state.copyIndex.snapshotHolders());
    state.quotas.records.live.values().forEach(quota -> withRecords.add(quota.getDirectory()));
    for (Account account : state.accounts.all.live.values()) {
      account.getUser().getTreesList().forEach(grant -> withRecords.add(grant.getDirectory()));
    }

    Map<Long, List<Inode>> byParent = new HashMap<>();
    Set<Long> seen = new TreeSet<>(Set.of(Inode.ROOT));
    for (long id : withRecords) {
      Inode at = tree.inodes.get(id);
      while (at != null && at.isDirectory() && !at.has(Inode.READ_ONLY) && seen.add(at.id())) {
        byParent.computeIfAbsent(at.parent(), _ -> new ArrayList<>()).add(at);
        at = tree.inodes.get(at.parent());
      }
    }
    return byParent;
  }
}
