package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.ProjectWalk;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.WriteRanges;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Command;
import io.sandstore.wire.Location;
import io.sandstore.wire.MergeDirective;
import io.sandstore.wire.PromoteClone;
import io.sandstore.wire.SetQuota;
import io.sandstore.wire.Write;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * Estimates the heap that a command takes for the existing rows that it changes, where the command
 * itself does not bound their number: the trees that it deletes or moves between quotas, and the
 * extents that it covers. With metadata on disk, each such row is on the heap until the next
 * checkpoint, even if it is deleted.
 *
 * <p>Only reads the state, and keeps no more than one number per directory. For one command.
 */
public final class AffectedRows {

  /** The tombstone of an extent, the row of its block, and an entry among the released blocks. */
  private static final int CUT_EXTENT_BYTES = 200;

  /** An entry in the plan of a deletion and in {@code Touched}, and its orphan. */
  private static final int DELETED_FILE_BYTES = 128;

  /** Plans have further entries for a directory and for a file with hard links. */
  private static final int DELETED_DIRECTORY_BYTES = 320;

  /** An entry in the plan of a {@code ProjectMove}. */
  private static final int MOVED_BYTES = 64;

  /** On disk, a walk over changes lets waiting commands run after this many names. */
  private static final int NAMES_PER_PAUSE = 128;

  /** The rows of more names would evict each other from the caches. */
  private static final int PREFETCHED_NAMES_MAX = 8192;

  /** Counts the rows of one command, in bytes of heap. */
  public interface Estimate {
    long heapBytes(AffectedRows rows);
  }

  /** The estimate that is 0 in every state, so that it needs no lock. */
  public static final Estimate NONE = _ -> 0;

  /** The directories at one path in a snapshot, in its live tree and in the target of a change. */
  private record Versions(Inode saved, Inode live, Inode target) {}

  public final NamespaceState state;
  private final Tree tree;
  private final boolean onDisk;
  private final Command request;
  private final Runnable pause;

  /** How many entries the walk of the current tree has counted. */
  private int entries;

  private AffectedRows(NamespaceState state, boolean onDisk, Command request, Runnable pause) {
    this.state = state;
    this.tree = state.tree;
    this.onDisk = onDisk;
    this.request = request;
    this.pause = pause;
  }

  /**
   * Runs an estimate under the namespace's read lock.
   *
   * @param pause may release the lock and take it again. Commands can change the state before this
   *     one is applied in any case
   */
  public static long heapBytes(
      NamespaceState state, boolean onDisk, Command command, Estimate estimate, Runnable pause) {
    return state.sessions.hasAnswered(command)
        ? 0
        : new AffectedRows(state, onDisk, command, pause).of(estimate);
  }

  public long of(Estimate estimate) {
    try {
      return estimate.heapBytes(this);
    } catch (Refused refused) {
      return 0; // The command is rejected as well.
    }
  }

  private Access caller() {
    return Callers.identify(state, request.hasCredentials(), request.getCredentials());
  }

  Inode find(Location location) {
    return tree.find(location, true, caller());
  }

  long ofInode(Location location) {
    return state.copyWeight(find(location));
  }

  long ofDeletedTree(Location top) {
    entries = 0;
    return sum(find(top), _ -> true, this::deleted);
  }

  /** As {@link #ofDeletedTree}, for a tree that goes as a whole. A large one is only detached. */
  long ofDiscardedTree(Location top) {
    boolean detaches = state.semantics().handlesLargeTrees();
    Inode inode = find(top);
    boolean large =
        detaches && (BoundedWalk.isReapedClone(state, inode) || BoundedWalk.isLarge(tree, inode));
    return large ? 0 : ofDeletedTree(top);
  }

  /**
   * Covers what a restore or a merge may delete in a target tree: the names that have changed in a
   * live tree since its copy-on-write snapshot. For a restore, the live tree is the target.
   */
  long ofChanges(Inode snapshot, Inode live, Inode target) {
    ArrayDeque<Versions> pending = new ArrayDeque<>(List.of(new Versions(snapshot, live, target)));
    long bytes = 0;
    entries = 0;
    int visited = 0;
    while (!pending.isEmpty() && entries <= tree.walkLimit) {
      Versions at = pending.removeFirst();
      for (String name : changedNames(at)) {
        if (onDisk && ++visited % NAMES_PER_PAUSE == 0) {
          pause.run();
        }
        if (onDisk && visited <= PREFETCHED_NAMES_MAX) {
          prefetch(at, name);
        }
        Inode present = tree.child(at.target.id(), name).orElse(null);
        if (present == null || present.has(Inode.READ_ONLY)) {
          continue;
        }
        entries++;
        bytes += deleted(new BoundedWalk.Entry(new Keys.Dentry(at.target.id(), name), present));
        if (present.isDirectory()) {
          Inode saved = tree.child(at.saved.id(), name).orElse(null);
          Inode now = tree.child(at.live.id(), name).orElse(null);
          if (saved != null
              && now != null
              && now.isDirectory()
              && state.history.original(saved.id()) == now.id()) {
            pending.add(new Versions(saved, now, present));
          } else {
            bytes += sum(present, _ -> true, this::deleted);
          }
        }
      }
    }
    return bytes;
  }

