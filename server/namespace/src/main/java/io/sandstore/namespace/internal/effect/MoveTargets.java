package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.TreeRecord;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The names in a clone that private files were moved or linked to (decision 95). A file that is
 * saved under such a name may have another user's contents.
 */
public final class MoveTargets {

  /** Once there are this many, every name counts as one. */
  private static final int TARGETS_MAX = 4096;

  private MoveTargets() {}

  /**
   * Records a file's new name in the clones around it.
   *
   * @param file as it was before it got the name
   * @param from null for a link
   */
  static void record(NamespaceState state, Inode file, Tree.@Nullable Place from, Tree.Place to) {
    if (!state.semantics().recordsOwners()
        || file.isDirectory()
        || file.links() == 0
        || !OwnerRuns.isPrivate(file)) {
      return;
    }
    Inode at = to.directory();
    while (at != null && at.id() != Inode.ROOT && at.id() != at.parent()) {
      TreeRecord clone = state.copies.get(at.id());
      if (clone != null && isNewTarget(state, clone, file, from, to)) {
        state.copies.put(
            at.id(),
            clone.toBuilder().addMoveTargets(hash(to.directory().id(), to.name())).build());
      }
      at = state.tree.inodes.get(at.parent());
    }
  }

  public static boolean contains(TreeRecord clone, long directory, String name) {
    return clone.getMoveTargetsCount() >= TARGETS_MAX
        || clone.getMoveTargetsList().contains(hash(directory, name));
  }

  private static boolean isNewTarget(
      NamespaceState state,
      TreeRecord clone,
      Inode file,
      Tree.@Nullable Place from,
      Tree.Place to) {
    long directory = to.directory().id();
    long atStart = state.history.inSnapshot(clone.getStart(), directory);
    if (atStart == 0 || contains(clone, directory, to.name())) {
      return false;
    }
    Optional<Inode> original = state.tree.child(atStart, to.name());
    boolean movedBack =
        original.isPresent() && state.history.original(original.get().id()) == file.id();
    boolean temporary =
        from != null
            && from.directory().id() == directory
            && state.tree.child(atStart, from.name()).isEmpty()
            && !contains(clone, directory, from.name());
    return !movedBack && !temporary;
  }

  /** Part of the stored format. */
  private static long hash(long directory, String name) {
    return directory << 32 | Integer.toUnsignedLong(name.hashCode());
  }
}
