package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Change;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Plans and applies the removal of files and trees. Open files survive as after an unlink.
 *
 * <p>From feature level 11, a tree that is too large for one command only loses its name, and the
 * {@link TreeReaper} empties it later.
 */
public final class TreeDeletion {
  /** An entry that a snapshot keeps takes this much more heap to remove. */
  private static final int SAVED_WEIGHT = 4;

  private final NamespaceState state;
  private final Access caller;
  private final Tree tree;
  private final Names names;
  private final QuotaDemand demand;
  private final boolean detaches;
  private final BoundedWalk walk;
  private final LargeTrees large;
  private final SnapshotDirectories snapshots;
  private final SnapshotRelocation relocation;
  private final boolean withSnapshots;
  private boolean purges;

  private final List<BoundedWalk.Entry> tops = new ArrayList<>();
  private final List<BoundedWalk.Entry> descendants = new ArrayList<>();
  private final List<TreeRecord> deletedSnapshots = new ArrayList<>();
  private final List<BoundedWalk.Entry> detached = new ArrayList<>();
  private final List<BoundedWalk.Entry> directoriesOfDetached = new ArrayList<>();
  private final Set<Long> parents = new TreeSet<>();
  private final Set<Long> credited = new HashSet<>();

  public final SavedWeights saving;
  private long savedBytes;

  /** How many more descendants the command may remove itself. */
  private int budget;

  /** Files with hard links, without the names planned so far. */
  private final Map<Long, Inode> linked = new HashMap<>();

  /**
   * Starts an empty plan.
   *
   * @param walk bounds the size of the trees below feature level 11
   * @param withSnapshots accept the snapshots of removed directories, instead of rejecting them
   */
  public TreeDeletion(
      NamespaceState state,
      Names names,
      QuotaDemand demand,
      BoundedWalk walk,
      boolean withSnapshots) {
    this(state, state.caller, names, demand, walk, withSnapshots);
  }

  private TreeDeletion(
      NamespaceState state,
      Access caller,
      Names names,
      QuotaDemand demand,
      BoundedWalk walk,
      boolean withSnapshots) {
    this.caller = caller;
    this.state = state;
    this.tree = state.tree;
    this.names = names;
    this.demand = demand;
    this.detaches = state.semantics().handlesLargeTrees();
    this.walk = detaches ? new BoundedWalk(tree, caller) : walk;
    this.large = new LargeTrees(state);
    this.saving = new SavedWeights(state);
    this.budget = tree.walkLimit;
    this.snapshots = new SnapshotDirectories(state);
    this.relocation = new SnapshotRelocation(state);
    this.withSnapshots = withSnapshots;
  }

  /** Makes the plan delete the automatic snapshots that the caller may delete. */
  public TreeDeletion purging(boolean purge) {
    purges = purge;
    return this;
  }

  /** Returns true if snapshots of removed directories move into a directory. */
  public boolean relocatesInto(long directory) {
    return relocation.fills(directory);
  }

  /** Starts a plan for a tree whose permissions and snapshots have been checked. */
  static TreeDeletion unchecked(NamespaceState state, Names names) {
    BoundedWalk walk = new BoundedWalk(state.tree, Access.unchecked());
    return new TreeDeletion(
        state, Access.unchecked(), names, new QuotaDemand(state.quotas), walk, true);
  }

  /** Returns true if the plan leaves a tree to the {@link TreeReaper}. */
  boolean isDeferred() {
    return !detached.isEmpty();
  }

  public void add(Inode directory, BoundedWalk.Entry top) {
    parents.add(directory.id());
    boolean isDirectory = top.inode().isDirectory();
    saving.ignoreSnapshotsOf(top.inode().id(), state.caller, purges);
    if (isDirectory && detaches && !takeFromBudget(top.inode())) {
      countSaved(top);
      requireRemove(directory, top);
      large.requireRemovable(top, caller, true);
      credit(top.inode());
      detached.add(top);
      for (BoundedWalk.Entry inside : large.directoriesWithRecords(top)) {
        planSnapshots(top, inside);
        directoriesOfDetached.add(inside);
      }
      return;
    }
    tops.add(checked(top, directory, top));
    if (isDirectory) {
      walk.forEach(top.inode(), (parent, entry) -> descendants.add(checked(top, parent, entry)));
    }
  }

  /** Makes the S3 prefixes that the applied plan has left empty visible as keys. */
  public void keepEmptiedPrefixes() {
    for (long id : parents) {
      Inode directory = tree.inodes.get(id);
      if (directory != null) {
        new PrefixRules(state).keepIfEmptied(directory);
      }
    }
  }

