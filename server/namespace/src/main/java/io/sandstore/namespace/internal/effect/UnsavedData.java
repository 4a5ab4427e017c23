package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.DeletedInodes;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the contents and extended attributes that an undo snapshot lacks, so that the later steps
 * of a command do not destroy them (decision 124). An instance serves one command.
 *
 * <p>Names, link counts and times are not compared, because the earlier steps change them.
 */
public final class UnsavedData {
  private final NamespaceState state;
  private final Tree tree;
  private final long root;
  private long compared;

  /**
   * @param root the top directory of the snapshot. If there is none, all data is unsaved
   */
  public UnsavedData(NamespaceState state, long root) {
    this.state = state;
    this.tree = state.tree;
    this.root = root;
  }

  /** Tests a live inode, without the entries of a directory. */
  public boolean isIn(Inode live) {
    Inode saved = savedVersion(live);
    if (saved == null) {
      return !live.isDirectory() || !xattrs(live).isEmpty();
    }
    return !(live.isDirectory() || DeletedInodes.haveSameVersion(saved, live))
        || !xattrs(saved).entrySet().containsAll(xattrs(live).entrySet());
  }

  /**
   * Tests a live file or tree, and reads only the directories in which something has changed. A new
   * directory counts as unsaved, and so does a tree with too many changed entries to compare.
   */
  public boolean isAtOrBelow(Inode top) {
    long comparedMax = compared + 5L * Math.max(tree.walkLimit, 1000);
    ArrayDeque<Long> pending = new ArrayDeque<>(List.of(top.id()));
    while (!pending.isEmpty()) {
      Inode live = tree.inode(pending.removeLast());
      Inode saved = savedVersion(live);
      if (saved == null || isIn(live)) {
        return true;
      }
      if (!live.isDirectory() || state.history.areSame(saved.id(), live.id())) {
        continue;
      }
      LongPredicate unchanged = state.history.unchangedEntries(saved.id());
      for (long entry : tree.entries(live.id()).values()) {
        if (!unchanged.test(entry) && !tree.inode(entry).isHiddenIn(live)) {
          if (++compared > comparedMax) {
            return true;
          }
          pending.add(entry);
        }
      }
    }
    return false;
  }

  /** Returns true if the command has compared as many entries as one command should walk. */
  public boolean isExhausted() {
    return compared >= tree.walkLimit;
  }

  private @Nullable Inode savedVersion(Inode live) {
    long saved = state.history.inSnapshot(root, live.id());
    return saved == 0 ? null : tree.inodes.get(saved);
  }

  private Map<String, ByteString> xattrs(Inode inode) {
    return state.xattrs.matching(inode.id(), (name, _) -> !CopyRules.DERIVED.contains(name));
  }
}
