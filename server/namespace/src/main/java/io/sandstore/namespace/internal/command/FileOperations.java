package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkExtents;
import static io.sandstore.namespace.internal.command.Checks.checkFile;
import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.table.Limits.checkCount;
import static io.sandstore.namespace.internal.table.Limits.checkRange;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.PartialUploads;
import io.sandstore.namespace.internal.effect.WriteRanges;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.query.Consulted;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.util.List;

/** The commands that change a file's data or attributes. */
final class FileOperations {
  private FileOperations() {}

  /** A command that changes the data, and possibly the size, of one open file. */
  abstract static class OnData<T> extends Operation<T> {
    private final long inode;

    OnData(Command command, T op, long inode, Charge cost) {
      super(command, op, WRITERS, cost);
      this.inode = inode;
    }

    @Override
    public void checkScope(Confined user) {
      user.requireOpen(inode, Access.WRITE);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.inode(inode);
    }

    @Override
    public long resizedInode() {
      return inode;
    }
  }

  static final class WriteOp extends OnData<Write> {
    /** Extents that one {@code Write} may create, not counting unscattered inline data. */
    private static final int EXTENTS_MAX = 8192;

    /**
     * An extent, its block, a bitmap of spent blocks, and the remainder of an extent that it
     * splits.
     */
    static final int WRITTEN_BYTES = 296;

    WriteOp(Command command, Write op) {
      super(command, op, op.getInode(), grows((long) WRITTEN_BYTES * extents(op)));
    }

    private static int extents(Write op) {
      int extents = op.getInlineRangesCount();
      for (NewExtent block : op.getExtentsList()) {
        extents += Math.max(1, block.getRangesCount());
      }
      return extents;
    }

    @Override
    public void validate() {
      checkId("inode", op.getInode());
      checkCount("extents", extents(op), 0, EXTENTS_MAX);
      checkExtents(op.getExtentsList());
      op.getExtentsList()
          .forEach(extent -> checkRanges(extent.getRangesList(), extent.getLength()));
      checkCount("inline bytes", op.getInlineData().size(), 0, Limits.INLINE_BYTES_MAX);
      checkRange(op.getInlineOffset(), op.getInlineData().size());
      checkRanges(op.getInlineRangesList(), op.getInlineData().size());
    }

    /** Ranges must use exactly the bytes of their block, so that no extent reaches beyond it. */
    private static void checkRanges(List<FileRange> ranges, int blockBytes) {
      int left = blockBytes;
      for (FileRange range : ranges) {
        checkCount("length of a range", range.getLength(), 1, left);
        checkRange(range.getOffset(), range.getLength());
        left -= range.getLength();
      }
      if (!ranges.isEmpty()) {
        checkCount("bytes in the ranges of a block", blockBytes - left, blockBytes, blockBytes);
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().write(op);
    }

    @Override
    int inlineBytes() {
      return op.getInlineData().size();
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return onDisk && !op.getAppend() ? rows -> rows.ofWrite(op) : AffectedRows.NONE;
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      long end = op.getInlineOffset() + inlineBytes() + sharedBytes;
      for (FileRange range : WriteRanges.all(op)) {
        end = Math.max(end, range.getOffset() + range.getLength());
      }
      quotas.extended(op.getInode(), end, op.getAppend());
    }

    @Override
    public boolean hasNewBlocks() {
      return op.getExtentsCount() > 0;
    }

    @Override
    public Command withReplicas(Replicator replicator) throws IOException, InterruptedException {
      Write.Builder updated = op.toBuilder();
      replicator.topUp(updated.getExtentsBuilderList());
      return command.toBuilder().setWrite(updated).build();
    }
  }

  static final class AllocateOp extends OnData<Allocate> {
    AllocateOp(Command command, Allocate op) {
      super(command, op, op.getInode(), adjusts(0));
    }

