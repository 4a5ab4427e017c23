package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.CloneProgress;
import io.sandstore.wire.UnnamedTree;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Empties deleted trees of any size for the {@link OrphanReaper}, depth first and in bounded steps.
 * Their files become orphans, and stop counting toward quotas.
 *
 * <p>Any file may be open, so it must outlast the grace period from the deletion of its tree.
 * Within that period, the work pauses when there are {@link Tree#walkLimit} orphans.
 */
public final class TreeReaper {
  /**
   * The next entries to remove, each directory after its contents.
   *
   * @param directory where the following page starts; 0 if there is none
   */
  private record Page(List<BoundedWalk.Entry> entries, long directory, int work) {}

  private final NamespaceState state;
  private final Tree tree;

  public TreeReaper(NamespaceState state) {
    this.state = state;
    this.tree = state.tree;
  }

  /**
   * Starts the deletion of a tree whose top directory has no name and 0 links.
   *
   * @param usedMs the cluster age at which its files could last be opened, or 0
   */
  static void schedule(NamespaceState state, long root, long usedMs) {
    state.tree.unnamed.records.put(
        root,
        UnnamedTree.newBuilder().setRoot(root).setDirectory(root).setUsedAgeMs(usedMs).build());
    state.orphans.put(root, 0L);
  }

  /** Starts the deletion of a partial clone. */
  public static void abandon(NamespaceState state, UnnamedTree clone) {
    CloneProgress progress = clone.getClone();
    if (progress.getSnapshot() != 0) {
      state.history.deleteHidden(progress.getSnapshot());
      state.history.deleteHidden(progress.getRecord().getBase());
    }
    schedule(state, clone.getRoot(), 0);
  }

  /** Returns the deleted tree in which a file still has a name. */
  Optional<UnnamedTree> holding(Inode file) {
    if (!file.isRegular() || file.links() == 0) {
      return Optional.empty();
    }
    return state.linked.directories(file).stream()
        .flatMap(directory -> tree.unnamed.deletedAround(directory).stream())
        .filter(deleted -> deleted.getUsedAgeMs() != 0)
        .findFirst();
  }

  /** Restarts the grace period of a tree's files, because one of them is open. */
  void retain(UnnamedTree deleted) {
    tree.unnamed.records.put(
        deleted.getRoot(), deleted.toBuilder().setUsedAgeMs(state.time.ageMs()).build());
  }

  /** Returns a number that changes when the deletion of any tree advances. */
  public long position() {
    long position = 0;
    for (UnnamedTree deleted : tree.unnamed.records.live.values()) {
      if (!deleted.hasClone()) {
        var next = tree.entryAfter(Keys.Dentry.start(deleted.getDirectory()));
        position += next == null ? deleted.getDirectory() : next.getValue();
      }
    }
    return position;
  }

  /** Returns the trees that were last worked on before a cluster age. */
  public List<UnnamedTree> due(long unusedSinceMs) {
    return tree.unnamed.records.live.values().stream()
        .filter(each -> Objects.requireNonNull(state.orphans.get(each.getRoot())) < unusedSinceMs)
        .limit(state.semantics().reapedMax())
        .toList();
  }

  /** Returns the files whose link count the next step may lower while they keep a name. */
  public List<Long> linkedFiles(List<UnnamedTree> due) {
    List<Long> files = new ArrayList<>();
    int budget = state.semantics().reapedMax();
    for (UnnamedTree deleted : due) {
      if (budget > 0 && deleted.getUsedAgeMs() != 0) {
        Page page = page(deleted, budget);
        budget -= page.work;
        page.entries.stream()
            .map(BoundedWalk.Entry::inode)
            .filter(inode -> !inode.isDirectory() && inode.links() > 1)
            .forEach(inode -> files.add(inode.id()));
      }
    }
    return files;
  }

  /** Returns the heap that the next step takes for rows that snapshots keep. */
  public long savedBytes(long unusedSinceMs) {
    SavedWeights saving = new SavedWeights(state);
    long bytes = 0;
    int budget = state.semantics().reapedMax();
    for (UnnamedTree deleted : due(unusedSinceMs)) {
      if (budget > 0) {
        Page page = page(deleted, budget);
        budget -= page.work;
        bytes += saving.ofInode(deleted.getRoot());
        for (BoundedWalk.Entry entry : page.entries) {
          bytes +=
              saving.ofEntry(entry.key().parent(), entry.name())
                  + saving.ofInode(entry.inode().id());
        }
      }
    }
    return bytes;
  }

  /** Does up to {@code work} units of work, and returns the number of trees that are gone. */
  long reap(Names names, long unusedSinceMs, int work) {
    int budget = Math.min(work, state.semantics().reapedMax());
    long reaped = 0;
    for (UnnamedTree deleted : due(unusedSinceMs)) {
      long root = deleted.getRoot();
      if (deleted.hasClone()) {
        abandon(state, deleted);
        continue;
      }
      budget -= tree.unnamed.forgetCopiedFiles(root, budget);
      if (budget <= 0) {
        break;
      }
      Page page = page(deleted, budget);
      budget -= page.work;
      for (BoundedWalk.Entry entry : page.entries) {
        long usedMs = usedMs(deleted, entry.inode());
        if (entry.inode().isRegular()
            && usedMs >= unusedSinceMs
            && state.orphans.size() >= tree.walkLimit) {
          continueAt(deleted, entry.key().parent());
          state.orphans.put(root, usedMs);
          return reaped;
        }
        names.removeInTree(entry, usedMs);
      }
      if (page.directory != 0) {
        continueAt(deleted, page.directory);
        break;
      }
      state.remove(root);
      tree.directories--;
      state.orphans.remove(root);
      tree.unnamed.records.remove(root);
      reaped++;
    }
    return reaped;
  }

  private void continueAt(UnnamedTree deleted, long directory) {
    tree.unnamed.records.put(
        deleted.getRoot(), deleted.toBuilder().setDirectory(directory).build());
  }

  /** A file could be opened through another name until that was removed, which set its ctime. */
  private long usedMs(UnnamedTree deleted, Inode file) {
    long changedMs = state.time.ageMs() - Math.max(0, state.time.dateMs() - file.ctimeMs());
    return deleted.getUsedAgeMs() == 0 ? 0 : Math.max(deleted.getUsedAgeMs(), changedMs);
  }

  private Page page(UnnamedTree deleted, int budget) {
    List<BoundedWalk.Entry> entries = new ArrayList<>();
    ArrayDeque<Keys.Dentry> entered = new ArrayDeque<>();
    Keys.Dentry after = Keys.Dentry.start(deleted.getDirectory());
    Map<Long, Iterator<Map.Entry<Keys.Dentry, Long>>> listings = new HashMap<>();
    int work = 0;
    while (work < budget) {
      Keys.Dentry from = after;
      var rest =
          listings.computeIfAbsent(
              from.parent(), _ -> tree.entriesAfter(from).entrySet().iterator());
      var next = rest.hasNext() ? rest.next() : null;
      Inode inode = tree.inode(next == null ? after.parent() : next.getValue());
      work++;
      if (next != null && inode.isDirectory()) {
        entered.addLast(next.getKey());
        after = Keys.Dentry.start(inode.id());
        continue;
      }
      work += inode.isRegular() ? 0 : state.xattrs.of(inode.id()).size();
      if (inode.id() == deleted.getRoot()) {
        return new Page(entries, 0, work);
      }
      if (next != null) {
        after = next.getKey();
      } else {
        after = entered.isEmpty() ? firstName(inode.parent()) : entered.removeLast();
      }
      entries.add(new BoundedWalk.Entry(after, inode));
    }
    return new Page(entries, after.parent(), work);
  }

  /** The directory in which a step starts, and each one above it, is the first in its parent. */
  private Keys.Dentry firstName(long directory) {
    return Objects.requireNonNull(tree.entryAfter(Keys.Dentry.start(directory))).getKey();
  }
}
