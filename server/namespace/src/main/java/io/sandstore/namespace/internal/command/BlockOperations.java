package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.command.Checks.checkIds;
import static io.sandstore.namespace.internal.table.Limits.checkCount;
import static io.sandstore.namespace.internal.table.Limits.checkRange;

import io.sandstore.host.Frame;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.AddHolder;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Merge;
import io.sandstore.wire.MoveHolder;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaiseBlockFloor;
import io.sandstore.wire.RecordLoss;
import java.io.IOException;

/** The commands with which nodes allocate, replicate and rewrite blocks. */
final class BlockOperations {
  /** Blocks that one {@code AddHolder} may name. */
  private static final int ADOPTED_MAX = 4096;

  private BlockOperations() {}

  static final class AllocateBlocksOp extends NodeOperation.Bookkeeping<AllocateBlocks> {
    /** Ids that one {@code AllocateBlocks} may take. */
    private static final int ALLOCATED_MAX = 1 << 20;

    AllocateBlocksOp(Command command, AllocateBlocks op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkCount("new blocks", op.getCount(), 1, ALLOCATED_MAX);
    }

    @Override
    public Outcome apply(Effects effects) {
      return Outcomes.value(effects.state().blocks.allocate(op.getCount()));
    }
  }

  static final class RaiseBlockFloorOp extends NodeOperation.Bookkeeping<RaiseBlockFloor> {
    RaiseBlockFloorOp(Command command, RaiseBlockFloor op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkId("block", op.getFloor());
    }

    @Override
    public Outcome apply(Effects effects) {
      effects.state().blocks.raiseFloor(op.getFloor());
      return Outcomes.value(effects.state().blocks.floor);
    }
  }

  static final class AddHolderOp extends NodeOperation.Bookkeeping<AddHolder> {
    AddHolderOp(Command command, AddHolder op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkCount("blocks", op.getBlocksCount(), 0, ADOPTED_MAX);
      checkIds("block", op.getBlocksList());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().addHolder(op);
    }
  }

  static final class MoveHolderOp extends NodeOperation.Bookkeeping<MoveHolder> {
    MoveHolderOp(Command command, MoveHolder op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkCount("blocks", op.getBlocksCount(), 0, ADOPTED_MAX);
      checkIds("block", op.getBlocksList());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().moveHolder(op);
    }
  }

  static final class RecordLossOp extends NodeOperation.Bookkeeping<RecordLoss> {
    RecordLossOp(Command command, RecordLoss op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkCount("blocks", op.getBlocksCount(), 0, ADOPTED_MAX);
      checkIds("block", op.getBlocksList());
    }

    @Override
    public Outcome apply(Effects effects) {
      return Outcomes.value(effects.state().blocks.recordLoss(op.getWhere(), op.getBlocksList()));
    }
  }

  static final class MergeOp extends NodeOperation<Merge> {
    MergeOp(Command command, Merge op) {
      Charge cost = adjusts(2L * Weights.EXTENT * op.getPiecesCount());
      super(command, op, cost, Trait.INVISIBLE, Trait.LOADS_ROWS);
    }

    @Override
    public void validate() {
      checkId("inode", op.getInode());
      checkId("block", op.getBlock());
      checkCount("pieces", op.getPiecesCount(), 2, Limits.MERGE_PIECES_MAX);
      checkCount("block length", op.getLength(), 1, Frame.PAYLOAD_BYTES_MAX);
      checkRange(op.getOffset(), op.getLength());
      if (op.getWhere() == 0) {
        throw new Refused(Errno.EINVAL, Reason.BLOCK_UNREPLICATED, op.getBlock());
      }
      long end = op.getOffset();
      for (Extent piece : op.getPiecesList()) {
        checkId("block", piece.getBlock());
        checkCount("length of a merged extent", piece.getLength(), 1, Frame.PAYLOAD_BYTES_MAX);
        checkCount("offset in a block", piece.getBlockOffset(), 0, Frame.PAYLOAD_BYTES_MAX);
        checkRange(piece.getOffset(), piece.getLength());
        if (piece.getOffset() < end) {
          throw new Refused(Errno.EINVAL, Reason.MERGE_OVERLAP);
        }
        end = piece.getOffset() + piece.getLength();
      }
      if (op.getPieces(0).getOffset() != op.getOffset() || end != op.getOffset() + op.getLength()) {
        throw new Refused(Errno.EINVAL, Reason.MERGE_LENGTH);
      }
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.inode(op.getInode());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().merge(op);
    }

    @Override
    public boolean hasNewBlocks() {
      return true;
    }

    @Override
    public Command withReplicas(Replicator replicator) throws IOException, InterruptedException {
      long where = replicator.topUp(op.getBlock(), op.getLength(), op.getWhere());
      return command.toBuilder().setMerge(op.toBuilder().setWhere(where)).build();
    }
  }

  static final class CompactOp extends NodeOperation<Compact> {
    CompactOp(Command command, Compact op) {
      super(command, op, adjusts(0), Trait.INVISIBLE);
    }

    @Override
    public void validate() {
      checkId("block", op.getBlock());
      checkCount("moves", op.getMovesCount(), 1, Limits.COMPACT_MOVES_MAX);
      checkCount("bytes of a block", op.getLength(), 1, Frame.PAYLOAD_BYTES_MAX);
      if (op.getWhere() == 0) {
        throw new Refused(Errno.EINVAL, Reason.COMPACT_UNREPLICATED, op.getBlock());
      }
      for (Compact.Move move : op.getMovesList()) {
        checkId("inode", move.getInode());
        checkId("block", move.getOldBlock());
        checkCount("bytes of a move", move.getLength(), 1, op.getLength());
        checkCount("offset in the old block", move.getOldOffset(), 0, Frame.PAYLOAD_BYTES_MAX);
        checkCount(
            "offset in the new block", move.getNewOffset(), 0, op.getLength() - move.getLength());
        checkRange(move.getOffset(), move.getLength());
        if (move.getOldBlock() == op.getBlock()) {
          throw new Refused(Errno.EINVAL, Reason.COMPACT_IN_PLACE, op.getBlock());
        }
      }
    }

    @Override
    void footprint(CommandFootprint footprint) {
      op.getMovesList().forEach(move -> footprint.inode(move.getInode()));
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().compact(op);
    }

    @Override
    public boolean hasNewBlocks() {
      return true;
    }

    @Override
    public Command withReplicas(Replicator replicator) throws IOException, InterruptedException {
      long where = replicator.topUp(op.getBlock(), op.getLength(), op.getWhere());
      return command.toBuilder().setCompact(op.toBuilder().setWhere(where)).build();
    }
  }
}
