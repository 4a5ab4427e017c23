package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.OwnerRuns;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Passes the recorded owners of a clone's files on to the inodes that a snapshot restore creates
 * for them, so that a later promotion still finds them.
 */
final class RestoredOwners implements OwnerTracking {

  private record Clone(TreeRecord record, OwnerRuns runs) {}

  private final NamespaceState state;

  /** The nearest clone with several recorded owners around each visited or planned directory. */
  private final Map<Long, Optional<Clone>> enclosing = new HashMap<>();

  private final Map<Long, Clone> changed = new TreeMap<>();

  RestoredOwners(NamespaceState state) {
    this.state = state;
  }

  @Override
  public boolean matches(BoundedWalk.Entry wanted, Inode present) {
    return state.history.original(wanted.inode().id()) == present.id()
        || cloneAround(present.parent())
            .map(clone -> Objects.equals(owner(clone, wanted.inode()), owner(clone, present)))
            .orElse(true);
  }

  @Override
  public Inode copy(
      BoundedWalk.Entry wanted, Inode directory, @Nullable Inode replaced, Inode copy) {
    Optional<Clone> around = cloneAround(directory.id());
    if (copy.isDirectory()) {
      enclosing.put(copy.id(), around);
    }
    around.ifPresent(
        clone -> {
          OwnerRuns.Owner owner = owner(clone, wanted.inode());
          if (owner != null && copy.id() != state.history.original(wanted.inode().id())) {
            clone.runs.add(copy.id(), owner.assignTo(copy), false);
            changed.put(clone.record.getRoot(), clone);
          }
        });
    return copy;
  }

  @Override
  public List<TreeRecord> changedRecords() {
    return changed.values().stream()
        .map(clone -> clone.record.toBuilder().setOwners(clone.runs.toBytes()).build())
        .toList();
  }

  private OwnerRuns.@Nullable Owner owner(Clone clone, Inode inode) {
    return clone.runs.find(state.history, clone.record, inode.id());
  }

  private Optional<Clone> cloneAround(long directory) {
    List<Long> visited = new ArrayList<>();
    Optional<Clone> found = Optional.empty();
    for (long at = directory; at != Inode.ROOT && found.isEmpty(); at = parentOf(at)) {
      Optional<Clone> known = enclosing.get(at);
      if (known != null) {
        found = known;
        break;
      }
      visited.add(at);
      found =
          Optional.ofNullable(state.copies.get(at))
              .filter(record -> !record.getOwners().isEmpty())
              .map(record -> new Clone(record, new OwnerRuns(record.getOwners())))
              .filter(clone -> !clone.runs.isUniform());
    }
    for (long each : visited) {
      enclosing.put(each, found);
    }
    return found;
  }

  private long parentOf(long directory) {
    return state.tree.inode(directory).parent();
  }
}