    @Override
    public void validate() {
      checkId("inode", op.getInode());
      checkRange(op.getOffset(), op.getLength());
      if (op.getLength() == 0) {
        throw new Refused(Errno.EINVAL, Reason.ALLOCATE_NOTHING);
      }
      if (op.getHow() == Allocate.How.UNRECOGNIZED) {
        throw new Refused(Errno.EOPNOTSUPP, Reason.UNKNOWN_ALLOCATE_MODE, op.getHowValue());
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().allocate(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return onDisk && op.getHow() != Allocate.How.EXTEND
          ? rows -> rows.cut(op.getInode(), op.getOffset(), op.getLength())
          : AffectedRows.NONE;
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      if (!op.getKeepSize() && op.getHow() != Allocate.How.PUNCH) {
        quotas.extended(op.getInode(), op.getOffset() + op.getLength(), false);
      }
    }
  }

  static final class CopyRangeOp extends Operation<CopyRange> {
    CopyRangeOp(Command command, CopyRange op) {
      long extents = Math.clamp(op.getLength(), 0, Limits.COPIED_EXTENTS_MAX);
      Charge cost = grows(extents * Weights.EXTENT);
      super(command, op, WRITERS, cost, Trait.LOADS_ROWS);
    }

    @Override
    public void validate() {
      checkId("inode", op.getSource());
      checkId("inode", op.getTarget());
      checkRange(op.getSourceOffset(), op.getLength());
      checkRange(op.getTargetOffset(), op.getLength());
    }

    @Override
    public void checkScope(Confined user) {
      if (op.getPrepaid()) {
        user.requireGateway(command.getCredentials());
      }
      user.requireOpen(op.getSource(), Access.READ);
      user.requireOpen(op.getTarget(), Access.WRITE);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.inode(op.getTarget());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().copyRange(op);
    }

    @Override
    public void consult(Consulted consulted) {
      consulted.inode(op.getSource());
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return onDisk
          ? rows -> rows.cut(op.getTarget(), op.getTargetOffset(), op.getLength())
          : AffectedRows.NONE;
    }
  }

  static final class SetAttributesOp extends Operation<SetAttributes> {
    SetAttributesOp(Command command, SetAttributes op) {
      super(command, op, WRITERS, FREES);
    }

    @Override
    public void validate() {
      checkFile(op.getInode(), op.getLocation());
      if (op.hasSize()) {
        checkRange(op.getSize(), 0);
      }
    }

    @Override
    public void checkScope(Confined user) {
      Inode inode = user.find(op.getInode(), op.getLocation(), !op.getNoFollow());
      user.requireOpen(op.getInode(), op.hasSize() ? Access.WRITE : 0);
      // Even an empty change sets the ctime. A change of mode or owner fails later, with EPERM.
      if (!user.owns(inode) && !setsModeOrOwner()) {
        user.require(inode, Access.WRITE, "");
      }
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.content(op.getInode(), op.getLocation());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.contents().setAttributes(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return onDisk && op.hasSize()
          ? rows -> rows.truncated(op.getInode(), op.getLocation(), op.getSize())
          : AffectedRows.NONE;
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      if (op.getInode() != 0) {
        quotas.extended(op.getInode(), op.getSize(), false);
      }
    }

    @Override
    public long resizedInode() {
      return op.getInode();
    }

    @Override
    public boolean setsModeOrOwner() {
      return op.hasMode() || op.hasUid() || op.hasGid();
    }
  }

  static final class SetXattrOp extends Operation<SetXattr> {
    SetXattrOp(Command command, SetXattr op) {
      super(command, op, WRITERS, op.getRemove() ? FREES : grows(0));
    }

    @Override
    public void validate() {
      checkFile(op.getInode(), op.getLocation());
      Xattrs.checkName(op.getName());
      if (op.getValue().size() > Xattrs.VALUE_BYTES_MAX) {
        throw new Refused(Errno.E2BIG, Reason.XATTR_TOO_LARGE, Xattrs.VALUE_BYTES_MAX);
      }
    }

    @Override
    public void checkScope(Confined user) {
      user.requireOpen(op.getInode(), 0);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.content(op.getInode(), op.getLocation());
    }

    @Override
    public Outcome apply(Effects effects) {
      NamespaceState state = effects.state();
      boolean caches = state.semantics().marksCaches();
      boolean sidecars = state.semantics().allowsSidecarsOnReadOnlyFiles();
      Inode changed = state.xattrs.set(op, state.time.dateMs(), state.caller, caches, sidecars);
      PartialUploads.xattrChanged(state, changed.id(), op.getName());
      state.changes.xattr(changed, op.getName(), op.getRemove());
      return Outcomes.attributes(changed);
    }
  }
}
