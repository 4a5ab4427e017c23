package io.sandstore.namespace;

import io.sandstore.wire.Allocate;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Location;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.SetQuota;
import io.sandstore.wire.Write;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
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
final class AffectedRows {

  /** The tombstone of an extent, the row of its block, and an entry among the released blocks. */
  private static final int CUT_EXTENT_BYTES = 200;

  /** An entry in the plan of a deletion and in {@link Touched}, and its orphan. */
  private static final int DELETED_FILE_BYTES = 128;

  /** Plans have further entries for a directory and for a file with hard links. */
  private static final int DELETED_DIRECTORY_BYTES = 320;

  /** An entry in the plan of a {@link ProjectMove}. */
  private static final int MOVED_BYTES = 64;

  private final NamespaceState state;
  private final Tree tree;
  private final boolean onDisk;
  private final Command request;

  private AffectedRows(NamespaceState state, boolean onDisk, Command request) {
    this.state = state;
    this.tree = state.tree;
    this.onDisk = onDisk;
    this.request = request;
  }

  /** Returns false if the estimate is 0 in every state, so that it needs no lock. */
  static boolean mayHaveAny(Command command, boolean onDisk) {
    return switch (command.getOpCase()) {
      case RESTORE_SNAPSHOT, PROMOTE_CLONE, DISCARD_CLONE, SET_QUOTA, RENAME, EXCHANGE -> true;
      case COMPOUND -> !Steps.publishes(command.getCompound());
      case ALLOCATE, COPY_RANGE, RMDIR -> onDisk;
      case WRITE -> onDisk && !command.getWrite().getAppend();
      case CREATE -> onDisk && command.getCreate().getTruncate();
      case SET_ATTRIBUTES -> onDisk && command.getSetAttributes().hasSize();
      default -> false;
    };
  }

  static long heapBytes(NamespaceState state, boolean onDisk, Command command) {
    return state.sessions.hasAnswered(command)
        ? 0
        : new AffectedRows(state, onDisk, command).of(command);
  }

  private long of(Command command) {
    try {
      return mayHaveAny(command, onDisk) ? estimate(command) : 0;
    } catch (Refused refused) {
      return 0; // The command is rejected as well.
    }
  }

  private long estimate(Command command) {
    return switch (command.getOpCase()) {
      case RESTORE_SNAPSHOT, PROMOTE_CLONE, DISCARD_CLONE ->
          TreeCommands.namesItsCopy(state, command)
              ? TreeCommands.changed(command).stream()
                  .mapToLong(top -> sum(find(top), _ -> true, this::deleted))
                  .sum()
              : 0;
      case SET_QUOTA -> ofQuota(command.getSetQuota());
      case RENAME -> ofMove(command.getRename().getFrom(), command.getRename().getTo());
      case EXCHANGE ->
          ofMove(command.getExchange().getFirst(), command.getExchange().getSecond())
              + ofMove(command.getExchange().getSecond(), command.getExchange().getFirst());
      case COMPOUND ->
          command.getCompound().getStepsList().stream()
              .filter(step -> onDisk || step.hasRename())
              .mapToLong(this::ofStep)
              .sum();
      case RMDIR -> TreeCopies.weight(state, find(command.getRmdir().getLocation()));
      case WRITE -> ofWrite(command.getWrite());
      case ALLOCATE -> {
        Allocate op = command.getAllocate();
        yield op.getHow() == Allocate.How.EXTEND
            ? 0
            : cut(op.getInode(), op.getOffset(), op.getLength());
      }
      case COPY_RANGE -> {
        CopyRange op = command.getCopyRange();
        yield cut(op.getTarget(), op.getTargetOffset(), op.getLength());
      }
      case CREATE -> cut(find(command.getCreate().getLocation()).id(), 0, Limits.FILE_BYTES_MAX);
      case SET_ATTRIBUTES -> {
        SetAttributes op = command.getSetAttributes();
        long file = op.getInode() == 0 ? find(op.getLocation()).id() : op.getInode();
        yield cut(file, op.getSize(), Limits.FILE_BYTES_MAX);
      }
      default -> 0;
    };
  }

  private Access caller() {
    return Callers.identify(state, request.hasCredentials(), request.getCredentials());
  }

  private Inode find(Location location) {
    return tree.find(location, true, caller());
  }

  private long ofStep(Compound.Step step) {
    return step.getBlockLength() > 0
        ? cut(step.getWrite().getInode(), step.getWrite().getInlineOffset(), step.getBlockLength())
        : of(Steps.command(step).build());
  }

  private long ofWrite(Write op) {
    long bytes = cut(op.getInode(), op.getInlineOffset(), op.getInlineData().size());
    for (NewExtent extent : op.getExtentsList()) {
      bytes += cut(op.getInode(), extent.getOffset(), extent.getLength());
    }
    return bytes;
  }

  private long cut(long id, long offset, long length) {
    Inode file = tree.inodes.get(id);
    if (file == null || length <= 0 || offset < 0 || offset >= file.size()) {
      return 0;
    }
    long end = offset + Math.min(length, file.size() - offset);
    return (long) CUT_EXTENT_BYTES * state.extents.touching(id, offset, end).size();
  }

  private long ofQuota(SetQuota op) {
    if (!op.hasDirectory() || !caller().isRoot()) {
      return 0;
    }
    Inode top = find(op.getDirectory());
    boolean limited = op.getBytesMax() != 0 || op.getFilesMax() != 0;
    return limited == state.quotas.projectAt(top).isPresent() ? 0 : moved(top);
  }

  private long ofMove(Location from, Location to) {
    if (!state.quotas.isEnforced()) {
      return 0;
    }
    Tree.Place source = tree.resolve(from, false, caller());
    Inode top = source.require();
    boolean movesTree =
        top.isDirectory()
            && state.quotas.projectAt(top).isEmpty()
            && source.directory().project()
                != tree.resolve(to, false, caller()).directory().project();
    return movesTree ? moved(top) : 0;
  }

  private long moved(Inode top) {
    return sum(
        top,
        directory -> directory.project() == top.project(),
        entry -> MOVED_BYTES + (onDisk ? Weights.inode(0L, entry.inode()) : 0));
  }

  private long deleted(TreeWalk.Entry entry) {
    Inode inode = entry.inode();
    long planned = inode.links() > 1 ? DELETED_DIRECTORY_BYTES : DELETED_FILE_BYTES;
    if (!onDisk) {
      return planned;
    }
    long loaded = Weights.inode(0L, inode);
    // A regular file keeps its extents and attributes until it is reaped.
    long changed = inode.isRegular() ? loaded : TreeCopies.weight(state, inode);
    return planned + loaded + changed + Weights.dentry(entry.key(), 0L);
  }

  /** Sums a weight over as many entries below a directory as a command may walk. */
  private long sum(Inode top, Predicate<Inode> descends, ToLongFunction<TreeWalk.Entry> weight) {
    ArrayDeque<Long> pending = new ArrayDeque<>(List.of(top.id()));
    long bytes = 0;
    int entries = 0;
    while (!pending.isEmpty()) {
      for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(pending.removeFirst()).entrySet()) {
        Inode inode = tree.inode(entry.getValue());
        if (inode.has(Inode.READ_ONLY)) {
          continue;
        }
        if (++entries > tree.walkLimit) {
          return bytes;
        }
        bytes += weight.applyAsLong(new TreeWalk.Entry(entry.getKey(), inode));
        if (inode.isDirectory() && descends.test(inode)) {
          pending.add(inode.id());
        }
      }
    }
    return bytes;
  }
}