  /** A tree that does not fit halves the budget, which bounds the work of counting many. */
  private boolean takeFromBudget(Inode top) {
    if (BoundedWalk.isReapedClone(state, top)) {
      return false;
    }
    int weight = saving.isSaved(top.id()) ? SAVED_WEIGHT : 1;
    int entries = weight * BoundedWalk.count(tree, top, budget / weight);
    boolean fits = entries <= budget;
    budget = fits ? budget - entries : budget / 2;
    return fits;
  }

  private void requireRemove(Inode directory, BoundedWalk.Entry entry) {
    if (!caller.owns(directory)) {
      caller.requireRemove(directory, entry.inode(), entry.name());
    }
  }

  /**
   * The size of a large tree is unknown, so it gets credit for the most that it can free: all that
   * its quota has counted. The limit on the space of deleted files still applies.
   */
  private void credit(Inode top) {
    long quota = top.project() != 0 ? top.project() : QuotaTable.idOfUser(top.uid());
    if (credited.add(quota)) {
      Usage used = state.quotas.usage(quota);
      demand.add(top, new Usage(Usage.saturate(used.bytes()), used.files(), 0, 0).negated());
    }
  }

  private BoundedWalk.Entry checked(
      BoundedWalk.Entry top, Inode directory, BoundedWalk.Entry entry) {
    Inode inode = linked.getOrDefault(entry.inode().id(), entry.inode());
    requireRemove(directory, entry);
    demand.unlink(inode);
    countSaved(entry);
    if (inode.isDirectory()) {
      planSnapshots(top, entry);
    } else if (inode.links() > 1) {
      linked.put(inode.id(), inode.withLinks(inode.links() - 1, inode.ctimeMs()));
    }
    return entry;
  }

  private void countSaved(BoundedWalk.Entry entry) {
    savedBytes +=
        saving.ofEntry(entry.key().parent(), entry.name()) + saving.ofInode(entry.inode().id());
  }

  /** Returns the heap for the rows that snapshots will keep. */
  public long savedBytes() {
    return savedBytes;
  }

  private void planSnapshots(BoundedWalk.Entry top, BoundedWalk.Entry directory) {
    for (TreeRecord snapshot : snapshots.of(directory.inode(), "").toList()) {
      if (snapshots.outlivesDirectory(snapshot, state.caller, purges)) {
        relocation.add(top.key(), snapshot);
      } else if (state.semantics().keepsUndo() && !SnapshotPurposes.isDisposable(snapshot)) {
        throw SnapshotDirectories.inTheWay(directory.name()); // A copy from feature level 10.
      } else {
        deletedSnapshots.add(snapshot);
      }
      if (snapshots.givesWay(snapshot)) {
        continue;
      }
      boolean overrules = caller.isRoot() && snapshot.getCreator() != 0;
      if (!withSnapshots && !overrules && snapshot.getPurpose() != SnapshotPurpose.BACKUP_BASE) {
        throw SnapshotDirectories.inTheWay(directory.name());
      }
      snapshots.requireDelete(caller, directory.inode(), snapshot);
    }
  }

  /**
   * Returns the directories that will be removed. Of a large tree these are only the top and those
   * with a snapshot, a grant or a quota.
   */
  public List<BoundedWalk.Entry> directories() {
    return Stream.of(tops, descendants, directoriesOfDetached)
        .flatMap(List::stream)
        .filter(entry -> entry.inode().isDirectory())
        .toList();
  }

  /** Watchers see only the top of each tree go, as in a rename. */
  public void apply() {
    deletedSnapshots.forEach(snapshots::delete);
    relocation.apply();
    directories().forEach(entry -> state.forgetCopy(entry.inode().id()));
    long ageMs = state.time.ageMs();
    descendants.reversed().forEach(entry -> names.removeInTree(entry, ageMs));
    for (BoundedWalk.Entry top : tops) {
      names.removeInTree(top, ageMs);
      report(top);
    }
    for (BoundedWalk.Entry top : detached) {
      detach(top);
      report(top);
    }
    if (isDeferred() && state.semantics().endsSchedulesOfDetachedTrees()) {
      state.schedules.records.live.values().stream()
          .filter(schedule -> state.isInUnnamedTree(schedule.getDirectory()))
          .toList()
          .forEach(state.schedules::remove);
    }
  }

  private void detach(BoundedWalk.Entry top) {
    long id = top.inode().id();
    long nowMs = state.time.dateMs();
    tree.dentries.remove(top.key());
    tree.inodes.put(id, tree.inode(id).movedTo(Inode.ROOT, nowMs).withLinks(0, nowMs));

    TreeReaper.schedule(state, id, state.time.ageMs());
  }

  private void report(BoundedWalk.Entry top) {
    tree.touch(top.key().parent(), top.inode().isDirectory() ? -1 : 0, state.time.dateMs());
    state.changes.removed(top.key(), top.inode(), Change.Scope.TREE);
  }
}
