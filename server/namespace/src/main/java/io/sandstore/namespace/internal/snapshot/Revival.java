package io.sandstore.namespace.internal.snapshot;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.effect.Bindings;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.state.DeletedInodes;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Selects the deleted inodes that a restore brings back under their own numbers, so that they share
 * their rows with the snapshot again (decision 106). An instance serves one command.
 */
final class Revival {
  private record Revived(long source, Keys.Dentry name, boolean unchanged) {}

  private final NamespaceState state;
  private final Tree tree;
  private final CopyRules rules;
  private final RestoreSnapshot op;
  private final Inode top;
  private final Bindings bindings;
  private final Map<Long, Revived> revived = new LinkedHashMap<>();

  /** The directories whose grants the snapshot has recorded. */
  private final Set<Long> bound = new HashSet<>();

  /** A clone loses its base with its source, so that source must not reappear. */
  private final Set<Long> cloned = new HashSet<>();

  /** Existing directories that record the arrival of their files. See {@link Arrivals}. */
  private final Set<Long> refilled = new TreeSet<>();

  /** The sources of clones, without those of snapshots. */
  private final Set<Long> promotionTargets = new HashSet<>();

  /** Caches the results of {@link #needsNewCtimes}. */
  private final Map<Long, Boolean> newCtimes = new HashMap<>();

  /** Directories whose quota still counts deleted files. A revived one would seem to have it. */
  private final Set<Long> limited = new HashSet<>();

  private boolean postponed;

  /** The files that are copied although they could be revived once they are reaped. */
  private int orphans;

  Revival(NamespaceState state, CopyRules rules, RestoreSnapshot op, TreeRecord snapshot) {
    this.state = state;
    this.tree = state.tree;
    this.rules = rules;
    this.op = op;
    this.top = tree.inode(snapshot.getSource());
    this.bindings = new Bindings(state);
    snapshot.getBindingsList().forEach(binding -> bound.add(binding.getSource()));
    cloned.addAll(state.copyIndex.snapshotHolders());
    for (TreeRecord clone : state.copyIndex.clones()) {
      cloned.add(clone.getSource());
      promotionTargets.add(clone.getSource());
    }
    if (state.semantics().copiesOrphans()) {
      state.quotas.records.live.values().forEach(quota -> limited.add(quota.getDirectory()));
    }
    for (var unnamed : tree.unnamed.records.live.values()) {
      cloned.add(unnamed.getClone().getRecord().getSource());
      cloned.add(unnamed.getClone().getParent());
      promotionTargets.add(unnamed.getClone().getRecord().getSource());
    }
  }

  boolean includes(long inode) {
    return revived.containsKey(inode);
  }

  /** Returns true if the plan needs inodes that the reaper has yet to take from a deleted tree. */
  boolean isPostponed() {
    return postponed;
  }

  /** Returns the inode to store for an entry: its revived original, or else the planned copy. */
  Inode plan(BoundedWalk.Entry wanted, Inode copy) {
    Inode source = wanted.inode();
    long id = state.history.original(source.id());
    // A device has no room for the count of revivals.
    if (includes(id) || source.isDevice() || !isFaithful(source, copy)) {
      return copy;
    }
    if (!(source.isDirectory() ? canReviveDirectory(id) : canReviveFile(source, id))) {
      postponed |=
          op.getAwaitDeletion()
              && source.isDirectory()
              && tree.unnamed.deletedAround(id).isPresent();
      return copy;
    }
    long parent = copy.parent();
    // The file keeps its ctime, and so needs no saved inode, if its directory records the arrival.
    boolean unchanged =
        !source.isDirectory()
            && source.links() == 1
            && state.history.original(wanted.key().parent()) == parent
            && (includes(parent) || !op.getAfter().isEmpty())
            && !hasLifetime(source.id())
            && !needsNewCtimes(wanted.key().parent())
            && !needsNewCtimes(parent);
    revived.put(id, new Revived(source.id(), new Keys.Dentry(parent, wanted.name()), unchanged));
    if (unchanged && !includes(parent)) {
      refilled.add(parent);
    }
    return (unchanged ? source.tagged(Inode.CLONED, copy.project()) : copy)
        .copied(id, copy.links(), parent)
        .revivedAfter(state.deleted.revivals(id));
  }

