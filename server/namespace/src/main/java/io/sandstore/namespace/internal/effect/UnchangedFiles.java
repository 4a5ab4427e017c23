package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.History;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;

/** Tells the plan of a restore which files it can skip. An instance serves one plan. */
public final class UnchangedFiles {

  private final NamespaceState state;
  private final History history;

  /** The live directories that the plan keeps in place for their own earlier versions. */
  private final Set<Long> paired = new HashSet<>();

  public UnchangedFiles(NamespaceState state) {
    this.state = state;
    this.history = state.history;
  }

  /**
   * Returns a test for the inodes that a snapshot's directory and a live one both have, unchanged.
   */
  public LongPredicate between(Inode saved, Inode live) {
    if (saved.id() == live.id() || history.original(saved.id()) != live.id()) {
      return _ -> false;
    }
    paired.add(live.id());
    return history.unchangedEntries(saved.id());
  }

  private boolean isUnchanged(Inode saved, long live) {
    return history.areSame(history.inSnapshot(saved.id(), live), live);
  }

  /** Returns true for a snapshot's file that has hard links and is unchanged. */
  public boolean isLinkedFile(Inode saved) {
    return !paired.isEmpty()
        && !saved.isDirectory()
        && saved.links() > 1
        && history.areSame(saved.id(), history.original(saved.id()));
  }

  /** Returns the live version of such a file, if the complete plan skips one of its names. */
  public Optional<Inode> keptOriginal(Inode saved) {
    Inode file = state.tree.inode(history.original(saved.id()));
    for (long directory : state.linked.allDirectories(file)) {
      long at = directory;
      while (at != Inode.ROOT && !paired.contains(at) && isUnchanged(saved, at)) {
        at = state.tree.inode(at).parent();
      }
      if (paired.contains(at)) {
        return Optional.of(file);
      }
    }
    return Optional.empty();
  }
}
