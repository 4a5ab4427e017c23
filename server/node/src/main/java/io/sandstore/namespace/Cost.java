package io.sandstore.namespace;

import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.LockFile;

/**
 * The worst-case cost of a command on each node, whatever state it is applied to. The primary
 * proposes a command only if this cost fits.
 *
 * <p>A new command does not compile until {@link #of} lists it, and with assertions enabled a
 * command that takes more than its cost fails when it is applied. A command whose effect depends on
 * the state must carry its own limit and check it before it changes anything, as {@code CopyTree}
 * does. {@link AffectedRows} adds the existing rows that a command changes.
 *
 * @param heapBytes growth of the state, plus temporary memory while the command is applied
 * @param diskBytes the log entry, the block made of its inline data and the growth of a snapshot
 */
public record Cost(Kind kind, long heapBytes, long diskBytes) {

  /** Decides how much of a node's reserves a command may use. */
  public enum Kind {
    /** Adds files, data, attributes or locks. The first to be rejected. */
    GROWS,

    /** Is needed to clean up, but can grow the state a little each time, as a rename can. */
    ADJUSTS,

    /** Grows nothing but the session tables. The last to be rejected. */
    FREES
  }

  /** An outcome, an inode, two directory entries and a lock, without the command's strings. */
  private static final int REQUEST_BYTES = 1 << 10;

  /** An extent, its block, and the remainder of an extent that it splits. */
  private static final int WRITTEN_BYTES = 256;

  /** An extended attribute without the bytes of its name and value. */
  private static final int XATTR_BYTES = 144;

  /** The header and the partly used last page of a block made of inline data. */
  private static final int SMALL_BLOCK_BYTES = 2 << 10;

  /** Returns the cost of any command, valid or not. */
  public static Cost of(Command command) {
    return switch (command.getOpCase()) {
      case CREATE -> command.getCreate().getNoCreate() ? frees(command) : grows(command, 0);
      case MKDIR -> grows(command, command.getMkdir().getImplicit() ? 2L * XATTR_BYTES : 0);
      case SYMLINK, LINK, MAKE_NODE, CREATE_UNNAMED -> grows(command, 0);
      case PUBLISH -> grows(command, (long) XATTR_BYTES * command.getPublish().getXattrsCount());
      case SET_XATTR -> command.getSetXattr().getRemove() ? frees(command) : grows(command, 0);
      case WRITE -> grows(command, (long) WRITTEN_BYTES * command.getWrite().getExtentsCount());
      case COPY_RANGE -> {
        int extents = Math.clamp(command.getCopyRange().getLength(), 0, Limits.COPIED_EXTENTS_MAX);
        yield grows(command, (long) Weights.EXTENT * extents);
      }
      case COPY_TREE -> grows(command, TreeCopies.peakBytes(command.getCopyTree().getBytesMax()));
      case CREATE_SNAPSHOT, RESTORE_SNAPSHOT, CLONE_TREE, PROMOTE_CLONE ->
          grows(command, TreeCopies.peakBytes(command.getHeapBytesMax()));
      case LOCK_FILE -> ofLock(command);
      case RENAME, EXCHANGE, ALLOCATE, COMPACT, SET_QUOTA -> adjusts(command, 0);
      case MERGE -> adjusts(command, 2L * Weights.EXTENT * command.getMerge().getPiecesCount());
      case SET_ACCOUNT ->
          command.getSetAccount().getRevoke()
              ? frees(command)
              : adjusts(command, Weights.account("", command.getSetAccount().getAccount()));
      case COMPOUND -> ofCompound(command);
      case RESERVE_INODES -> grows(command, 0);
      case OPEN_SESSION -> cost(Kind.FREES, command, 0);
      case UNLINK,
          DELETE_SNAPSHOT,
          DISCARD_CLONE,
          RMDIR,
          SET_ATTRIBUTES,
          CANCEL_LOCK,
          KEEP_SESSION,
          CLOSE_SESSION,
          RETAIN_ORPHANS,
          ALLOCATE_BLOCKS,
          RAISE_BLOCK_FLOOR,
          ADD_HOLDER,
          MOVE_HOLDER,
          EXPIRE_SESSIONS,
          EXPIRE_LOCKS,
          REAP_ORPHANS,
          EVICT,
          RAISE_LEVEL,
          OP_NOT_SET ->
          frees(command);
    };
  }

  /**
   * Returns the cost with metadata on disk. There a copy also brings the rows that it reads, and
   * those of the blocks that it shares, onto the heap.
   */
  static Cost onDisk(Command command) {
    Cost cost = of(command);
    boolean loadsRows =
        command.hasCopyTree()
            || command.hasCopyRange()
            || command.hasMerge()
            || TreeCommands.hasHeapLimit(command);
    return loadsRows ? cost.plusHeap(cost.heapBytes) : cost;
  }

  /** Returns this cost with more bytes of heap. */
  public Cost plusHeap(long bytes) {
    return bytes == 0 ? this : new Cost(kind, heapBytes + bytes, diskBytes);
  }

  private static Cost ofCompound(Command command) {
    Kind kind = Kind.FREES;
    long stepBytes = 0;
    for (Compound.Step step : command.getCompound().getStepsList()) {
      Cost cost = of(Steps.command(step).build());
      kind = cost.kind.compareTo(kind) < 0 ? cost.kind : kind;
      stepBytes += cost.heapBytes;
    }
    return cost(kind, command, stepBytes);
  }

  private static Cost ofLock(Command command) {
    LockFile op = command.getLockFile();
    boolean maySplitLock = !op.getWhole() && op.getStart() != 0 && op.getLength() != 0;
    return switch (op.getHow()) {
      case TRY, WAIT -> grows(command, 0);
      case UNLOCK -> maySplitLock ? adjusts(command, 0) : frees(command);
      case RELEASE, UNRECOGNIZED -> frees(command);
    };
  }

  private static Cost grows(Command command, long extraBytes) {
    return cost(Kind.GROWS, command, extraBytes);
  }

  private static Cost adjusts(Command command, long extraBytes) {
    return cost(Kind.ADJUSTS, command, extraBytes);
  }

  /** Without a session, no outcome is stored either. */
  private static Cost frees(Command command) {
    return command.getSession() == 0
        ? new Cost(Kind.FREES, 0, command.getSerializedSize())
        : cost(Kind.FREES, command, 0);
  }

  private static Cost cost(Kind kind, Command command, long extraBytes) {
    int size = command.getSerializedSize();
    // A name may also appear in the outcome, and each of its bytes may take two.
    long heap = REQUEST_BYTES + 4L * (size - inlineBytes(command)) + extraBytes;
    // An entry is smaller in a snapshot than on the heap.
    return new Cost(kind, heap, size + blockBytes(command) + heap);
  }

  private static int inlineBytes(Command command) {
    int bytes = command.getWrite().getInlineData().size() + command.getPublish().getData().size();
    for (Compound.Step step : command.getCompound().getStepsList()) {
      bytes += step.getWrite().getInlineData().size() + step.getPublish().getData().size();
    }
    return bytes + command.getCompound().getData().size();
  }

  /** Returns the maximum size of the blocks that are made of a command's inline data. */
  static long blockBytes(Command command) {
    int bytes = inlineBytes(command);
    long blocks = 1L + command.getCompound().getStepsCount();
    return bytes == 0 ? 0 : bytes + blocks * SMALL_BLOCK_BYTES;
  }
}