  /**
   * Returns true at or below a cache with a lifetime or the source of a clone, because expiry and
   * promotion read each file's ctime. The directory is live, revived or in the snapshot.
   */
  private boolean needsNewCtimes(long directory) {
    List<Long> visited = new ArrayList<>();
    long at = directory;
    while (at != 0 && !newCtimes.containsKey(at)) {
      if (hasLifetime(at) || promotionTargets.contains(at)) {
        newCtimes.put(at, true);
      } else {
        visited.add(at);
        at = parentOf(at);
      }
    }
    boolean needed = newCtimes.getOrDefault(at, false);
    visited.forEach(each -> newCtimes.put(each, needed));
    return needed;
  }

  /** Returns 0 for the root, and for a copy that is only planned. */
  private long parentOf(long directory) {
    Revived planned = revived.get(directory);
    if (planned != null) {
      return planned.name.parent();
    }
    Inode stored = directory == Inode.ROOT ? null : tree.inodes.get(directory);
    return stored == null ? 0 : stored.parent();
  }

  private boolean hasLifetime(long inode) {
    ByteString mark = state.xattrs.values.get(new Keys.Xattr(inode, Keys.CACHE_MARK));
    return mark != null && CacheMark.of(mark).ttlMs() > 0;
  }

  private boolean isFaithful(Inode source, Inode copy) {
    return copy.uid() == source.uid()
        && copy.gid() == source.gid()
        && copy.mode() == source.mode()
        && (rules.preserves()
            || state.xattrs.of(source.id()).entrySet().stream()
                .allMatch(each -> mayReturn(source, each.getKey().name(), each.getValue())));
  }

  /**
   * A bucket setting acts with the rights of its author, whose uid follows the format version. The
   * owner gets only those back that it could write again.
   */
  private boolean mayReturn(Inode owned, String xattr, ByteString value) {
    if (rules.copies(xattr, value)) {
      return true;
    }
    String header = "1 " + Integer.toUnsignedString(owned.uid()) + " ";
    return owned.isDirectory()
        && owned.uid() != 0
        && xattr.startsWith("trusted.s3.")
        && value.startsWith(ByteString.copyFromUtf8(header));
  }

  private boolean canReviveDirectory(long id) {
    return tree.inodes.get(id) == null
        && !cloned.contains(id)
        && !limited.contains(id)
        && state.quotas.records.get(-id) == null // It held the parts of an upload.
        && (bound.contains(id) || !bindings.isGranted(id));
  }

  private boolean canReviveFile(Inode source, long id) {
    Inode live = tree.inodes.get(id);
    if (state.orphans.get(id) == null) {
      return live == null && state.deleted.isFinal(source.id());
    }
    if (state.semantics().copiesOrphans()) {
      // Clients report their open files only periodically, and a descriptor would write to it.
      orphans += live != null && live.has(Inode.DELETED) ? 1 : 0;
      postponed |= op.getAwaitDeletion() && op.hasAfter() && orphans > tree.walkLimit / 10;
      return false;
    }
    return live != null
        && live.has(Inode.DELETED)
        && state.deleted.isLastSaved(source.id())
        && isIntact(source, live);
  }

  private boolean isIntact(Inode source, Inode live) {
    return DeletedInodes.haveSameVersion(source, live)
        && CopyRules.PRESERVE.haveSameAttributes(state.xattrs, source, live)
        && state.extents.areEqual(source.id(), live.id());
  }

  /** Returns the live file to which an undelete can add a lost hard link in a directory. */
  @Nullable Inode linkTarget(Inode source, Inode directory) {
    Inode live = op.hasUndelete() ? tree.inodes.get(state.history.original(source.id())) : null;
    if (live == null || live.links() == 0 || live.links() >= source.links()) {
      return null;
    }
    List<Long> before = state.linked.allDirectories(source);
    for (long id : state.linked.directories(live)) {
      Inode holder = tree.inodes.get(id);
      if (holder == null
          || !before.contains(state.history.inSnapshot(source.id(), id))
          || state.isInUnnamedTree(id)
          || !tree.isAbove(top, holder)) {
        return null;
      }
    }
    boolean allowed = state.caller.owns(live) && live.project() == directory.project();
    return allowed && isIntact(source, live) ? live : null;
  }

  /** Must follow all other changes of the plan. */
  void apply() {
    revived.values().forEach(each -> state.deleted.share(each.source, each.name, each.unchanged));
    refilled.forEach(id -> tree.inodes.put(id, Arrivals.record(state, tree.inode(id))));
  }
}
