package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.UnnamedTree;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Deletes files and tree copies that have no directory entry and are no longer in use. */
public final class OrphanReaper {

  private static final int WORK_MAX = 4096;
  private static final int SMALL_WORK_MAX = 1024;

  private final NamespaceState state;
  private final Tree tree;
  private final Names names;
  private final TreeReaper trees;

  public OrphanReaper(NamespaceState state, Names names) {
    this.state = state;
    this.tree = state.tree;
    this.names = names;
    this.trees = new TreeReaper(state);
  }

  /** Returns true if a file was deleted, and goes away unless a client reports it open. */
  public boolean needsRetaining(long id) {
    return state.isKeptOrphan(id) || deletedTreeOf(id).isPresent();
  }

  private Optional<UnnamedTree> deletedTreeOf(long id) {
    Inode file = tree.unnamed.records.live.isEmpty() ? null : tree.inodes.get(id);
    return Optional.ofNullable(file).flatMap(trees::holding);
  }

  /** Postpones the deletion of open files, which count toward quotas until they are closed. */
  public void retain(RetainOrphans op) {
    boolean quotas = state.semantics().chargesOpenOrphans();
    for (long id : op.getInodesList()) {
      deletedTreeOf(id)
          .filter(_ -> !op.getClosed() && mayRetain(tree.inode(id)))
          .ifPresent(trees::retain);
      if (!state.isKeptOrphan(id) || (quotas && !mayRetain(tree.inode(id)))) {
        continue;
      }
      if (new PartialUploads(state).retain(id)) {
        continue;
      }
      if (quotas) {
        tree.inodes.put(id, tree.inode(id).with(Inode.DELETED, op.getClosed()));
      }
      if (!quotas || !op.getClosed()) {
        state.orphans.put(id, state.time.ageMs());
      }
    }
  }

  private boolean mayRetain(Inode inode) {
    boolean isCopy = inode.isDirectory() && state.semantics().retainsReadOnlyCopies();
    return (isCopy || !inode.has(Inode.READ_ONLY))
        && (!(state.caller instanceof Confined user) || user.mayHaveOpen(inode));
  }

  /** Returns the most work of a command, counted in orphans, extents, names and attributes. */
  public static int workMax(ReapOrphans op) {
    return op.getSmallStep() ? SMALL_WORK_MAX : WORK_MAX;
  }

  /**
   * Deletes orphans last used before the given cluster age. A large one takes several calls.
   * Deleted trees get the work that remains, so the orphans that they add do not pile up.
   *
   * @return the number of orphans that were deleted completely
   */
  public long reap(ReapOrphans op) {
    long unusedSinceMs = op.getUnusedSinceMs();
    int budget = workMax(op);
    List<Long> due =
        state.orphans.live.entrySet().stream()
            .filter(entry -> entry.getValue() < unusedSinceMs)
            .filter(entry -> tree.unnamed.records.get(entry.getKey()) == null)
            .limit(budget)
            .map(Map.Entry::getKey)
            .toList();
    long reaped = 0;
    for (long inode : due) {
      Inode found = tree.inodes.get(inode);
      int attributes = attributeWork(inode);
      if (found != null && found.isDirectory()) {
        budget -= removeEntries(found, budget) + 1;
      } else {
        if (state.semantics().isPosix()) {
          state.remove(inode); // First, so that a partly deleted file cannot be reopened.
        }
        budget -= state.extents.removeSome(inode, budget) + 1;
      }
      if (budget <= 0) {
        break;
      }
      tree.directories -= found != null && found.isDirectory() ? 1 : 0;
      state.orphans.remove(inode);
      state.remove(inode);
      reaped++;
      budget -= attributes;
      if (budget <= 0) {
        break;
      }
    }
    reaped += trees.reap(names, unusedSinceMs, budget);
    new PartialUploads(state).releaseWithoutDirectory(workMax(op));
    return reaped;
  }

  private int attributeWork(long inode) {
    return state.semantics().countsReapedXattrs() ? state.xattrs.of(inode).size() : 0;
  }

  /**
   * Removes up to {@code atMost} entries from an orphaned directory. The directory becomes
   * inaccessible first, so that a partial copy cannot pass for a complete one. Its subdirectories
   * become orphans.
   *
   * @return the number of entries removed
   */
  private int removeEntries(Inode directory, int atMost) {
    long nowMs = state.time.dateMs();
    tree.inodes.put(directory.id(), directory.withLinks(0, nowMs));
    var entries = Table.head(tree.entries(directory.id()), atMost);
    for (Map.Entry<Keys.Dentry, Long> next : entries) {
      tree.dentries.remove(next.getKey());
      Inode inode = tree.inode(next.getValue());
      if (inode.isDirectory()) {
        tree.inodes.put(inode.id(), inode.movedTo(Inode.ROOT, nowMs));
        state.orphans.put(inode.id(), 0L);
      } else {
        names.drop(inode, 0);
      }
    }
    return entries.size();
  }
}
