package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.Touched;
import io.sandstore.namespace.Touched.Name;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.SnapshotRelocation;
import io.sandstore.namespace.internal.effect.TreeReaper;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Location;
import io.sandstore.wire.UnnamedTree;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Collects the files and names that one command may change in the current state. */
final class CommandFootprint {
  /** What a command does to a name. One that adds it leaves an existing name as it is. */
  private enum Effect {
    NONE,
    ADDS,
    CHANGES
  }

  final NamespaceState state;
  private final Tree tree;
  private boolean everything;
  private final Set<Long> inodes = new HashSet<>();
  private final Set<Name> looked = new HashSet<>();
  private final Set<Name> changed = new HashSet<>();

  CommandFootprint(NamespaceState state) {
    this.state = state;
    this.tree = state.tree;
  }

  Touched build() {
    return new Touched(everything, inodes, looked, changed);
  }

  void everything() {
    everything = true;
  }

  void inode(long id) {
    inodes.add(id);
  }

  void snapshot(Location directory) {
    place(directory, Effect.NONE);
    try {
      snapshotsOf(tree.find(directory, true, Access.unchecked()));
    } catch (Refused refused) {
      // The command is refused as well.
    }
  }

  /** The files in a deleted snapshot vanish without notice, as unlinked ones do. */
  private void snapshotsOf(Inode directory) {
    changed.add(new Name(directory.id(), Tree.SNAPSHOTS));
    tree.snapshotsOf(directory)
        .ifPresent(
            hidden -> {
              inode(hidden.id());
              changed.add(new Name(hidden.id(), ""));
              inodes.addAll(tree.entries(hidden.id()).values());
            });
  }

  /** Adds the directory that gets the snapshots of a removed one. */
  private void holderAbove(Inode removed) {
    if (state.semantics().keepsUndo() && tree.inodes.get(removed.parent()) != null) {
      Inode holder = SnapshotRelocation.holder(tree, removed.parent());
      changed.add(new Name(holder.id(), Tree.SNAPSHOTS));
      tree.snapshotsOf(holder)
          .ifPresent(
              hidden -> {
                inode(hidden.id());
                changed.add(new Name(hidden.id(), ""));
              });
    }
  }

  /** Adds a directory whose name may go. */
  private void removedName(Inode directory) {
    changed.add(new Name(directory.id(), ".."));
    if (state.semantics().keepsUndo() && tree.snapshotsOf(directory).isPresent()) {
      snapshotsOf(directory);
      holderAbove(directory);
    }
  }

  /** Adds a tree. One that is too large to list stands for the whole namespace. */
  void subtree(Location location) {
    try {
      Inode top = tree.find(location, true, Access.unchecked());
      wholeDirectory(top);
      holderAbove(top);
      List<Long> entries = new ArrayList<>();
      List<Inode> directories = new ArrayList<>();
      if (everything
          || BoundedWalk.isLargeClone(state, top)
          || BoundedWalk.count(tree, top, tree.walkLimit, entries::add, directories::add)
              > tree.walkLimit) {
        everything |= state.semantics().handlesLargeTrees(); // Otherwise the command is refused.
        return;
      }
      inodes.addAll(entries);
      for (Inode directory : directories) {
        wholeDirectory(directory);
        changed.add(new Name(directory.id(), ".."));
      }
    } catch (Refused refused) {
      // The tree is missing, so the command is refused too.
    }
  }

  /**
   * Adds the files that the next step in deleted trees may change, and that clients can still
   * reach. All such steps claim one name, which makes the primary run them one at a time.
   */
  void reaped(long unusedSinceMs) {
    TreeReaper reaper = new TreeReaper(state);
    List<UnnamedTree> due = reaper.due(unusedSinceMs);
    if (!due.isEmpty()) {
      changed.add(new Name(0, ""));
      inodes.addAll(reaper.linkedFiles(due));
    }
  }

  private void wholeDirectory(Inode directory) {
    changed.add(new Name(directory.id(), ""));
    if (tree.snapshotsOf(directory).isPresent()) {
      snapshotsOf(directory);
    }
  }

  /** A step with single names is refused unless they have the inodes that it states. */
  void step(Compound.Step step) {
    for (long id : new long[] {CompoundCommands.inode(step), step.getReplaced()}) {
      Inode known = tree.inodes.get(id);
      if (id != 0) {
        inode(id);
      }
      if (known != null && known.isDirectory() && !CompoundCommands.names(step).isEmpty()) {
        removedName(known);
      }
    }
    for (Location location : CompoundCommands.names(step)) {
      Name name = new Name(location.getBase(), location.getPath());
      inode(name.directory());
      looked.add(name);
      changed.add(name);
    }
  }

  void evicted(Evict.Entry entry) {
    inode(entry.getDirectory());
    inode(entry.getInode());
    changed.add(new Name(entry.getDirectory(), entry.getName()));
    Inode evicted = tree.inodes.get(entry.getInode());
    if (evicted != null && evicted.isDirectory()) {
      changed.add(new Name(evicted.id(), ".."));
    }
  }

  /** What an id names, or else what a path leads to, over a link at its end or not. */
  void content(long id, Location location) {
    if (id != 0) {
      inode(id);
    } else {
      place(location, Effect.NONE);
    }
  }

  /** A name that comes or goes, and what it names. */
  void name(Location location) {
    place(location, Effect.CHANGES);
  }

  void newName(Location location) {
    place(location, Effect.ADDS);
  }

  private void place(Location location, Effect effect) {
    place(location, effect, false);
    place(location, effect, true);
  }

  private void place(Location location, Effect effect, boolean follow) {
    if (location.getBase() >= tree.nextInode && location.getBase() < Moments.FIRST_INODE) {
      everything = true; // of a directory that may come to be: nobody was told of it
      return;
    }
    if (location.getBase() != 0 && tree.inodes.get(location.getBase()) == null) {
      inode(location.getBase()); // The number may be reserved for a directory.
    }
    try {
      Tree.Place place =
          tree.resolveForLeases(
              location, follow, name -> looked.add(new Name(name.parent(), name.name())));
      boolean names =
          effect == Effect.CHANGES || (effect == Effect.ADDS && place.inode().isEmpty());
      place
          .inode()
          .ifPresent(
              inode -> {
                inode(inode.id());
                if (names && inode.isDirectory()) {
                  removedName(inode);
                }
              });
      if (names) {
        inode(place.directory().id());
        changed.add(new Name(place.directory().id(), place.name()));
      }
    } catch (Refused refused) {
      // For what is missing, or no directory: it will be, unless a name changes that was looked
      // at.
    }
  }
}
