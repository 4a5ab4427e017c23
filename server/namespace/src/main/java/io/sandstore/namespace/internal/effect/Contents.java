package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Blocks;
import io.sandstore.namespace.internal.state.Extents;
import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.replication.BlockSink;
import io.sandstore.wire.AddHolder;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Compact;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.Merge;
import io.sandstore.wire.MoveHolder;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import java.util.List;

/** Commands that change bytes and attributes of what is there. */
public final class Contents {

  private static final int NANOS_MAX = 999_999;

  private final NamespaceState namespace;
  private final BlockSink sink;
  private boolean staged;

  public Contents(NamespaceState namespace, BlockSink sink) {
    this.namespace = namespace;
    this.sink = sink;
  }

  /** True if something was handed to the sink since the last call, and must be written. */
  public boolean takeStaged() {
    boolean taken = staged;
    staged = false;
    return taken;
  }

  public Outcome setAttributes(SetAttributes op) {
    Access caller = namespace.caller;
    Tree.Place place =
        namespace.tree.look(op.getInode(), op.getLocation(), !op.getNoFollow(), caller);
    Inode inode = place.require();
    if (op.getInode() == 0 && op.hasSize() && inode.isRegular()) { // an open one was opened for it
      caller.require(inode, Access.WRITE, place.name());
    }
    inode.requireWritable();
    if (namespace.semantics().isPosix()) {
      checkAttributes(op, inode);
      requireChange(op, inode, place.name());
    }
    if (op.hasSize()) {
      inode = resize(inode, op.getSize());
    }
    boolean owner = op.hasUid() || op.hasGid();
    if (owner && namespace.semantics().isPosix()) {
      inode = withoutPrivileges(inode, caller.modeOfGiven(inode));
    }
    int uid = op.hasUid() ? op.getUid() : inode.uid();
    int gid = op.hasGid() ? op.getGid() : inode.gid();
    if (uid != inode.uid() && inode.uid() != 0 && namespace.semantics().checksCacheOwners()) {
      // A mark acts with its owner's rights, and the user who set it lacks those of the new owner.
      namespace.xattrs.disableCacheMark(inode.id());
    }
    int mode = op.hasMode() ? caller.modeOfChange(op.getMode(), gid) : inode.mode();
    Inode changed = inode.withOwner(mode, uid, gid, namespace.time.dateMs());
    changed =
        changed.withTimes(
            op.hasAtimeMs() ? op.getAtimeMs() : inode.atimeMs(),
            op.hasAtimeMs() ? nanos(op.getAtimeNs()) : inode.atimeNs(),
            op.hasMtimeMs() ? op.getMtimeMs() : inode.mtimeMs(),
            op.hasMtimeMs() ? nanos(op.getMtimeNs()) : inode.mtimeNs());
    if (namespace.semantics().isPosix()) {
      changed = changed.dated(op.getNowAtime(), op.getNowMtime(), namespace.time.dateMs());
    }
    if (op.hasMtimeMs() && changed.isRegular()) {
      changed = Arrivals.record(namespace, changed);
    }
    namespace.tree.inodes.put(inode.id(), changed);
    namespace.changes.attributes(changed);
    return Outcomes.attributes(changed);
  }

  private static void checkAttributes(SetAttributes op, Inode inode) {
    if (op.hasMode() && inode.isSymlink()) {
      throw new Refused(Errno.EOPNOTSUPP, Reason.SYMLINK_CHMOD);
    }
    for (int nanos : new int[] {op.getAtimeNs(), op.getMtimeNs()}) {
      if (nanos < 0 || nanos > NANOS_MAX) {
        throw new Refused(Errno.EINVAL, Reason.NANOSECONDS_INVALID, nanos);
      }
    }
  }

  private void requireChange(SetAttributes op, Inode inode, String name) {
    Access caller = namespace.caller;
    if (op.hasUid() || op.hasGid()) {
      int uid = op.hasUid() ? op.getUid() : inode.uid();
      int gid = op.hasGid() ? op.getGid() : inode.gid();
      caller.requireGive(inode, uid, gid, name);
    }
    if (op.hasMode()) {
      caller.requireOwner(inode, name);
    }
    boolean now = op.getNowAtime() && op.getNowMtime();
    if (now && !caller.owns(inode)) {
      caller.require(inode, Access.WRITE, name);
    } else if (op.hasAtimeMs() || op.hasMtimeMs() || op.getNowAtime() || op.getNowMtime()) {
      caller.requireOwner(inode, name);
    }
  }

