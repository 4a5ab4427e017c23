package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkLimit;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.command.Charge.Growth;
import io.sandstore.namespace.internal.effect.TreeCopies;
import io.sandstore.namespace.internal.effect.TreeSync;
import io.sandstore.namespace.internal.effect.TreeWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Location;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;

/** A command that can walk a whole tree, or changes a directory's snapshots. */
abstract class TreeOperation<T> extends Operation<T> {
  private final Growth growth;

  /** A command that grows the state copies a tree, within {@code Command.heap_bytes_max}. */
  TreeOperation(
      Command command, T op, FeatureLevel level, Set<Role> roles, Growth growth, Trait... traits) {
    super(command, op, level, roles, traits);
    this.growth = growth;
  }

  /** Trees are given by path. */
  @Override
  public void checkScope(Confined user) {}

  @Override
  public final Charge cost() {
    return switch (growth) {
      case GROWS -> grows(TreeCopies.peakBytes(command.getHeapBytesMax()));
      case ADJUSTS -> adjusts(0);
      case FREES -> frees();
    };
  }

  @Override
  public final OptionalLong heapLimit() {
    return growth == Growth.GROWS ? OptionalLong.of(command.getHeapBytesMax()) : super.heapLimit();
  }

  @Override
  public final boolean has(Trait trait) {
    return trait == Trait.ON_TREE || super.has(trait);
  }

  /** Returns the directories below which the command may change anything. */
  List<Location> treesChanged() {
    return List.of();
  }

  private List<Location> trees() {
    return Stream.concat(treesChanged().stream(), treesRead().stream()).toList();
  }

  final void validateTrees() {
    trees().forEach(Checks::checkLocation);
    checkLimit("heap limit", command.getHeapBytesMax(), TreeSync.HEAP_BYTES_MAX);
  }

  /** Resolves the top of one of the trees, with the rights that the command needs there. */
  Inode openTop(NamespaceState state, Location top, Access caller) {
    return TreeWalk.directoryToChange(state, top, caller);
  }

  @Override
  public final Optional<Fault> treeDenial(NamespaceState state) {
    for (Location top : trees()) {
      try {
        Access caller = Callers.identify(state, command.hasCredentials(), command.getCredentials());
        TreeWalk.requireRead(caller, openTop(state, top, caller), top.getPath());
      } catch (Refused refused) {
        if (refused.fault().getErrno() == Errno.EACCES) {
          return Optional.of(refused.fault());
        }
      }
    }
    return Optional.empty();
  }

  /** A command that replaces or deletes trees, provided that its snapshot or clone exists. */
  abstract static class Replacing<T> extends TreeOperation<T> {
    Replacing(Command command, T op, FeatureLevel level, Set<Role> roles, Growth growth) {
      super(command, op, level, roles, growth);
    }

    @Override
    abstract List<Location> treesChanged();

    /** Returns true if the snapshot or clone exists, given the tops of the changed trees. */
    abstract boolean namesItsCopy(NamespaceState state, List<Inode> tops);

    private boolean maySucceed(NamespaceState state) {
      try {
        return namesItsCopy(
            state,
            treesChanged().stream()
                .map(top -> state.tree.find(top, true, Access.unchecked()))
                .toList());
      } catch (Refused missing) {
        return false;
      }
    }

    final void addTrees(CommandFootprint footprint, List<Location> removedNames) {
      treesChanged().forEach(top -> footprint.content(0, top));
      if (maySucceed(footprint.state)) {
        removedNames.forEach(footprint::name);
        treesChanged().forEach(footprint::subtree);
      }
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return rows ->
          maySucceed(rows.state) ? treesChanged().stream().mapToLong(rows::ofDeletedTree).sum() : 0;
    }
  }
}
