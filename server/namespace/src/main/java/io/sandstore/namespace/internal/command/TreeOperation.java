package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkLimit;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.command.Charge.Growth;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.snapshot.TreeSync;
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

/** A command that can walk a whole tree, or changes a directory's snapshots. */
abstract class TreeOperation<T> extends Operation<T> {
  /** The most heap for one copy, because all other commands wait for it. */
  static final long COPY_BYTES_MAX = 256L << 20;

  /** The tops of the trees that the command reads or changes. */
  final List<Location> trees;

  TreeOperation(
      Command command, T op, Set<Role> roles, Charge cost, List<Location> trees, Trait... traits) {
    super(command, op, roles, cost, traits);
    this.trees = trees;
  }

  /** Returns the cost of copying a tree, within {@code Command.heap_bytes_max}. */
  static Charge copies(Command command) {
    return grows(peakBytes(command.getHeapBytesMax()));
  }

  /** Returns the most heap that a copy takes, including its plan, which is a quarter at most. */
  static long peakBytes(long bytesMax) {
    long bytes = Math.clamp(bytesMax, 0, COPY_BYTES_MAX);
    return bytes + bytes / 4;
  }

  /** Trees are given by path. */
  @Override
  public void checkScope(Confined user) {}

  @Override
  public final OptionalLong heapLimit() {
    return extra.growth() == Growth.GROWS
        ? OptionalLong.of(command.getHeapBytesMax())
        : super.heapLimit();
  }

  @Override
  public final boolean has(Trait trait) {
    return trait == Trait.ON_TREE || super.has(trait);
  }

  @Override
  public List<Location> treesRead() {
    return trees;
  }

  @Override
  public void validate() {
    trees.forEach(Checks::checkLocation);
    checkLimit("heap limit", command.getHeapBytesMax(), TreeSync.HEAP_BYTES_MAX);
  }

  /** Resolves the top of one of the trees, with the rights that the command needs there. */
  Inode openTop(NamespaceState state, Location top, Access caller) {
    return BoundedWalk.directoryToChange(state, top, caller);
  }

  /** Returns true if this error of {@link #openTop} means that the caller lacks a right. */
  boolean isDenial(Errno errno) {
    return errno == Errno.EACCES;
  }

  @Override
  public final Optional<Fault> treeDenial(NamespaceState state) {
    for (Location top : trees) {
      try {
        Access caller = Callers.identify(state, command.hasCredentials(), command.getCredentials());
        BoundedWalk.requireRead(caller, openTop(state, top, caller), top.getPath());
      } catch (Refused refused) {
        if (isDenial(refused.fault().getErrno())) {
          return Optional.of(refused.fault());
        }
      }
    }
    return Optional.empty();
  }

  /** A command that replaces or deletes trees, provided that its snapshot or clone exists. */
  abstract static class Replacing<T> extends TreeOperation<T> {
    Replacing(
        Command command,
        T op,
        Set<Role> roles,
        Charge cost,
        List<Location> trees,
        Trait... traits) {
      super(command, op, roles, cost, trees, traits);
    }

    @Override
    public List<Location> treesRead() {
      return List.of();
    }

    /** Returns true if the snapshot or clone exists, given the tops of the changed trees. */
    abstract boolean namesItsCopy(NamespaceState state, List<Inode> tops);

    final boolean maySucceed(NamespaceState state) {
      try {
        return namesItsCopy(
            state,
            trees.stream().map(top -> state.tree.find(top, true, Access.unchecked())).toList());
      } catch (Refused missing) {
        return false;
      }
    }

    final void addTrees(CommandFootprint footprint, List<Location> removedNames) {
      trees.forEach(top -> footprint.content(0, top));
      if (maySucceed(footprint.state)) {
        removedNames.forEach(footprint::name);
        trees.forEach(footprint::subtree);
      }
    }

    @Override
    public final AffectedRows.Estimate affectedRows(boolean onDisk) {
      return rows -> maySucceed(rows.state) ? deletedRows(rows) : 0;
    }

    /** Returns the heap for the rows that the command may delete. Its snapshot or clone exists. */
    long deletedRows(AffectedRows rows) {
      return trees.stream().mapToLong(rows::ofDeletedTree).sum();
    }
  }
}