  private int nanos(int nanos) {
    return namespace.semantics().isPosix() ? nanos : 0;
  }

  /**
   * A file whose bytes or owner change loses what would let others act as its owner.
   *
   * @param mode what is left of its bits
   */
  private Inode withoutPrivileges(Inode inode, int mode) {
    if (!inode.isDirectory()) {
      namespace.xattrs.values.remove(new Keys.Xattr(inode.id(), Xattrs.CAPABILITY));
    }
    return inode.withMode(mode);
  }

  /**
   * Stores a file whose bytes changed.
   *
   * @param from the lowest offset that changed
   */
  private Inode changed(Inode inode, long from, long size) {
    return changed(inode, from, size, namespace.time.dateMs());
  }

  private Inode changed(Inode inode, long from, long size, long timeMs) {
    Inode changed = resized(inode, size, timeMs);
    if (from < inode.size() && namespace.semantics().countsOverwrites()) {
      changed = changed.overwritten(1);
    }
    if (namespace.semantics().isPosix()) {
      changed = withoutPrivileges(changed, namespace.caller.modeOfWritten(inode));
    }
    if (namespace.semantics().dropsStaleChecksums()) {
      namespace.xattrs.values.remove(new Keys.Xattr(inode.id(), Xattrs.SUMS));
    }
    namespace.tree.inodes.put(inode.id(), changed);
    namespace.changes.content(changed);
    return changed;
  }

  /** A deleted file that grows is open, so it counts toward quotas again. */
  private Inode resized(Inode inode, long size) {
    return resized(inode, size, namespace.time.dateMs());
  }

  private static Inode resized(Inode inode, long size, long timeMs) {
    int ended = size > inode.size() ? Inode.CLONED | Inode.DELETED : Inode.CLONED;
    return inode.withContent(size, timeMs).with(ended, false);
  }

  /** Rejects a write up to an offset if the file is read-only or would exceed a quota. */
  private void requireWrite(Inode inode, long end) {
    inode.requireWritable();
    if (end > inode.size() && namespace.quotas.isEnforced()) {
      namespace.requireQuota(inode, resized(inode, end));
    }
  }

  /**
   * Frees the blocks of a rejected write now, so that a writer at its quota cannot fill the disks.
   */
  private void requireWrite(Inode inode, long end, List<NewExtent> uploaded) {
    try {
      requireWrite(inode, end);
    } catch (Refused refused) {
      uploaded.forEach(namespace.blocks::discard);
      throw refused;
    }
  }

  private static void requireRegular(Inode inode) {
    if (!inode.isRegular()) {
      throw new Refused(Errno.EINVAL, Reason.NOT_REGULAR);
    }
  }

  private static void requireResizable(Inode inode) {
    if (inode.isDirectory()) {
      throw new Refused(Errno.EISDIR, Reason.TRUNCATE_DIRECTORY);
    }
    requireRegular(inode);
  }

  /** Nothing is reserved: a part that is to be there is a hole until it is written. */
  public Outcome allocate(Allocate op) {
    Inode inode = namespace.tree.open(op.getInode());
    requireResizable(inode);
    long end = op.getOffset() + op.getLength();
    boolean zeros = op.getHow() != Allocate.How.EXTEND;

    boolean grows = op.getHow() != Allocate.How.PUNCH && !op.getKeepSize();
    long size = grows ? Math.max(inode.size(), end) : inode.size();
    requireWrite(inode, size);
    if (zeros) {
      namespace.extents.cut(inode.id(), op.getOffset(), end);
    }
    return Outcomes.attributes(changed(inode, zeros ? op.getOffset() : inode.size(), size));
  }

  Inode resize(Inode inode, long size) {
    requireResizable(inode);
    requireWrite(inode, size);
    if (size < inode.size()) {
      namespace.extents.cut(inode.id(), size, Long.MAX_VALUE);
    }
    return changed(inode, size, size);
  }