  /** Covers what the directives of a merge may delete at paths that the clone has not changed. */
  long ofDirectives(PromoteClone op) {
    Inode source = find(op.getSource());
    Inode workspace = find(op.getWorkspace());
    long bytes = 0;
    entries = 0;
    for (MergeDirective directive : op.getDirectivesList()) {
      boolean keeps =
          directive.getAction() == MergeDirective.Action.SKIP
              || directive.getAction() == MergeDirective.Action.KEEP;
      Inode present = keeps ? null : source;
      Inode taken = directive.getAction() == MergeDirective.Action.TAKE ? workspace : null;
      for (String name : directive.getPath().split("/", -1)) {
        present = tree.visibleChild(present, name);
        taken = tree.visibleChild(taken, name);
      }
      if (present != null && !(present.isDirectory() && taken != null && taken.isDirectory())) {
        Keys.Dentry name = new Keys.Dentry(present.parent(), directive.getPath());
        bytes += deleted(new BoundedWalk.Entry(name, present));
        bytes += present.isDirectory() ? sum(present, _ -> true, this::deleted) : 0;
      }
    }
    return bytes;
  }

  /** Caches the rows that the command would otherwise read from disk under the write lock. */
  private void prefetch(Versions at, String name) {
    Inode copied = at.live.equals(at.target) ? at.saved : at.live;
    for (Inode directory : List.of(at.saved, at.live, at.target)) {
      Inode inode = tree.child(directory.id(), name).orElse(null);
      if (inode == null) {
        continue;
      }
      long original = state.history.original(inode.id());
      var _ = state.history.isShared(original);
      var _ = state.xattrs.hasAny(inode.id());
      if (inode.isRegular() && directory.id() == copied.id()) {
        Keys.Run first = state.extents.runs.get(new Keys.Offset(inode.id(), 0));
        if (first != null) {
          var _ = state.blocks.blocks.get(first.block());
          if (first.length() == inode.size() && state.orphans.get(original) != null) {
            var _ = state.extents.areEqual(inode.id(), original); // As its revival does.
          }
        }
      }
    }
  }

  private Set<String> changedNames(Versions at) {
    if (state.history.moments.of(at.saved.id()) == null) {
      return Set.of(); // The snapshot was deleted during a pause.
    }
    LongPredicate unchanged = state.history.unchangedEntries(at.saved.id());
    Set<String> names = new HashSet<>();
    for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(at.live.id()).entrySet()) {
      if (names.size() > tree.walkLimit) {
        return names;
      }
      if (!unchanged.test(entry.getValue())) {
        names.add(entry.getKey().name());
      }
    }
    if (!at.live.equals(at.target)) { // A merge deletes these, but a restore creates them.
      names.addAll(state.history.removedNames(tree, at.saved.id(), tree.walkLimit + 1));
    }
    return names;
  }

  long truncated(long id, Location location, long size) {
    return cut(id == 0 ? find(location).id() : id, size, Limits.FILE_BYTES_MAX);
  }

  long ofWrite(Write op) {
    return WriteRanges.all(op).stream()
        .mapToLong(range -> cut(op.getInode(), range.getOffset(), range.getLength()))
        .sum();
  }

  long cut(long id, long offset, long length) {
    Inode file = tree.inodes.get(id);
    if (file == null || length <= 0 || offset < 0 || offset >= file.size()) {
      return 0;
    }
    long end = offset + Math.min(length, file.size() - offset);
    return (long) CUT_EXTENT_BYTES * state.extents.touching(id, offset, end).size();
  }

  long ofQuota(SetQuota op) {
    if (!op.hasDirectory() || !caller().isRoot()) {
      return 0;
    }
    Inode top = find(op.getDirectory());
    boolean limited = op.getBytesMax() != 0 || op.getFilesMax() != 0;
    if (limited == state.quotas.projectAt(top).isPresent()) {
      return 0;
    }
    return QuotaCommands.isInSteps(state, op) ? ProjectWalk.STEP_BYTES : moved(top);
  }

  long ofMove(Location from, Location to) {
    if (!state.quotas.isEnforced()) {
      return 0;
    }
    Tree.Place source = tree.resolve(from, false, caller());
    Inode top = source.require();
    ProjectWalk projects = new ProjectWalk(state);
    boolean movesTree =
        top.isDirectory()
            && state.quotas.projectAt(top).isEmpty()
            && projects.projectOf(source.directory())
                != projects.projectOf(tree.resolve(to, false, caller()).directory());
    return movesTree ? moved(top) : 0;
  }

  private long moved(Inode top) {
    entries = 0;
    return sum(
        top,
        directory -> directory.project() == top.project(),
        entry -> MOVED_BYTES + (onDisk ? Weights.inode(0L, entry.inode()) : 0));
  }

  private long deleted(BoundedWalk.Entry entry) {
    Inode inode = entry.inode();
    long planned = inode.links() > 1 ? DELETED_DIRECTORY_BYTES : DELETED_FILE_BYTES;
    if (!onDisk) {
      return planned;
    }
    long loaded = Weights.inode(0L, inode);
    // A regular file keeps its extents and attributes until it is reaped.
    long changed = inode.isRegular() ? loaded : state.copyWeight(inode);
    return planned + loaded + changed + Weights.dentry(entry.key(), 0L);
  }

  /** Sums a weight over as many entries below a directory as a command may walk. */
  private long sum(Inode top, Predicate<Inode> descends, ToLongFunction<BoundedWalk.Entry> weight) {
    ArrayDeque<Long> pending = new ArrayDeque<>(List.of(top.id()));
    long bytes = 0;
    while (!pending.isEmpty()) {
      for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(pending.removeFirst()).entrySet()) {
        Inode inode = tree.inode(entry.getValue());
        if (inode.has(Inode.READ_ONLY)) {
          continue;
        }
        if (++entries > tree.walkLimit) {
          return bytes;
        }
        bytes += weight.applyAsLong(new BoundedWalk.Entry(entry.getKey(), inode));
        if (inode.isDirectory() && descends.test(inode)) {
          pending.add(inode.id());
        }
      }
    }
    return bytes;
  }
}