  public Outcome write(Write op) {
    Inode inode = namespace.tree.open(op.getInode());
    requireRegular(inode);
    long base = op.getAppend() ? inode.size() : 0;
    for (NewExtent block : op.getExtentsList()) {
      checkRanges(base, WriteRanges.ofBlock(block));
      namespace.blocks.checkNew(block.getBlock(), block.getWhere());
    }
    Limits.checkRange(base + op.getInlineOffset(), op.getInlineData().size());
    checkRanges(base, op.getInlineRangesList());
    long from = inode.size();
    long size = inode.size();
    for (FileRange range : WriteRanges.all(op)) {
      from = Math.min(from, base + range.getOffset());
      size = Math.max(size, base + range.getOffset() + range.getLength());
    }
    requireWrite(inode, size, op.getExtentsList());

    for (NewExtent block : op.getExtentsList()) {
      insertUploaded(inode.id(), base, block);
    }
    if (!op.getInlineData().isEmpty()) {
      insertBlock(inode.id(), base, newBlock(op.getInlineData()), WriteRanges.ofInlineData(op));
    }
    Inode written = changed(inode, from, size, timeOf(op, inode));
    return Outcome.newBuilder().setAttributes(written.attributes()).setValue(base).build();
  }

  private static void checkRanges(long base, List<FileRange> ranges) {
    ranges.forEach(range -> Limits.checkRange(base + range.getOffset(), range.getLength()));
  }

  private void insertUploaded(long inode, long base, NewExtent block) {
    namespace.blocks.add(block.getBlock(), block.getLength(), block.getWhere());
    insertBlock(inode, base, block.getBlock(), WriteRanges.ofBlock(block));
    if (namespace.caller instanceof Confined) {
      namespace.blocks.spent.add(block.getBlock());
    }
  }

  /** Spreads a new block, which has one reference, over ranges of a file. */
  private void insertBlock(long inode, long base, long block, List<FileRange> ranges) {
    // All references come first, because a range may replace an earlier one of the same block.
    for (int i = 1; i < ranges.size(); i++) {
      namespace.blocks.reference(block);
    }
    int blockOffset = 0;
    for (FileRange range : ranges) {
      namespace.extents.insert(
          inode, base + range.getOffset(), new Keys.Run(range.getLength(), block, blockOffset));
      blockOffset += range.getLength();
    }
  }

  /** Uses the time that the client has reported only if it is recent and advances the ctime. */
  private long timeOf(Write op, Inode file) {
    long now = namespace.time.dateMs();
    long reported = op.getTimeMs();
    boolean recent = reported != 0 && reported <= now && reported >= now - Limits.BACKDATED_MS_MAX;
    return recent && reported > file.ctimeMs() ? reported : now;
  }

  /** Writes a range of a block that several files share. */
  public Outcome writeShared(Write op, Keys.Run data, int joinedOverwrites) {
    Inode inode = namespace.tree.open(op.getInode());
    requireRegular(inode);
    long offset = (op.getAppend() ? inode.size() : 0) + op.getInlineOffset();
    Limits.checkRange(offset, data.length());
    requireWrite(inode, offset + data.length());
    namespace.blocks.reference(data.block());
    namespace.extents.insert(inode.id(), offset, data);
    return Outcomes.attributes(
        changed(
            inode.overwritten(joinedOverwrites),
            offset,
            Math.max(inode.size(), offset + data.length())));
  }

  /** Stores inline data as a block with one reference, and returns its ID. */
  public long newBlock(ByteString data) {
    long block = namespace.blocks.allocate(1);
    namespace.blocks.add(block, data.size(), namespace.blocks.everywhere());
    sink.stage(block, data.toByteArray());
    staged = true;
    return block;
  }

  public Outcome addHolder(AddHolder op) {
    namespace.blocks.addHolder(op.getMember(), op.getBlocksList());
    sink.holdersChanged(0, op.getMember(), op.getBlocksList());
    return Outcome.getDefaultInstance();
  }

  public Outcome moveHolder(MoveHolder op) {
    List<Long> moved =
        namespace.blocks.moveHolder(op.getSource(), op.getTarget(), op.getBlocksList());
    sink.holdersChanged(op.getSource(), op.getTarget(), moved);
    return Outcomes.value(moved.size());
  }

  /** Fills a new file with a range of a block that several files share. */
  public Inode begin(Inode made, Keys.Run data) {
    namespace.blocks.reference(data.block());
    namespace.extents.runs.put(new Keys.Offset(made.id(), 0), data);
    return made.withContent(data.length(), namespace.time.dateMs());
  }

  /** Fills a new file with uploaded blocks that have been checked, one after the other. */
  Inode begin(Inode made, List<NewExtent> uploaded) {
    long size = 0;
    for (NewExtent block : uploaded) {
      insertUploaded(made.id(), size, block);
      size += block.getLength();
    }
    return made.withContent(size, namespace.time.dateMs());
  }

  /** The first bytes of a file that was just made. */
  public Inode begin(Inode made, ByteString data) {
    if (data.isEmpty()) {
      return made;
    }
    namespace.extents.insert(made.id(), 0, new Keys.Run(data.size(), newBlock(data), 0));
    return made.withContent(data.size(), namespace.time.dateMs());
  }

  /** Both files show the same blocks afterwards, which go when neither does any more. */
  public Outcome copyRange(CopyRange op) {
    Inode source = namespace.tree.open(op.getSource());
    Inode target = namespace.tree.open(op.getTarget());
    requireRegular(source);
    requireRegular(target);
    long from = op.getSourceOffset();
    long to = op.getTargetOffset();
    long end = Math.clamp(source.size(), from, from + op.getLength());
    if (source.id() == target.id() && Math.abs(from - to) < end - from) {
      throw new Refused(Errno.EINVAL, Reason.RANGES_OVERLAP);
    }
    if (end <= from) {
      return Outcomes.attributes(target);
    }
    long size = Math.max(target.size(), to + end - from);
    requireWrite(target, op.getPrepaid() ? 0 : size);
    if (op.getPrepaid()) {
      new QuotaDemand(namespace.quotas).change(target, resized(target, size)).requireWithinTwice();
    }
    long copied = namespace.extents.copy(source.id(), from, end, target.id(), to);
    Inode written = changed(target, to, Math.max(target.size(), to + copied));
    return Outcome.newBuilder().setAttributes(written.attributes()).setValue(copied).build();
  }

  /** Lays one block over many pieces, wherever the file still shows what they showed. */
  public Outcome merge(Merge op) {
    Inode inode = namespace.tree.open(op.getInode());
    namespace.blocks.checkNew(op.getBlock(), op.getWhere());
    List<Extents.Range> ranges = namespace.extents.unchanged(inode.id(), op.getPiecesList());
    if (inode.has(Inode.CLONED)
        || (!namespace.extents.generations.isEnabled() && namespace.history.isShared(inode.id()))) {
      throw new Refused(Errno.EAGAIN, Reason.MERGE_SHARED);
    }
    if (ranges.isEmpty()) {
      throw new Refused(Errno.EAGAIN, Reason.MERGE_OVERWRITTEN);
    }
    namespace.blocks.add(op.getBlock(), op.getLength(), op.getWhere());
    for (Extents.Range range : ranges) {
      int length = (int) (range.end() - range.start());
      int within = (int) (range.start() - op.getOffset());
      namespace.extents.merge(
          inode.id(), range.start(), new Keys.Run(length, op.getBlock(), within));
    }
    // There was one reference too many, so that none was too few.
    namespace.blocks.release(op.getBlock());
    return Outcomes.value(ranges.size());
  }

  /** Points extents at a copy of their bytes. Adds no extent, and at most one block. */
  public Outcome compact(Compact op) {
    Blocks blocks = namespace.blocks;
    Keys.Block known = blocks.blocks.get(op.getBlock());
    if (known == null) {
      blocks.checkNew(op.getBlock(), op.getWhere());
      blocks.add(op.getBlock(), op.getLength(), op.getWhere());
      // A late duplicate of this command must not refer to the block after it has been deleted.
      blocks.spent.add(op.getBlock());
    } else if (known.length() == op.getLength()) {
      blocks.reference(op.getBlock());
    } else {
      throw new Refused(
          Errno.EINVAL, Reason.BLOCK_LENGTH_DIFFERS, op.getBlock(), known.length(), op.getLength());
    }
    long moved = 0;
    for (Compact.Move move : op.getMovesList()) {
      if (blocks.copied.mayContain(move.getOldBlock())) {
        blocks.copied.add(op.getBlock());
      }
      moved +=
          move.getInode() < Moments.FIRST_INODE
              ? namespace.extents.move(move, op.getBlock())
              : namespace.extents.moveSaved(namespace.history.savedExtents(), move, op.getBlock());
    }
    blocks.release(op.getBlock()); // the reference taken above
    return Outcomes.value(moved);
  }
}
